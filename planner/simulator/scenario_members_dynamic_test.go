package simulator

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Operations other than membership changes also work with a member list that quorate maintains.
func TestLifecycleWithDynamicMembership(t *testing.T) {
	w := fiveMemberEtcd()
	convergesAfter := func(operation func(*testSimulator)) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(w, "install")
			operation(f)
			f.mustRun(f.prepareApply(w, "afterwards"))
			f.assertMembersConverged(w, 0)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"StatefulSets are deleted": convergesAfter(func(f *testSimulator) { f.deleteStatefulSetsAndWait("east", "west", "north") }),
		"a region is evacuated": convergesAfter(func(f *testSimulator) {
			f.mustRun(f.prepareEvacuate(w, "r-east", "away"))
			f.mustRun(f.prepareRestore(w, "r-east", "back"))
		}),
		"destroyed":               convergesAfter(func(f *testSimulator) { f.mustDestroy(w, "destroy", false) }),
		"destroyed with its data": convergesAfter(func(f *testSimulator) { f.mustDestroy(w, "destroy", true) }),
		"a broken image":          convergesAfter(func(f *testSimulator) { _ = f.runApply(w.withImage(imageBroken), "bad") }),
		"an update without a region": convergesAfter(func(f *testSimulator) {
			f.setRegionLost("north", true)
			f.mustRun(f.prepareApply(w.withImage(etcdImageV2), "update"))
			f.setRegionLost("north", false)
			time.Sleep(time.Minute)
		}),
	})
}

// A second failure occurs while a member is partially added or removed.
func TestFailuresDuringMembershipChange(t *testing.T) {
	halfway := func(from, to testTopology, when func(*databaseMember) bool, injectFailure func(*testSimulator)) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(from, "install")
			f.runAndCrashWhen(f.prepareApply(to, "killed"), f.anyMemberMatches(when))
			injectFailure(f)
			f.mustRun(f.prepareApply(to, "again"))
			f.assertMembersConverged(to, -1)
		}
	}
	three, five, isStartedLearner := threeMemberEtcd(), fiveMemberEtcd(), func(e *databaseMember) bool { return e.learner && e.started }
	seven, fewer := sevenNodeCockroach(), fiveNodeCockroach()
	clearRecordedChanges := func(f *testSimulator) {
		f.mutateLocked(func() {
			for _, c := range f.clusters {
				c.stateConfigMap.MembershipChanges = nil
			}
		})
	}
	replaced := func(w testTopology, id regions.ReplicaID, lose func(*testSimulator, regions.ReplicaID)) func(*testSimulator) {
		return func(f *testSimulator) {
			lose(f, id)
			_ = f.runApply(w, "meanwhile")
			f.mustRun(f.prepareReplace(w, id, "replace"))
		}
	}
	wipe, west := func(f *testSimulator, id regions.ReplicaID) { f.wipeVolumes(id) }, replicaIn("west", 0)
	runScenarios(t, map[string]func(*testSimulator){
		"the learner's volume is wiped": halfway(three, five, isStartedLearner, replaced(five, replicaIn("west", 1),
			wipe)),
		"the volume of the learner's neighbour is wiped": halfway(three, five, isStartedLearner, replaced(five, west, wipe)),
		"volume lost before the membership change": func(f *testSimulator) {
			f.mustApply(three, "install")
			f.runAndCrashWhen(f.prepareApply(five, "killed"), func() bool {
				return len(f.clusters["west"].stateConfigMap.MembershipChanges) > 0
			})
			replaced(five, west, wipe)(f)
			f.mustRun(f.prepareApply(five, "again"))
			f.assertMembersConverged(five, 1)
		},
		"volume lost during a removal": halfway(five, three, isRemoved, replaced(three, west, (*testSimulator).loseVolume)),
		"volume lost during a decommission": halfway(seven, fewer, isBeingRemoved, replaced(fewer, west,
			(*testSimulator).loseVolume)),
		"a decommissioning node loses its volume": halfway(seven, fewer, isBeingRemoved,
			func(f *testSimulator) { f.loseVolume(replicaIn("east", 2)) }),
		"a decommissioning node's volume is wiped": halfway(seven, fewer, isBeingRemoved,
			func(f *testSimulator) { f.wipeVolumes(replicaIn("east", 2)) }),
		"recorded join is lost":         halfway(three, five, isLearner, clearRecordedChanges),
		"recorded removal is lost":      halfway(five, three, isRemoved, clearRecordedChanges),
		"recorded decommission is lost": halfway(seven, fewer, isBeingRemoved, clearRecordedChanges),
	})
}

