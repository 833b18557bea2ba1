package view

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

func TestDrillOutputStartsWithSummarySentence(t *testing.T) {
	t.Parallel()
	at := func(seconds int) time.Time { return time.Date(2026, 12, 23, 14, 2, seconds, 0, time.UTC) }
	found := drill.Measurements{
		Times:  drill.Timeline{Begun: at(0), Struck: at(10), Reverted: at(40), AllRecovered: at(50)},
		Writes: &drill.WriteAudit{Acknowledged: 55},
		Accounts: []drill.ProbeReport{
			{Probe: "the database", From: "us-west1", Samples: 60, Resolution: 1150 * time.Millisecond},
			{Probe: "the database", From: "europe-west1", Samples: 60, Resolution: 1100 * time.Millisecond, Outages: []drill.Outage{{
				After: at(10), Failed: at(11), Failing: at(13), Before: at(14), Samples: 3, Error: "connection refused",
			}}},
		},
	}
	record := regions.DrillRecord{
		Run: "run", Began: at(0), Drill: "region-loss", Lost: "us-east1", Verdict: string(drill.Passed), Objective: time.Minute,
		WritesLost: new(0),
		Least:      3 * time.Second, Most: 4 * time.Second,
	}
	note := regions.DrillNote{Run: "run", User: "ana@laptop", ProbeScope: regions.ProbedDatabaseOnly, Audited: true, Acknowledged: 55}
	note.Gap, note.Failed = drill.MaxDowntime(found.Accounts, found.Times)
	sentence := drill.FormatSummary(record, note)
	for _, width := range testTerminalWidths() {
		var out bytes.Buffer
		options := OutputOptions{Out: &out, Style: Style{Width: width}}
		WriteDrillResult(options, sentence, drill.Passed, nil, found)
		fmt.Fprintln(&out)
		WriteDrillHistory(options, []regions.DrillRecord{record})
		fmt.Fprintln(&out)
		WriteDrillTrends(options, sentence, drill.Trends([]regions.DrillRecord{record}))
		golden.Assert(t, out.String(), fmt.Sprintf("drill-%d.golden", width))
	}
}
