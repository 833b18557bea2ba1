package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Planning waits for transient problems that block the plan, and does not suggest changing the topology.
func TestPassing(t *testing.T) {
	t.Parallel()
	fresh := func() *world { return newWorld(t, deployment(t, "cockroachdb", three, promised), "A") }
	usual := func() *world { return installed(t, deployment(t, "cockroachdb", three, promised)) }
	going := func(names ...string) func(*world) {
		return func(w *world) {
			for _, name := range names {
				w.clusters[name].state.NamespaceTerminating = true
			}
		}
	}
	answers := func(text string) func(*world) {
		return edited("use1", func(o *regions.ObjectState) {
			if o.Ref.Kind == "Service" {
				o.Rejected = text
			}
		})
	}
	for name, test := range map[string]struct {
		world  *world
		waits  bool
		early  bool
		refuse string
	}{
		"no obstacle":                    {fresh(), false, false, ""},
		"all namespaces are terminating": {fresh().change(going("use1", "usw1", "euw1")), true, false, "silent-cluster"},
		"one namespace is terminating, the others continue": {usual().change(going("euw1")), false, false, ""},
		"one namespace is terminating, another cluster is unreachable": {fresh().change(going("euw1")).change(func(w *world) {
			w.clusters["use1"].unreachable = "EOF"
		}), false, false, "silent-cluster"},
		"the namespace has just started terminating": {
			fresh().change(answers(`services "bank" is forbidden: unable to create new content in namespace bank because it is being terminated`)), true, true, "not-yet",
		},
		"quota status is not computed yet": {
			fresh().change(answers(`services "bank" is forbidden: status unknown for quota: compute, resources: services`)), true, true,
			"not-yet",
		},
		"the server has just started": {
			fresh().change(answers(`services "bank" is forbidden: not yet ready to handle request`)), true, true, "not-yet",
		},
		"a previous object is terminating": {usual().change(answers(`object is being deleted: services "bank" already exists`)), true,
			true, "not-yet"},
		"the object is invalid": {fresh().change(answers("spec.ports: Required value")), false, false, "rejected"},
	} {
		in := test.world.input()
		p := planner.Build(in)
		assert.Equal(t, len(planner.Passing(in)) > 0, test.waits, "%s: %v", name, planner.Passing(in))
		assert.Equal(t, p.Early(), test.early, name)
		if test.refuse == "" {
			assert.Equal(t, len(p.Refusals), 0, "%s: %v", name, p.Refusals)
			continue
		}
		for _, code := range refused(p) {
			assert.Equal(t, code, test.refuse, name)
		}
		assert.Assert(t, len(p.Refusals) > 0, name)
	}
}
