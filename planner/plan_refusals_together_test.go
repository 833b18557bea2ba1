package planner_test

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A user who fixes every refusal of a plan must not meet another one that was already true.
func TestIndependentRefusalsAreListedTogether(t *testing.T) {
	t.Parallel()
	denyPVs := func(in *planner.Input) { in.VolumesDenied = []string{"euw1"} }
	for name, test := range map[string]struct {
		plan func(*testing.T) *planner.Plan
		want []string
	}{
		"a replacement": {func(t *testing.T) *planner.Plan {
			c := newMemberFixture(t, "cockroachdb", nineReplicaLayout)
			c.replace, c.editInput = "euw1/bank-0", func(in *planner.Input) { denyPVs(in); in.KeepPVCNames = true }
			c.recordMembershipChange("use1/bank-1", regions.MemberBeingReplaced)
			return c.buildCommandPlan()
		}, []string{"members-moving", "volumes-denied"}},
		"a replacement that is never possible": {func(t *testing.T) *planner.Plan {
			c := newMemberFixture(t, "etcd", fiveReplicaLayout)
			c.replace, c.topology.Spec.Membership = "euw1/bank-0", "static"
			c.editInput = func(in *planner.Input) { denyPVs(in); in.KeepPVCNames = true }
			return c.buildCommandPlan()
		}, []string{"static-members"}},
		"a sync": {func(t *testing.T) *planner.Plan {
			s := newVolumeFixture(t, "cockroachdb")
			s.want.Size = "20Gi"
			s.setPoolState("use1/bank", "managers=kustomize-controller,quorate-rollout")
			s.setLayout("us: use1*2; west: usw1*1; eu: euw1*1", "survive: {failure: zone}")
			return planner.Build(expectingSync(s.plannerInput()))
		}, []string{"gitops-not-suspended", "sync-creates-statefulset", "sync-manages-replicas"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			assert.DeepEqual(t, slices.Compact(slices.Sorted(slices.Values(refusalCodes(test.plan(t))))), test.want)
		})
	}
}
