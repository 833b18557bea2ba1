package view

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A multi-region expansion has two topology files, and a bare `quorate apply` would revert what the other one started.
func TestTheCommandThatGoesOnNamesItsTopology(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		file, wanted, command string
		former                bool
	}{
		{wanted: "sets", command: "quorate apply"},
		{file: "spread.yaml", wanted: "sets", command: "quorate apply -f spread.yaml"},
		{former: true, wanted: "others", command: "quorate apply -f FILE-OF-THAT-RUN"},
		{former: true, wanted: "sets", command: "quorate apply"}, // that run removes the cluster
	} {
		s := newScene(t)
		s.wanted = test.wanted
		s.run("quorate apply", regions.OutcomeStopped, version())
		s.record(func(r *regions.Record) { r.Database.Unverified = "20260302T141000Z-0a1b2c" })
		if test.former {
			c := &s.topology.Spec.Regions[2].Clusters[0]
			c.Replicas, c.Leaves, s.topology.Spec.Survive.Failure = 0, true, regions.FailureZone
			s.topology.Spec.Advertised = "{pod}.bank.{namespace}.svc.cluster.local"
		}
		status := s.status()
		status.File = test.file
		status.judge()
		assert.Check(t, strings.Contains(status.Sentence, "`"+test.command+"`"), "%+v: %s", test, status.Sentence)
	}
}

func TestReplacingAll(t *testing.T) {
	t.Parallel()
	s, plan := newScene(t), &planner.Plan{}
	var changes []regions.Change
	for _, id := range []regions.ReplicaID{bank("usw1", 2), bank("usw1", 1)} {
		changes = append(changes, regions.Change{Kind: regions.ChangeReplaced, Where: id.String()})
		for _, kind := range []planner.Kind{planner.KindGiveUp, planner.KindDisk} {
			plan.Steps = append(plan.Steps, planner.Step{Kind: kind, Payload: planner.Payload{Targets: []regions.ReplicaID{id}}})
		}
	}
	assert.Check(t, strings.Contains(plan.Brief(), "Replicas: 2 "), plan.Brief())

	s.in("usw1").State.Record.SetMove(regions.Move{Replica: bank("usw1", 2), Kind: regions.MoveReplaced})
	s.run("quorate replace", regions.OutcomeStopped, changes...)
	status := s.status()
	status.judge()
	assert.Check(t, strings.Contains(status.Sentence, "`quorate replace --all`"), status.Sentence)
}
