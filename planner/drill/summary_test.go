package drill

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

// Each outcome has a summary, and none claims more than was measured.
func TestFormatSummary(t *testing.T) {
	t.Parallel()
	passed := func(change func(*regions.DrillRecord, *regions.DrillNote)) string {
		d := regions.DrillRecord{
			Run: "run", Began: time.Date(2026, 12, 23, 14, 2, 0, 0, time.UTC), Drill: "region-loss", Lost: "us-east1",
			Verdict:   string(Passed),
			Objective: time.Minute, WritesLost: new(0),
		}
		n := regions.DrillNote{
			Run: "run", User: "ana@laptop", Gap: 1150 * time.Millisecond, ProbeScope: regions.ProbedDatabaseOnly, Audited: true,
			Acknowledged: 300,
		}
		change(&d, &n)
		return FormatSummary(d, n)
	}
	var out []string
	for _, change := range []func(d *regions.DrillRecord, n *regions.DrillNote){
		func(*regions.DrillRecord, *regions.DrillNote) {},
		func(_ *regions.DrillRecord, n *regions.DrillNote) { n.ProbeScope = regions.ProbedExtraTargets },
		func(d *regions.DrillRecord, n *regions.DrillNote) { // writes were not audited
			d.WritesLost, n.Audited, n.Acknowledged = nil, false, 0
		},
		func(d *regions.DrillRecord, _ *regions.DrillNote) { d.WritesLost = nil }, // the audit failed
		func(d *regions.DrillRecord, n *regions.DrillNote) {
			d.Verdict, n.Acknowledged = string(Inconclusive), 0
		},
		func(d *regions.DrillRecord, n *regions.DrillNote) { // recovered in time
			d.Drill, d.Lost, d.Least, d.Most, n.Failed, n.Gap = "zone-loss", "us-east1-b", 3*time.Second, 5*time.Second, true,
				5100*time.Millisecond
		},
		func(d *regions.DrillRecord, n *regions.DrillNote) { // recovered late and lost writes
			d.Verdict, d.Least, d.Most, n.Failed, n.Gap, d.WritesLost = string(Failed), 70*time.Second, 80*time.Second, true,
				80*time.Second, new(2)
		},
		func(d *regions.DrillRecord, n *regions.DrillNote) {
			d.Verdict, d.Never, n.Gap, n.Failed, n.ProbeScope = string(Failed), true, 0, true, regions.ProbedExtraTargets
		},
		func(d *regions.DrillRecord, _ *regions.DrillNote) { d.Verdict = string(Aborted) },
		func(_ *regions.DrillRecord, n *regions.DrillNote) { n.Gap = 0 }, // too few probes
		func(d *regions.DrillRecord, n *regions.DrillNote) { // recorded by an earlier version
			d.Least, d.Most, *n = 3*time.Second, 5*time.Second, regions.DrillNote{}
		},
		func(d *regions.DrillRecord, n *regions.DrillNote) { d.Drill, n.User = "of\nlater", "x\ny" },
	} {
		out = append(out, passed(change))
	}
	golden.Assert(t, strings.Join(out, "\n")+"\n", "sentences.golden")
}

// The bound follows the least frequent probe, and is unknown if a probe never recovered.
func TestMaxDowntime(t *testing.T) {
	t.Parallel()
	at := func(s int) time.Time { return time.Unix(int64(1000+s), 0) }
	times := Timeline{Begun: at(0), Struck: at(60), Reverted: at(120), AllRecovered: at(150)}
	out := func(from, to int) Outage {
		return Outage{After: at(from), Failed: at(from + 1), Failing: at(to - 1), Before: at(to)}
	}
	open := Outage{After: at(61), Failed: at(62), Failing: at(150)}
	for name, test := range map[string]struct {
		reports []ProbeReport
		want    time.Duration
		failed  bool
	}{
		"no probes":                 {nil, 0, false},
		"one probe never succeeded": {[]ProbeReport{{Resolution: time.Second}, {}}, 0, false},
		"no outage":                 {[]ProbeReport{{Resolution: time.Second}, {Resolution: 2 * time.Second}}, 2 * time.Second, false},
		"an outage":                 {[]ProbeReport{{Resolution: time.Second, Outages: []Outage{out(61, 66)}}}, 5 * time.Second, true},
		"outage during recovery":    {[]ProbeReport{{Resolution: time.Second, Outages: []Outage{out(121, 130)}}}, 9 * time.Second, true},
		"outage before the failure": {[]ProbeReport{{Resolution: time.Second, Outages: []Outage{out(10, 30)}}}, time.Second, false},
		"outage until the end":      {[]ProbeReport{{Resolution: time.Second, Outages: []Outage{open}}}, 0, true},
	} {
		got, failed := MaxDowntime(test.reports, times)
		assert.Assert(t, got == test.want && failed == test.failed, "%s: %s, %v", name, got, failed)
	}
}
