package view

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// A first installation shows no failure while replicas are only pending or starting. A replica that fails later is marked.
func TestInstallationIsNotShownAsFailure(t *testing.T) {
	t.Parallel()
	r := newRunState(&planner.Plan{Deployment: "bank", Steps: []planner.Step{{ID: "ready"}}})
	show := func(quorumMargin int, states ...rollout.ReplicaState) string {
		health := &rollout.Health{FaultTolerance: regions.FaultTolerance{QuorumMargin: quorumMargin}}
		for i, state := range states {
			health.Replicas = append(health.Replicas, rollout.ReplicaHealth{
				ID: bankReplica("use1", i), Region: "east", State: state,
				Updated: true,
			})
		}
		r.applyEvent(rollout.Event{Type: rollout.EventHealth, Health: health})
		return r.renderFrame(Style{}, sampleRunStart, 40) + "\n" + r.heartbeatText(sampleRunStart) + "\n"
	}
	golden.Assert(t, show(-2, rollout.ReplicaStarting, rollout.ReplicaAbsent), "installation.golden")
	assert.Check(t, strings.Contains(show(-2, rollout.ReplicaFailing, rollout.ReplicaAbsent), "✗ bank-0"))
	show(0, rollout.ReplicaServing, rollout.ReplicaServing)
	later := show(-1, rollout.ReplicaServing, rollout.ReplicaAbsent)
	assert.Check(t, strings.Contains(later, "✗ bank-1") && strings.Contains(later, "no quorum"), later)

	s := newStatusFixture(t)
	activeRunStatusCases()["installing-without-quorum"].edit(s)
	var out strings.Builder
	s.buildStatus().WriteText(&out, Style{Colour: true})
	assert.Check(t, !strings.Contains(out.String(), colourSequence(ansiRed)) && !strings.Contains(out.String(), "quorum"), out.String())
}

func TestOperationNames(t *testing.T) {
	t.Parallel()
	hook := func(name string) *planner.Plan {
		return &planner.Plan{Steps: []planner.Step{{Kind: planner.KindHook, Payload: planner.Payload{Hook: name}}}}
	}
	for want, plan := range map[string]*planner.Plan{
		"Apply": samplePlan(), "Destroy": {Destroys: true}, "Volume deletion": {Discards: true}, "Restart": hook(planner.HookRestart),
		"Evacuation": hook(planner.HookEvacuated), "Region restore": hook(planner.HookRestored),
		"Drill run": {Steps: []planner.Step{{Kind: planner.KindFault}}},
	} {
		assert.Check(t, operationName(plan, false) == want, "%s, want %s", operationName(plan, false), want)
	}
}

// Steps that an earlier run has done are not counted as changes of this one.
func TestResultsOmitSkippedSteps(t *testing.T) {
	t.Parallel()
	restart := func(id string) planner.Step {
		return planner.Step{ID: id, Kind: planner.KindRestart, Payload: planner.Payload{Targets: make([]regions.ReplicaID, 1)}}
	}
	plan := &planner.Plan{Steps: []planner.Step{restart("a"), restart("b"), restart("c")}}
	assert.Equal(t, describeRunResults(plan, map[string]bool{"a": true}), "2 replicas restarted")
}
