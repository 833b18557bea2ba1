package view

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func samplePlan() *planner.Plan {
	betweenSteps := regions.FaultTolerance{Survives: map[regions.Failure]bool{"node": true, "zone": true, "region": true}, QuorumMargin: 2}
	duringStep := regions.FaultTolerance{Survives: map[regions.Failure]bool{"node": true, "zone": true, "region": false}, QuorumMargin: 1}
	id := regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 2}
	image := planner.FieldChange{Path: "spec.image", Before: "db:v1", After: "db:v2"}
	sts := regions.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: "bank", Name: "bank"}
	return &planner.Plan{
		FormatVersion: "1.0", Deployment: "bank", Digest: "sha256:0123456789abcdef",
		Goal: planner.SurvivalGoal{
			Failure: "region", WhileUpdating: "zone", Applies: true, Source: "live",
			SteadyState: regions.FaultTolerance{
				Survives: map[regions.Failure]bool{"node": true, "zone": true, "region": true}, QuorumMargin: 2,
			}, Now: duringStep,
		},
		Clusters: []planner.ClusterView{
			{Name: "use1", Region: "us-east1", Reachable: true, Version: "v1.37.2"},
			{Name: "usw1", Region: "us-west1", Reachable: true, Version: "v1.37.2"},
		},
		Preamble: []string{"Acquire Lease bank/quorate-bank in use1, usw1"},
		Objects: []planner.ObjectChange{
			{Cluster: "use1", Object: sts, Action: planner.ActionUpdate, Fields: []planner.FieldChange{image}},
			{Cluster: "usw1", Object: sts, Action: planner.ActionUpdate, Fields: []planner.FieldChange{image}},
		},
		Steps: []planner.Step{
			{
				ID: "use1/partition/bank-2", Kind: planner.KindPartition, Summary: "Update use1/bank-2", Why: "image v1 → v2",
				Disrupts: []regions.ReplicaID{id}, FaultTolerance: &duringStep,
			},
			{ID: "use1/partition/bank-2/gate", Kind: planner.KindHealthCheck, Summary: "healthy", FaultTolerance: &betweenSteps},
			{
				ID: "use1/partition/bank-2/soak", Kind: planner.KindSoak, Summary: "stay", FaultTolerance: &betweenSteps,
				Payload: planner.Payload{Duration: "30s"},
			},
			{ID: "use1/rest/bank", Kind: planner.KindPartition, Summary: "Pin the partition of use1/bank at 3"},
		},
		Summary: planner.Summary{Update: 2, Disruptive: 1},
	}
}

// A change to two clusters is shown once, a health check and a soak share their step's line, and no line ends with a space.
func TestPlanText(t *testing.T) {
	var out bytes.Buffer
	WritePlan(&out, Style{}, samplePlan())
	golden.Assert(t, out.String(), "plan.golden")
}

// The reasons come first, and the last line says that the plan cannot run.
func TestRefusedPlanText(t *testing.T) {
	p := samplePlan()
	refusal := planner.Refusal{Code: "breaks-promise", Cluster: "use1", Message: "the quorum would be lost", Hint: "restore a region"}
	p.Refusals = []planner.Refusal{refusal, refusal, refusal, {Code: "scale-in", Cluster: "use1", Message: "fewer"}}
	var out bytes.Buffer
	WritePlan(&out, Style{}, p)
	golden.Assert(t, out.String(), "plan-refused.golden")
	p.Clusters[1].Reachable, p.Clusters[1].Error = false, "connection refused"
	out.Reset()
	WritePlan(&out, Style{}, p)
	golden.Assert(t, out.String(), "plan-cannot-run.golden")
}

func TestEmptyPlanMentionsDownReplicas(t *testing.T) {
	p := &planner.Plan{Goal: planner.SurvivalGoal{
		Applies: true, SteadyState: regions.FaultTolerance{QuorumMargin: 2},
		Now: regions.FaultTolerance{QuorumMargin: 2},
	}}
	healthy := planSummary(p)
	p.Goal.Now.QuorumMargin = -1
	if down := planSummary(p); down == healthy || !strings.Contains(down, "`quorate status`") {
		t.Errorf("with replicas down the plan ends with %q", down)
	}
}

func TestColourOnlyWhenEnabled(t *testing.T) {
	var plain, coloured bytes.Buffer
	WritePlan(&plain, Style{}, samplePlan())
	WritePlan(&coloured, Style{Colour: true}, samplePlan())
	if strings.Contains(plain.String(), "\x1b") || !strings.Contains(coloured.String(), "\x1b[33m") {
		t.Error("colour output does not match the setting")
	}
}

func TestProgressTextAndJSON(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	events := []rollout.Event{
		{Time: at, Type: rollout.EventRunStart, Total: 12},
		{Time: at.Add(time.Second), Type: rollout.EventStepStart, Number: 3, Total: 12, Message: "Update use1/bank-2"},
		{
			Time: at.Add(3 * time.Second), Type: rollout.EventStepWait, Number: 3, Total: 12,
			Message: "waiting for use1/bank-2: pod is Pending",
		},
		{
			Time: at.Add(65 * time.Second), Type: rollout.EventStepDone, Number: 3, Total: 12, Message: "Update use1/bank-2",
			Elapsed: 64 * time.Second,
		},
		{Time: at.Add(66 * time.Second), Type: rollout.EventStepFail, Number: 4, Total: 12, Message: "Update use1/bank-1: a long story"},
	}
	var out, narration bytes.Buffer
	now := func() time.Time { return at.Add(66 * time.Second) }
	p := NewProgressPrinter(OutputOptions{Out: &out, Err: &narration, Now: now}, samplePlan())
	for _, e := range events {
		p.Event(e)
	}
	p.Finish(&rollout.StoppedError{Err: errors.New("a long story")})
	golden.Assert(t, narration.String()+out.String(), "progress.golden")
	out.Reset()
	jsonPrinter := NewProgressPrinter(OutputOptions{Out: &out, Err: &narration, JSON: true, Now: now}, samplePlan())
	defer jsonPrinter.Close()
	jsonPrinter.Event(events[1])
	var line map[string]any
	if err := json.Unmarshal(out.Bytes(), &line); err != nil || line["format_version"] != "1.0" || line["type"] != "step_start" ||
		line["step"] != nil {
		t.Errorf("%v: %s", err, out.String())
	}
}
