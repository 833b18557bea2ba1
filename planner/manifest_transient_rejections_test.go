package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Planning waits for transient problems that block the plan, and does not suggest changing the topology.
func TestPlanWaitsForTransientRejections(t *testing.T) {
	t.Parallel()
	fresh := func() *fakeDeployment {
		return newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A")
	}
	baseline := func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	}
	terminating := func(names ...string) func(*fakeDeployment) {
		return func(w *fakeDeployment) {
			for _, name := range names {
				w.clusters[name].state.NamespaceTerminating = true
			}
		}
	}
	rejectWith := func(text string) func(*fakeDeployment) {
		return editObservedObjects("use1", func(o *regions.ObjectState) {
			if o.Ref.Kind == "Service" {
				o.Rejected = text
			}
		})
	}
	for name, test := range map[string]struct {
		fixture   *fakeDeployment
		waits     bool
		transient bool
		refuse    string
	}{
		"no obstacle":                    {fresh(), false, false, ""},
		"all namespaces are terminating": {fresh().withEdit(terminating("use1", "usw1", "euw1")), true, false, "silent-cluster"},
		"one namespace is terminating":   {baseline().withEdit(terminating("euw1")), false, false, ""},
		"terminating and unreachable": {
			fresh().withEdit(terminating("euw1")).withEdit(func(w *fakeDeployment) { w.clusters["use1"].unreachable = "EOF" }),
			false, false, "silent-cluster",
		},
		"the namespace has just started terminating": {
			fresh().withEdit(rejectWith(`services "bank" is forbidden: unable to create new content in namespace bank because it is being terminated`)), true, true, "not-yet",
		},
		"quota status is not computed yet": {
			fresh().withEdit(rejectWith(`services "bank" is forbidden: status unknown for quota: compute, resources: services`)), true,
			true,
			"not-yet",
		},
		"the server has just started": {
			fresh().withEdit(rejectWith(`services "bank" is forbidden: not yet ready to handle request`)), true, true, "not-yet",
		},
		"a previous object is terminating": {
			baseline().withEdit(rejectWith(`object is being deleted: services "bank" already exists`)),
			true,
			true, "not-yet",
		},
		"the object is invalid": {fresh().withEdit(rejectWith("spec.ports: Required value")), false, false, "rejected"},
	} {
		in := test.fixture.buildInput()
		p := planner.Build(in)
		assert.Equal(t, len(planner.TransientWaitConditions(in)) > 0, test.waits, "%s: %v", name, planner.TransientWaitConditions(in))
		assert.Equal(t, p.HasOnlyTransientRefusals(), test.transient, name)
		if test.refuse == "" {
			assert.Equal(t, len(p.Refusals), 0, "%s: %v", name, p.Refusals)
			continue
		}
		for _, code := range refusalCodes(p) {
			assert.Equal(t, code, test.refuse, name)
		}
		assert.Assert(t, len(p.Refusals) > 0, name)
	}
}
