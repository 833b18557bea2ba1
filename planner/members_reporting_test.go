package planner_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// The history records a run's membership changes, including those that an earlier run started.
func TestMembershipChangesAreRecorded(t *testing.T) {
	t.Parallel()
	for want, tt := range map[string]struct {
		profile, layout string
		edit            func(*memberFixture)
	}{
		"member list": {"etcd", threeMemberLayout, func(c *memberFixture) { c.clusters["usw1"].state.MemberList = &regions.MemberList{} }},
		"use1 1 → 2 replicas": {"etcd", fiveReplicaLayout, func(c *memberFixture) {
			c.findMember("use1/bank-1").Learner = true
			c.setPoolState("use1/bank", "pods=A,A~")
		}},
		"euw1/bank-0 replaced": {
			"etcd", threeMemberLayout,
			func(c *memberFixture) { c.setBootstrapMemberLists(); c.replace = "euw1/bank-0" },
		},
		"removal of use1/bank-2 cancelled": {"cockroachdb", nineReplicaLayout, func(c *memberFixture) {
			c.recordMembershipChange("use1/bank-2", regions.MemberLeaving)
			c.findMember("use1/bank-2").Removing = true
		}},
	} {
		c := newMemberFixture(t, tt.profile, tt.layout)
		tt.edit(c)
		got := regions.SummarizeChanges(planner.IntendedChanges(c.plannerInput(), c.buildCommandPlan()), 9)
		assert.Check(t, got == want, "%s, want %s", got, want)
	}
}

// The plan says what the member is waiting for, and does not count it as added.
func TestMemberAwaitingReplacementIsReported(t *testing.T) {
	t.Parallel()
	c := newMemberFixture(t, "etcd", threeMemberLayout)
	c.setPoolState("euw1/bank", "replicas=0 claims=0 pods=.")
	p := c.buildCommandPlan()
	assert.DeepEqual(t, p.ToReplace, []regions.ReplicaID{mustParseReplicaID(t, "euw1/bank-0")})
	assert.Assert(t, strings.Contains(p.DeferredUntil(), "euw1/bank-0"), p.DeferredUntil())
	assert.Equal(t, p.Summary.Added+len(p.DNS.Changes), 0)
}
