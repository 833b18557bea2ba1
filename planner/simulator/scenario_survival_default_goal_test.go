package simulator

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const codeLowersTolerance = "lowers-fault-tolerance"

// withSurvive replaces spec.survive and validates the topology again, so that omitted goals get their defaults.
func (w testTopology) withSurvive(survive regions.Survive) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Survive = survive
		parsed, problems := load.Parse(mustValue(load.CanonicalYAML(t)), "topology.yaml")
		if errs := problems.Errors(); len(errs) > 0 {
			panic(errs)
		}
		*t = *parsed
	})
}

func (w testTopology) withoutGoal() testTopology { return w.withSurvive(regions.Survive{}) }

// resized is withReplicas for a layout that misses the fixture's survival goal.
func (w testTopology) resized(east, west, north int) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		for i, replicas := range []int{north, east, west} {
			t.Spec.Regions[i].Clusters[0].Replicas = replicas
		}
	})
}

// deleteRunHistory has the effect of thirty runs that apply no topology, such as drills.
func (f *testSimulator) deleteRunHistory() {
	for _, cluster := range f.clusterNames() {
		f.editStateConfigMap(cluster, func(r *regions.StateConfigMap) { r.Runs = "" })
	}
}

// assertLowersTolerance checks that only the default goal refuses w, and that the goal in the hint accepts it.
func (f *testSimulator) assertLowersTolerance(w testTopology, accepted regions.Failure) {
	f.t.Helper()
	refusals := f.prepareApply(w.withoutGoal(), "lower").plan.Refusals
	assert.Assert(f.t, len(refusals) == 1 && refusals[0].Code == codeLowersTolerance, "%v", refusals)
	assert.Check(f.t, strings.Contains(refusals[0].Hint, "`survive.failure: "+string(accepted)+"`"), refusals[0].Hint)
	refusals = f.prepareApply(w.withSurvive(regions.Survive{Failure: accepted}), "accepted").plan.Refusals
	assert.Check(f.t, len(refusals) == 0, "%v", refusals)
}

func TestOmittedGoalKeepsFaultTolerance(t *testing.T) {
	three, five, lopsided := threeMemberEtcd(), fiveMemberEtcd(), threeMemberEtcd().resized(3, 1, 1)
	nine := cockroachTopology(imageV1)
	isRefused := func(from, to testTopology, accepted regions.Failure) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(from.withoutGoal(), "install")
			f.assertLowersTolerance(to, accepted)
			f.deleteRunHistory()
			f.assertLowersTolerance(to, accepted)
			f.mustApply(from.withoutGoal(), "unchanged")
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"a scale-up":         isRefused(three, lopsided, regions.FailureZone),
		"a scale-down":       isRefused(five, five.resized(2, 1, 1), regions.FailureZone),
		"a cluster removal":  isRefused(nine, nine.withoutLostClusters("north"), regions.FailureZone),
		"from zones to none": isRefused(lopsided, lopsided.resized(1, 1, 1).withoutLostClusters("north"), regions.FailureNone),
		"a cluster that moves to another region": func(f *testSimulator) {
			f.mustApply(three.withoutGoal(), "install")
			f.assertRefused(f.prepareApply(three.withEdit(func(t *regions.Topology) {
				all := t.Spec.Regions
				all[1].Clusters, t.Spec.Regions, t.Spec.Rollout.Order = append(all[1].Clusters, all[0].Clusters...), all[1:], nil
			}).withoutGoal(), "merged"), codeLowersTolerance)
		},
		"fewer voters": func(f *testSimulator) {
			f.mustApply(nine.withoutGoal(), "install")
			f.assertRefused(f.prepareApply(nine.withSurvive(regions.Survive{Voters: 1}), "one"), codeLowersTolerance)
		},
		"an explicit goal that is deleted in the same edit": func(f *testSimulator) {
			f.mustApply(three, "install")
			f.assertLowersTolerance(lopsided, regions.FailureZone)
		},
		"changes that keep the fault tolerance": func(f *testSimulator) {
			for i, w := range []testTopology{lopsided, lopsided.resized(3, 2, 1), five, three} {
				f.mustRun(f.prepareApply(w.withoutGoal(), "run-"+string(rune('a'+i))))
			}
		},
		"a killed scale-up": func(f *testSimulator) {
			f.mustApply(three.withoutGoal(), "install")
			f.runAndCrashWhen(f.prepareApply(five.withoutGoal(), "killed"), func() bool {
				return len(f.database.members) == 4 && !slices.ContainsFunc(f.database.members, isLearner)
			})
			for _, w := range []testTopology{lopsided, three.resized(2, 1, 1), three.resized(1, 2, 1)} {
				f.assertRefused(f.prepareApply(w.withoutGoal(), "lower"), codeLowersTolerance)
			}
			assert.Check(f.t, len(f.prepareApply(three.withoutGoal(), "revert").plan.Refusals) == 0)
			f.mustRun(f.prepareApply(five.withoutGoal(), "resume"))
		},
	})
}

