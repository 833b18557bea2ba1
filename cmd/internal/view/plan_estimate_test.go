package view

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func TestRunEstimateShowsDurationWaitsAndUndo(t *testing.T) {
	berlin := time.FixedZone("CET", 3600)
	opens := time.Date(2026, 3, 3, 22, 0, 0, 0, berlin)
	var out strings.Builder
	for _, width := range []int{80, 160} {
		for _, o := range []planner.RunEstimate{
			{Length: planner.DurationEstimate{Seconds: 545, Start: 40, Seen: true}, Undo: planner.Undo{Command: "quorate rollback"}},
			{
				Length: planner.DurationEstimate{Seconds: 3, Start: 30, Open: []string{"copying data"}},
				Undo: planner.Undo{Final: []string{
					`step "Add use1/bank-3" is irreversible, because quorate cannot decommission members of this database`,
				}},
			},
			{
				Length: planner.DurationEstimate{Seconds: 200000, Start: 30},
				Waits: []planner.ExpectedWait{
					{For: planner.AwaitResume, Why: "jane@laptop paused all runs at 2026-03-02T10:04:00Z"},
					{For: planner.AwaitWindow, Opens: opens, Closes: opens.Add(6 * time.Hour), In: 21 * 3600},
					{For: planner.AwaitWindow, Closes: opens},
					{For: planner.AwaitApproval, Place: "eu-central"},
					{For: planner.AwaitCertificates, Place: "euc1"},
				},
				Undo: planner.Undo{Command: "quorate rollback", Within: "72h"},
			},
			{Undo: planner.Undo{Command: "quorate apply", First: "restore the previous values in the topology"}},
			{},
		} {
			WriteRunEstimate(&out, Style{Width: width}, &planner.Plan{Estimate: &o})
			fmt.Fprintln(&out)
		}
	}
	golden.Assert(t, out.String(), "outlook.golden")
}

// This covers every combination of fault tolerance during and after a step.
func TestStepFaultToleranceText(t *testing.T) {
	none := &regions.FaultTolerance{QuorumMargin: -1}
	all := []*regions.FaultTolerance{none}
	survives := map[regions.Failure]bool{}
	all = append(all, &regions.FaultTolerance{})
	for _, f := range regions.FailureKinds() {
		survives[f] = true
		copied := map[regions.Failure]bool{}
		for k := range survives {
			copied[k] = true
		}
		all = append(all, &regions.FaultTolerance{Survives: copied, QuorumMargin: len(copied)})
	}
	var out strings.Builder
	for _, during := range all {
		for _, after := range append([]*regions.FaultTolerance{nil}, all...) {
			if after == nil || after.QuorumMargin >= during.QuorumMargin {
				fmt.Fprintln(&out, Style{}.describeToleratedFailure(during, after))
			}
		}
	}
	golden.Assert(t, out.String(), "exposure.golden")
}

// Plans fit a terminal of 80 columns and use one of 160.
func TestPlanFitsTheTerminal(t *testing.T) {
	p := samplePlan()
	p.Steps = append([]planner.Step{
		{
			ID: "gate", Kind: planner.KindHealthCheck, Summary: "Check database health in all clusters",
			FaultTolerance: p.Steps[1].FaultTolerance,
		},
	}, p.Steps...)
	p.Settings = []planner.SettingChange{
		{Name: "server.shutdown.drain_wait", Before: "0s", After: "10s", Unless: true},
		{Name: "num_replicas of RANGE default", Before: "3", After: "5"},
		{Name: "cluster.preserve_downgrade_option", After: "25.4"},
		{Name: "cluster.preserve_downgrade_option", Before: "25.4"},
	}
	p.Estimate = &planner.RunEstimate{
		Length: planner.DurationEstimate{Seconds: 545, Start: 40, Seen: true}, Undo: planner.Undo{Command: "quorate rollback"},
	}
	for _, width := range []int{80, 160} {
		var out strings.Builder
		WritePlan(&out, Style{Width: width}, p)
		for line := range strings.Lines(out.String()) {
			if n := len([]rune(strings.TrimRight(line, "\n"))); n > width {
				t.Errorf("width is %d columns, but this line takes %d: %s", width, n, line)
			}
		}
		golden.Assert(t, out.String(), fmt.Sprintf("plan-%d.golden", width))
	}
}
