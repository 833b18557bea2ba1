package simulator

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
)

func TestRemovalCheckDuringPlanning(t *testing.T) {
	requireSouth := func(f *testSimulator) {
		f.mustApply(withFourthRegion(fiveNodeCockroach(), 2), "install")
		f.mutateLocked(func() { f.asCockroachDB().requiredRegion = "r-south" })
	}
	runScenarios(t, map[string]func(*testSimulator){
		"cluster removal": func(f *testSimulator) {
			requireSouth(f)
			f.assertRefused(f.prepareApply(fiveNodeCockroach(), "remove"), "removal-rejected")
			assert.Assert(f.t, !f.anyMemberMatches(isBeingRemoved)())
			f.mutateLocked(func() { f.asCockroachDB().requiredRegion = "" })
			f.mustRun(f.prepareApply(fiveNodeCockroach(), "after DROP REGION"))
			f.assertClusterRemoved(fiveNodeCockroach(), "south")
		},
		"forced removal": func(f *testSimulator) {
			requireSouth(f)
			f.setRegionLost("south", true)
			time.Sleep(10 * time.Minute)
			in := f.observeInput(fiveNodeCockroach(), "remove")
			in.ExcludedRegions = []string{"r-south"}
			in = f.Observe(in)
			f.assertRefused(f.preparePlan(in, planner.Build(in), "remove"), "removal-rejected")
		},
		"scale-down": func(f *testSimulator) {
			requireSouth(f)
			f.assertRefused(f.prepareApply(withFourthRegion(fiveNodeCockroach(), 0), "to zero"), "removal-rejected")
			f.mustRun(f.prepareApply(withFourthRegion(fiveNodeCockroach(), 1), "to one"))
		},
		"replicas are added first": func(f *testSimulator) {
			f.mustApply(withFourthRegion(fiveNodeCockroach().withReplicas(3, 2, 1), 0), "install")
			f.mutateLocked(func() { f.asCockroachDB().requiredRegion = "r-south" })
			target := withFourthRegion(fiveNodeCockroach(), 1)
			in := f.observeInput(target, "move")
			assert.Assert(f.t, in.RemovalCheck.Blocked)
			f.mustRun(f.preparePlan(in, planner.Build(in), "move"))
			f.assertMembersConverged(target, 1)
		},
		"replace with no spare node": func(f *testSimulator) {
			f.mustApply(adoptedCockroach(3), "install")
			in, plan := f.Replace(f.observeInput(adoptedCockroach(3), "replace"), replicaIn("east", 1))
			assert.Assert(f.t, in.RemovalCheck.Blocked)
			f.mustRun(f.preparePlan(in, plan, "replace"))
			f.assertMembersConverged(adoptedCockroach(3), 1)
		},
		"replace with a command that fails": func(f *testSimulator) {
			named := adoptedCockroach(4).withAdoptedEdit(func(o *adoptedDatabase) { o.base = "cluster-name" })
			f.mustApply(named, "install")
			in := f.observeInput(named, "replace")
			in.Profile.Members.ClusterName = nil // as if a wrapper script passed the flag
			in, plan := f.Replace(in, replicaIn("east", 1))
			f.assertRefused(f.preparePlan(in, plan, "replace"), "removal-rejected")
		},
		"version without checks": func(f *testSimulator) {
			f.mustApply(sevenNodeCockroach(), "install")
			f.mutateLocked(func() { f.asCockroachDB().noPrechecks = true })
			f.mustRun(f.prepareApply(fiveNodeCockroach(), "scale down"))
			f.assertMembersConverged(fiveNodeCockroach(), 2)
		},
	})
}