func TestOmittedGoalExemptions(t *testing.T) {
	three, lopsided := threeMemberEtcd(), threeMemberEtcd().resized(3, 1, 1)
	nine := cockroachTopology(imageV1)
	runScenarios(t, map[string]func(*testSimulator){
		"a change that is under way": func(f *testSimulator) {
			f.mustApply(three.withoutGoal(), "install")
			f.runAndCrashWhen(f.prepareApply(lopsided.withSurvive(regions.Survive{Failure: regions.FailureZone}), "killed"),
				f.anyMemberMatches(isLearner))
			f.mustRun(f.prepareApply(lopsided.withoutGoal(), "resume"))
			f.assertMembersConverged(lopsided.withoutGoal(), 0)
		},
		"cancelling a change that raises the fault tolerance": func(f *testSimulator) {
			f.mustApply(lopsided.withoutGoal(), "install")
			f.runAndCrashWhen(f.prepareApply(lopsided.resized(3, 2, 2).withoutGoal(), "killed"), f.anyMemberMatches(isLearner))
			f.mustRun(f.prepareApply(lopsided.withoutGoal(), "cancel"))
		},
		"a rollback": func(f *testSimulator) {
			balanced := lopsided.resized(3, 2, 2).withoutGoal()
			f.mustApply(lopsided.withoutGoal(), "install")
			f.mustApply(balanced, "scale-up")
			f.assertLowersTolerance(lopsided, regions.FailureZone)
			_, rollback := f.prepareApplyWithFlags(lopsided.withoutGoal(), "rollback", func(in *planner.Input) { in.IsRollback = true })
			f.mustRun(rollback)
		},
		"an evacuation, a drill and a destroy": func(f *testSimulator) {
			w := nine.withoutGoal()
			f.mustApply(w, "install")
			f.mustRun(f.prepareFailoverDrill(w, "drill"))
			f.mustRun(f.prepareEvacuate(w, "r-north", "evacuate"))
			f.mustRun(f.prepareRestore(w, "r-north", "restore"))
			f.mustDestroy(nine.resized(7, 1, 1).withoutGoal(), "destroy", false)
		},
		"the removal of a lost region": func(f *testSimulator) {
			remaining := nine.withoutLostClusters("north").withoutGoal()
			f.mustApply(nine.withoutGoal(), "install")
			f.setRegionLost("north", true)
			assert.Check(f.t, !hasRefusal(f.prepareApply(remaining, "not excluded").plan, codeLowersTolerance))
			f.mustRun(f.prepareApplyExcludingRegion(remaining, "r-north", "remove"))
		},
		"the removal of a region that was lost during a scale-down": func(f *testSimulator) {
			f.mustApply(fiveMemberEtcd().withoutGoal(), "install")
			f.runAndCrashWhen(f.prepareApply(three.withoutGoal(), "killed"), f.anyMemberMatches(isRemoved))
			f.setRegionLost("north", true)
			c := f.prepareApplyExcludingRegion(three.withoutLostClusters("north").withoutGoal(), "r-north", "remove")
			assert.Check(f.t, !hasRefusal(c.plan, codeLowersTolerance))
		},
		"a recovery, and growing back in stages": func(f *testSimulator) {
			f.opts.withPVCTemplates = true
			d := &disaster{testSimulator: f, file: restorable(three).withoutGoal()}
			d.install()
			d.loseRegions("west", "north")
			d.mustRecover(confirmUnfenced(recoverRequest("north", "west")), "recover")
			alone := d.file.withoutLostClusters("west", "north")
			f.mustRun(f.prepareApply(alone.withoutGoal(), "unchanged"))
			f.mustRun(f.prepareApply(d.file.withReplacedClusters("west").withoutLostClusters("north").withoutGoal(), "two regions"))
		},
	})
}