// A replace crashes before it changes its replica, and another replica loses its volume. The survival goal now forbids taking the first
// one down, so the second is replaced first.
func TestLostVolumeIsReplacedBeforePendingReplacement(t *testing.T) {
	first, lost := replicaIn("east", 1), replicaIn("west", 0)
	replacesLostFirst := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(w, "install")
			f.runAndCrashWhen(f.prepareReplace(w, first, "killed"), func() bool {
				return len(f.clusters["east"].stateConfigMap.MembershipChanges) > 0
			})
			f.assertRefused(f.prepareReplace(w, lost, "a healthy one"), "members-moving")
			f.loseVolume(lost)
			f.assertRefused(f.prepareReplace(w, first, "too early"), "breaks-promise")
			f.mustRun(f.prepareReplace(w, lost, "lost"))
			f.mustRun(f.prepareReplace(w, first, "again"))
			f.assertMembersConverged(w, 1)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"etcd":        replacesLostFirst(fiveMemberEtcd()),
		"cockroachdb": replacesLostFirst(sevenNodeCockroach()),
	})
}

// A topology file without `membership: dynamic` would remove the protection against bootstrapping a second cluster.
func TestPlanWarnsAboutRevertToStaticMembership(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		warns := func(w testTopology) bool {
			return strings.Contains(strings.Join(f.prepareApply(w, "next").plan.Notes, " "), "back to a static member list")
		}
		static := etcdTopology(etcdImageV1)
		if f.mustApply(static, "install"); warns(static.withImage(etcdImageV2)) {
			t.Error("a static etcd gets the note about returning to a static member list")
		}
		if f.mustApply(threeMemberEtcd(), "dynamic"); !warns(static) || warns(threeMemberEtcd().withImage(etcdImageV2)) {
			t.Errorf("without the field, the notes are %q", f.prepareApply(static, "next").plan.Notes)
		}
	})
}

// A learner has no vote, so the plan, like the status, reports the same fault tolerance as before it joined.
func TestLearnerDoesNotReduceFaultTolerance(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(threeMemberEtcd(), "install")
		f.runAndCrashWhen(f.prepareApply(fiveMemberEtcd(), "killed"),
			f.anyMemberMatches(func(e *databaseMember) bool { return e.learner && e.started }))
		for _, w := range []testTopology{threeMemberEtcd(), fiveMemberEtcd()} {
			p := f.prepareApply(w, "again").plan.Goal
			if !p.SteadyState.Survives[regions.FailureRegion] || !p.Now.Survives[regions.FailureRegion] {
				t.Errorf("steady state %s, now %s", p.SteadyState, p.Now)
			}
		}
	})
}

// Once a replica's previous member is removed, the database has one voter fewer. The replica must not also count as a voter that is down.
func TestQuorumMarginDuringReplacement(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, id := threeMemberEtcd(), replicaIn("north", 0)
		f.mustApply(w, "install")
		f.loseVolume(id)
		f.runAndCrashWhen(f.prepareReplace(w, id, "killed"), f.anyMemberMatches(isRemoved))
		in := f.observeInput(w, "status")
		var states []regions.ClusterState
		for _, o := range in.Observed {
			states = append(states, o.State)
		}
		twoVoters := []regions.ReplicationRule{{Of: "the member list", Voters: 2}}
		if now := planner.DisplayedFaultTolerance(twoVoters, in.Topology, states, nil); now.QuorumMargin != 0 {
			t.Errorf("two of two voters are up, but got %s", now)
		}
	})
}

// The second member to be removed fails after planning. Removing the first would leave no quorum margin, so the run times out, and the
// next run removes the failed member first.
func TestScaleDownRemovesFailedMemberFirst(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(fiveMemberEtcd(), "install")
		c := f.prepareApply(threeMemberEtcd(), "fewer")
		f.loseVolume(c.plan.RemovedReplicas()[1])
		if err := c.executePlan(); err == nil || f.anyMemberMatches(isRemoved)() {
			t.Errorf("the removal started, but ended with %v\n%s", err, f.logTail())
		}
		f.mustRun(f.prepareApply(threeMemberEtcd(), "again"))
		f.assertMembersConverged(threeMemberEtcd(), 1)
	})
}

// If the database cannot list its members, a volume can still be replaced, but a scale-down is refused.
func TestProfileWithoutMemberCommands(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, id := sevenNodeCockroach(), replicaIn("east", 0)
		w.editProfile = func(p *profiles.Profile) { p.Members = profiles.Members{} }
		f.mustApply(w, "install")
		f.assertRefused(f.prepareApply(w.withReplicas(2, 2, 1), "fewer"), "scale-in")
		f.mustRun(f.prepareReplace(w, id, "replace"))
		f.assertConverged(w)
		if retained := f.clusters["east"].checkCleanupAndCountRetained(f); retained != 1 {
			t.Errorf("%d volumes are retained", retained)
		}
	})
}
