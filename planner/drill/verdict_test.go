package drill

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// A drill passes or fails only if the bounds prove it. Otherwise it is inconclusive.
func TestJudge(t *testing.T) {
	t.Parallel()
	at := func(seconds float64) time.Time {
		return time.Unix(1000, 0).Add(time.Duration(seconds * float64(time.Second)))
	}
	times := Times{Begun: at(0), Struck: at(60), Ended: at(360), Whole: at(380)}
	// The first and last failed probes started at from and to. The outage may be up to a second longer on each side.
	out := func(from, to float64) Outage {
		return Outage{After: at(from - 1), Failed: at(from), Failing: at(to), Before: at(to + 1)}
	}
	account := func(outages ...Outage) []Account {
		return []Account{{Probe: "a", Unseen: time.Second}, {Probe: "b", Unseen: time.Second, Outages: outages}}
	}
	open := func(from, to float64) Outage {
		o := out(from, to)
		o.Before = time.Time{}
		return o
	}
	mistyped := open(1, 390)
	mistyped.After = time.Time{}
	blind := account()
	blind[0].Unseen = time.Minute
	for name, test := range map[string]struct {
		accounts []Account
		aborted  string
		want     Verdict
	}{
		"no outage":                                 {account(), "", Passed},
		"recovered in time":                         {account(out(60.5, 65)), "", Passed},
		"recovered too late":                        {account(out(60.5, 75)), "", Failed},
		"possibly recovered in time":                {account(out(60.5, 69.5)), "", Inconclusive},
		"never recovered":                           {account(open(61, 90)), "", Failed},
		"outage before the failure":                 {account(out(20, 40)), "", Inconclusive},
		"brief outage before the failure":           {account(out(20, 21)), "", Passed},
		"outage after the drill":                    {account(out(370, 390)), "", Passed},
		"unresolved outage after the drill":         {account(open(370, 390)), "", Failed},
		"down at the last moment":                   {account(open(389, 390)), "", Inconclusive},
		"down all the time":                         {account(mistyped), "", Inconclusive},
		"unresolved outage from before the failure": {account(open(20, 390)), "", Inconclusive},
		"not probed":                                {blind, "", Inconclusive},
		"ended early":                               {account(open(61, 90)), "interrupted", Aborted},
	} {
		verdict, reasons := Judge(Objectives{Recover: 10 * time.Second},
			Finding{Accounts: test.accounts, Times: times, Aborted: test.aborted})
		assert.Equal(t, verdict, test.want, "%s: %q", name, reasons)
		assert.Equal(t, len(reasons) == 0, verdict == Passed, name)
	}
	short := Times{Begun: at(0), Struck: at(60), Ended: at(70), Whole: at(75)}
	for lasts, want := range map[time.Duration]Verdict{10 * time.Second: Inconclusive, 0: Passed} { // 0: it recovers by itself
		verdict, _ := Judge(Objectives{Recover: time.Minute, Lasts: lasts}, Finding{Accounts: account(out(61, 72)), Times: short})
		assert.Equal(t, verdict, want)
	}
	verdict, _ := Judge(Objectives{}, Finding{Accounts: account(), Times: Times{Begun: at(0)}})
	assert.Equal(t, verdict, Aborted)
}

// Acknowledged writes must survive. A failed audit is inconclusive.
func TestJudgeWrites(t *testing.T) {
	t.Parallel()
	struck := Times{Begun: time.Unix(0, 0), Struck: time.Unix(1, 0)}
	for _, test := range []struct {
		writes *Writes
		want   Verdict
	}{
		{nil, Passed},
		{&Writes{Acknowledged: 9}, Passed},
		{&Writes{Acknowledged: 9, Lost: 1}, Passed}, // within the objective
		{&Writes{Acknowledged: 9, Lost: 2}, Failed},
		{&Writes{}, Inconclusive},
		{&Writes{Acknowledged: 9, Unread: "refused"}, Inconclusive},
	} {
		verdict, reasons := Judge(Objectives{Lost: 1}, Finding{Times: struck, Writes: test.writes})
		assert.Equal(t, verdict, test.want, "%+v: %q", test.writes, reasons)
	}
}
