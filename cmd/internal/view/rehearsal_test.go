package view

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

func TestRehearsalOfOneCluster(t *testing.T) {
	var out bytes.Buffer
	NewRehearsalPrinter(OutputOptions{Out: &out}, &planner.Plan{Deployment: "bank", Clusters: make([]planner.ClusterView, 1)},
		30*time.Second)
	golden.Assert(t, out.String(), "rehearsal-of-one-cluster.golden")
}

// The summary shows the weakest failure and the lowest margin of any step, and of the simulator's own measurement.
func TestRehearsalSummaryShowsWeakestTolerance(t *testing.T) {
	tolerance := func(margin, kinds int) *regions.FaultTolerance {
		out := &regions.FaultTolerance{QuorumMargin: margin, Survives: map[regions.Failure]bool{}}
		for _, failure := range regions.FailureKinds()[:kinds] {
			out.Survives[failure] = true
		}
		return out
	}
	plan := &planner.Plan{Goal: planner.SurvivalGoal{Applies: true}}
	for i, exposure := range []*regions.FaultTolerance{tolerance(2, 3), tolerance(2, 1)} {
		plan.Steps = append(plan.Steps, planner.Step{
			ID: strconv.Itoa(i), Kind: planner.KindRestart, Disrupts: make([]regions.ReplicaID, 1), FaultTolerance: exposure,
		})
	}
	var out bytes.Buffer
	p := NewRehearsalPrinter(OutputOptions{Out: &out}, plan, time.Second)
	for _, step := range plan.Steps {
		p.Event(rollout.Event{Type: rollout.EventStepDone, Step: step.ID})
	}
	p.Event(rollout.Event{Type: rollout.EventHealth, Health: &rollout.Health{FaultTolerance: *tolerance(3, 3)}})
	out.Reset()
	p.Finish(simulator.RunTrace{Lowest: tolerance(1, 2), Final: tolerance(3, 2)}, nil)
	assert.Check(t, strings.Contains(out.String(), tolerance(1, 1).String()), &out)
	assert.Check(t, strings.Contains(out.String(), tolerance(3, 2).String()), &out)
}

func TestFailureScenariosWithoutQuorumModel(t *testing.T) {
	var outcomes []simulator.ScenarioOutcome
	for _, name := range []string{"a", "b"} {
		for _, part := range []simulator.FailureDomain{simulator.DomainZone, simulator.DomainNode} {
			outcomes = append(outcomes, simulator.ScenarioOutcome{
				Loss: simulator.Failure{Part: part, Name: name}, FaultTolerance: &regions.FaultTolerance{}, NoQuorumModel: true,
			})
		}
	}
	var out bytes.Buffer
	WriteFailureScenarios(OutputOptions{Out: &out}, &planner.Plan{}, outcomes, len(outcomes))
	WriteSimulatedFailure(&out, Style{}, outcomes[0])
	WriteSimulatedRun(&out, Style{}, simulator.RunTiming{Took: time.Minute, NoQuorumModel: true})
	golden.Assert(t, out.String(), "rehearsal-without-quorum-model.golden")
}
