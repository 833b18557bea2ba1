package drill

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// A drill passes or fails only if the bounds prove it. Otherwise it is inconclusive.
func TestEvaluateRecoveryTime(t *testing.T) {
	t.Parallel()
	at := func(seconds float64) time.Time {
		return time.Unix(1000, 0).Add(time.Duration(seconds * float64(time.Second)))
	}
	times := Timeline{Begun: at(0), Struck: at(60), Reverted: at(360), AllRecovered: at(380)}
	// The first and last failed probes started at from and to. The outage may be up to a second longer on each side.
	out := func(from, to float64) Outage {
		return Outage{After: at(from - 1), Failed: at(from), Failing: at(to), Before: at(to + 1)}
	}
	reportsWith := func(outages ...Outage) []ProbeReport {
		return []ProbeReport{{Probe: "a", Resolution: time.Second}, {Probe: "b", Resolution: time.Second, Outages: outages}}
	}
	open := func(from, to float64) Outage {
		o := out(from, to)
		o.Before = time.Time{}
		return o
	}
	neverSucceeded := open(1, 390)
	neverSucceeded.After = time.Time{}
	coarse := reportsWith()
	coarse[0].Resolution = time.Minute
	for name, test := range map[string]struct {
		reports []ProbeReport
		aborted string
		want    Verdict
	}{
		"no outage":                       {reportsWith(), "", Passed},
		"recovered in time":               {reportsWith(out(60.5, 65)), "", Passed},
		"recovered too late":              {reportsWith(out(60.5, 75)), "", Failed},
		"possibly recovered in time":      {reportsWith(out(60.5, 69.5)), "", Inconclusive},
		"never recovered":                 {reportsWith(open(61, 90)), "", Failed},
		"outage before the failure":       {reportsWith(out(20, 40)), "", Inconclusive},
		"brief outage before the failure": {reportsWith(out(20, 21)), "", Passed},
		"outage after the drill":          {reportsWith(out(370, 390)), "", Failed},
		"brief outage after the drill":    {reportsWith(out(370, 375)), "", Passed},
		"never ran": {
			[]ProbeReport{NewProbeReport("a", "", time.Second, []Sample{{Sent: at(1), Error: "forbidden", IsSkipped: true}})},
			"",
			Inconclusive,
		},
		"unresolved outage after the drill":         {reportsWith(open(370, 390)), "", Failed},
		"down at the last moment":                   {reportsWith(open(389, 390)), "", Inconclusive},
		"down all the time":                         {reportsWith(neverSucceeded), "", Inconclusive},
		"unresolved outage from before the failure": {reportsWith(open(20, 390)), "", Inconclusive},
		"not probed":                                {coarse, "", Inconclusive},
		"ended early":                               {reportsWith(open(61, 90)), "interrupted", Aborted},
	} {
		verdict, reasons := Evaluate(Objectives{Recover: 10 * time.Second},
			Measurements{Accounts: test.reports, Times: times, Aborted: test.aborted})
		assert.Equal(t, verdict, test.want, "%s: %q", name, reasons)
		assert.Equal(t, len(reasons) == 0, verdict == Passed, name)
	}
	short := Timeline{Begun: at(0), Struck: at(60), Reverted: at(70), AllRecovered: at(75)}
	for lasts, want := range map[time.Duration]Verdict{10 * time.Second: Inconclusive, 0: Passed} { // 0: it recovers by itself
		verdict, _ := Evaluate(Objectives{Recover: time.Minute, Duration: lasts}, Measurements{
			Accounts: reportsWith(out(61, 72)),
			Times:    short,
		})
		assert.Equal(t, verdict, want)
	}
	verdict, _ := Evaluate(Objectives{}, Measurements{Accounts: reportsWith(), Times: Timeline{Begun: at(0)}})
	assert.Equal(t, verdict, Aborted)
}

// Acknowledged writes must survive. A failed audit is inconclusive.
func TestEvaluateWriteLoss(t *testing.T) {
	t.Parallel()
	timeline := Timeline{Begun: time.Unix(0, 0), Struck: time.Unix(1, 0)}
	for _, test := range []struct {
		writes *WriteAudit
		want   Verdict
	}{
		{nil, Passed},
		{&WriteAudit{Acknowledged: 9}, Passed},
		{&WriteAudit{Acknowledged: 9, Lost: 1}, Passed}, // within the objective
		{&WriteAudit{Acknowledged: 9, Lost: 2}, Failed},
		{&WriteAudit{}, Inconclusive},
		{&WriteAudit{Acknowledged: 9, Unread: "refused"}, Inconclusive},
	} {
		verdict, reasons := Evaluate(Objectives{Lost: 1}, Measurements{Times: timeline, Writes: test.writes})
		assert.Equal(t, verdict, test.want, "%+v: %q", test.writes, reasons)
	}
}

// The probes of etcd and CockroachDB only read.
func TestEvaluateRejectedWrites(t *testing.T) {
	t.Parallel()
	timeline := Timeline{Begun: time.Unix(0, 0), Struck: time.Unix(2, 0), Reverted: time.Unix(8, 0), AllRecovered: time.Unix(9, 0)}
	for attempts, want := range map[string]Verdict{ // one per second: + succeeds, - fails, and ? cannot be sent
		"+++---++++": Passed, "+++???++++": Passed, "++++++++++-": Passed,
		"+++------+": Failed, "+++-------": Failed, "++++++----": Inconclusive, "+++--????+": Inconclusive, "+++++----+": Inconclusive,
	} {
		writes := &WriteAudit{Acknowledged: 3}
		for i, result := range attempts {
			s := Sample{Number: i, Sent: time.Unix(int64(i), 1), Ended: time.Unix(int64(i), 2), IsSkipped: result == '?'}
			if result != '+' {
				s.Error = "rejected"
			}
			writes.Attempts = append(writes.Attempts, s)
		}
		objectives := Objectives{Recover: 4 * time.Second, Duration: 6 * time.Second}
		verdict, reasons := Evaluate(objectives, Measurements{Times: timeline, Writes: writes})
		assert.Check(t, verdict == want, "%s: %s %q", attempts, verdict, reasons)
	}
}

// Replicas that do not recover fail the drill, even if every probe succeeds.
func TestEvaluateUnrecoveredReplicas(t *testing.T) {
	t.Parallel()
	verdict, reasons := Evaluate(Objectives{}, Measurements{Times: Timeline{Struck: time.Unix(1, 0)}, NotRecovered: "deadlock"})
	assert.Equal(t, verdict, Failed)
	assert.DeepEqual(t, reasons, []string{"deadlock"})
}
