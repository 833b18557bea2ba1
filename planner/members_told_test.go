package planner_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// The history records a run's membership changes, including those that an earlier run started.
func TestWhatMovesChange(t *testing.T) {
	t.Parallel()
	for want, tt := range map[string]struct {
		profile, layout string
		edit            func(*crew)
	}{
		"member list": {"etcd", static, func(c *crew) { c.clusters["usw1"].state.MemberList = &regions.MemberList{} }},
		"use1 1 → 2 replicas": {"etcd", five, func(c *crew) {
			c.member("use1/bank-1").Learner = true
			c.put("use1/bank", "pods=A,A~")
		}},
		"euw1/bank-0 replaced": {"etcd", static, func(c *crew) { c.founding(); c.replace = "euw1/bank-0" }},
		"removal of use1/bank-2 cancelled": {"cockroachdb", three, func(c *crew) {
			c.moves("use1/bank-2", regions.MoveLeaves)
			c.member("use1/bank-2").Leaving = true
		}},
	} {
		c := newCrew(t, tt.profile, tt.layout)
		tt.edit(c)
		got := regions.Brief(planner.WhatChanges(c.in(), c.plan()), 9)
		assert.Check(t, got == want, "%s, want %s", got, want)
	}
}

// The plan says what the member is waiting for, and does not count it as added.
func TestAMemberThatStaysOutIsNamed(t *testing.T) {
	t.Parallel()
	c := newCrew(t, "etcd", static)
	c.put("euw1/bank", "replicas=0 claims=0 pods=.")
	p := c.plan()
	assert.DeepEqual(t, p.ToReplace, []regions.ReplicaID{named(t, "euw1/bank-0")})
	assert.Assert(t, strings.Contains(p.Until(), "euw1/bank-0"), p.Until())
	assert.Equal(t, p.Summary.Added+len(p.DNS.Changes), 0)
}
