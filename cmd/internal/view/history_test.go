package view

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

func testTerminalWidths() []int { return []int{80, 160} }

func TestHistoryText(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
	run := func(hours int, command string, outcome regions.Outcome, changes ...regions.Change) regions.KnownRun {
		began := now.Add(-time.Duration(hours) * time.Hour)
		ended := began.Add(8*time.Minute + 12*time.Second)
		return regions.KnownRun{Changes: changes, RunRecord: regions.RunRecord{
			ID: began.Format("20060102T150405Z") + "-0a1b2c", User: "ana@laptop", Command: command, Started: began, Updated: ended,
			Ended: ended,
			Steps: 34, Done: 12, Outcome: outcome,
			Summary: "3 objects to update, 9 replicas to restart",
		}}
	}
	scaleUp := func(cluster string) regions.Change {
		return regions.Change{Kind: regions.ChangeReplicas, Where: cluster, From: "3", To: "4"}
	}
	removal := func(cluster string) regions.Change {
		return regions.Change{Kind: regions.ChangeReplicas, Where: cluster, From: "4", To: "3"}
	}
	version := regions.Change{Kind: regions.ChangeVersion, From: "v25.4.3", To: "v25.4.4"}
	runs := []regions.KnownRun{
		run(1, "quorate region evacuate", "", regions.Change{Kind: regions.ChangeEvacuated, Where: "us-east1"}),
		run(2, "quorate apply", regions.OutcomeFailed, version, regions.Change{Kind: regions.ChangeResources}, scaleUp("use1"),
			scaleUp("usw1"),
			scaleUp("euw1")),
		run(20, "quorate restart", regions.OutcomeInterrupted, regions.Change{Kind: regions.ChangeRestarted, Where: "usw1"}),
		run(30, "quorate certs renew", regions.OutcomeDone, regions.Change{Kind: regions.ChangeCertificates}),
		run(35, "quorate apply", regions.OutcomeDone, version, regions.Change{Kind: regions.ChangeResources}, scaleUp("apne1"),
			removal("use1"), removal("usw1"), removal("euw1"), removal("euw4")), // removals are never truncated
		run(40, "quorate apply", regions.OutcomeDone), // recorded by an older version
		run(50, "quorate apply", regions.OutcomeDone, regions.Change{Kind: regions.ChangeInstalled, To: "v25.4.3"}),
	}
	h := NewHistory("bank", nil, runs, now, func(string) string { return "" })
	for _, width := range testTerminalWidths() {
		var out bytes.Buffer
		h.WriteText(&out, Style{Width: width})
		fmt.Fprintln(&out)
		h.Runs[1].WriteDetails(&out, Style{Width: width})
		golden.Assert(t, out.String(), fmt.Sprintf("history-%d.golden", width))
	}
}
