package view

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/suggest"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A multi-region expansion has two topology files, and a bare `quorate apply` would revert what the other one started.
func TestResumeCommandNamesTopologyFile(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		file, desiredDigest, command string
		predatesExpansion            bool
	}{
		{desiredDigest: "sets", command: "quorate apply"},
		{file: "spread.yaml", desiredDigest: "sets", command: "quorate apply -f spread.yaml"},
		{predatesExpansion: true, desiredDigest: "others", command: "quorate apply -f FILE-OF-THAT-RUN"},
		{predatesExpansion: true, desiredDigest: "sets", command: "quorate apply"}, // that run removes the cluster
	} {
		s := newStatusFixture(t)
		s.desiredDigest = test.desiredDigest
		s.recordRun("quorate apply", regions.OutcomeStopped, sampleVersionChange())
		s.editStateConfigMaps(func(r *regions.StateConfigMap) { r.Database.Unverified = "20260302T141000Z-0a1b2c" })
		if test.predatesExpansion {
			c := &s.topology.Spec.Regions[2].Clusters[0]
			c.Replicas, c.IsBeingRemoved, s.topology.Spec.Survive.Failure = 0, true, regions.FailureZone
			s.topology.Spec.Advertised = "{pod}.bank.{namespace}.svc.cluster.local"
		}
		status := s.buildStatus()
		if test.file != "" {
			flags := []suggest.Flag{{Names: []string{"-f"}, Value: test.file}}
			status.Suggestions = &suggest.Completer{Commands: []string{"apply"}, Flags: flags}
		}
		status.evaluateCondition()
		assert.Check(t, strings.Contains(status.Sentence, "`"+test.command+"`"), "%+v: %s", test, status.Sentence)
	}
}

func TestInterruptedReplaceAllResumesWithAll(t *testing.T) {
	t.Parallel()
	s, plan := newStatusFixture(t), &planner.Plan{}
	var changes []regions.Change
	for _, id := range []regions.ReplicaID{bankReplica("usw1", 2), bankReplica("usw1", 1)} {
		changes = append(changes, regions.Change{Kind: regions.ChangeReplaced, Where: id.String()})
		for _, kind := range []planner.Kind{planner.KindMarkForReplacement, planner.KindReplaceVolume} {
			plan.Steps = append(plan.Steps, planner.Step{Kind: kind, Payload: planner.Payload{Targets: []regions.ReplicaID{id}}})
		}
	}
	assert.Check(t, strings.Contains(plan.SummaryLine(), "Replicas: 2 "), plan.SummaryLine())

	s.observationOf("usw1").State.Stored.SetMembershipChange(regions.MembershipChange{
		Replica: bankReplica("usw1", 2),
		Kind:    regions.MemberBeingReplaced,
	})
	s.recordRun("quorate replace", regions.OutcomeStopped, changes...)
	status := s.buildStatus()
	status.evaluateCondition()
	assert.Check(t, strings.Contains(status.Sentence, "`quorate replace --all`"), status.Sentence)
}
