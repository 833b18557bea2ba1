package simulator

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// destroyCluster stops a cluster's replicas and its API server permanently.
func (f *testSimulator) destroyCluster(cluster string, replicas int) {
	for ordinal := range replicas {
		f.loseVolume(replicaIn(cluster, ordinal))
	}
	f.setRegionLost(cluster, true)
}

// waitForReReplication waits until CockroachDB has moved the voters of the nodes that are down to the others.
func (f *testSimulator) waitForReReplication() {
	if f.asCockroachDB() != nil {
		f.clock.Run(func() { f.clock.Wait(f.t.Context(), nil, timeUntilStoreDead+f.opts.catchUpTime) })
	}
}

// withHistory makes a run record its planned changes, as the CLI does.
func (f *testSimulator) withHistory(in planner.Input, plan *planner.Plan, id string) *preparedRun {
	c := f.preparePlan(in, plan, id)
	c.work.Changes = planner.IntendedChanges(in, plan)
	return c
}

func (f *testSimulator) mustReplaceWithHistory(w testTopology, id regions.ReplicaID) {
	f.t.Helper()
	run := "replace-" + id.Cluster + "-" + id.Pod()
	in, plan := f.Replace(f.observeInput(w, run), id)
	f.mustRun(f.withHistory(in, plan, run))
}

func (f *testSimulator) assertHint(c *preparedRun, code, command string) {
	f.t.Helper()
	assert.Assert(f.t, slices.ContainsFunc(c.plan.Refusals, func(r planner.Refusal) bool {
		return r.Code == code && strings.Contains(r.Hint, command)
	}), "%s: want %s with %q, got %v", c.id, code, command, c.plan.Refusals)
}

// regionAndVolumeLostCase removes a lost region while a volume in another region is lost too. Its final state
// requires that volume to be replaced afterwards.
func regionAndVolumeLostCase(name string, w testTopology, replicas int) commandCase {
	lost := replicaIn("east", 1)
	k := lostRegionRemovalCase(name, w, replicas)
	k.setup = func(f *testSimulator) {
		f.mustApply(withFourthRegion(w, replicas), "install")
		f.destroyCluster("south", replicas)
		f.waitForReReplication()
		f.loseVolume(lost)
	}
	k.verify = func(f *testSimulator) { f.assertMembersConverged(w, 0); f.assertNoRestartsExcept(lost) }
	return k
}

func TestLostRegionAndLostVolume(t *testing.T) {
	lost := replicaIn("east", 1)
	removeFirst := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			k := regionAndVolumeLostCase("", w, 2)
			k.setup(f)
			f.assertHint(f.prepareApply(w, "without-flag"), "silent-cluster", "--exclude-region r-south")
			if w.buildTopology(f.t).UsesMemberList() {
				f.assertHint(f.prepareReplace(withFourthRegion(w, 2), lost, "listed"), "silent-cluster", "--exclude-region r-south")
				f.assertHint(f.prepareReplace(w, lost, "dropped"), "dropped-cluster", "--exclude-region r-south")
			}
			c := k.prepareRun(f, "remove")
			assert.DeepEqual(f.t, c.plan.ToReplace, []regions.ReplicaID{lost})
			assert.Equal(f.t, c.plan.Summary.Removed, 2)
			f.mustRun(c)
			assert.Equal(f.t, len(f.database.members.currentMembers()), len(w.buildTopology(f.t).Replicas()))
			f.mustReplaceEach(w, "replace", lost)
			f.mustApply(w, "rest")
			k.assertFinalState(f)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"etcd": removeFirst(fiveMemberEtcd()), "cockroachdb": removeFirst(sevenNodeCockroach()),
		"etcd with an empty volume": func(f *testSimulator) {
			f.mustApply(withFourthRegion(fiveMemberEtcd(), 2), "install")
			f.destroyCluster("south", 2)
			f.wipeVolumes(lost)
			f.mustRun(f.prepareApplyExcludingRegion(fiveMemberEtcd(), "r-south", "remove"))
			f.mustReplaceEach(fiveMemberEtcd(), "replace", lost)
			f.assertMembersConverged(fiveMemberEtcd(), 1)
		},
		"cockroachdb needs the replica for the data": func(f *testSimulator) {
			w := fiveNodeCockroach()
			f.mustApply(withFourthRegion(w, 2), "install")
			f.setRegionLost("south", true)
			f.waitForReReplication()
			f.loseVolume(lost)
			f.assertRefused(f.prepareReplace(withFourthRegion(w, 2), replicaIn("west", 0), "healthy"), "silent-cluster")
			f.assertHint(f.prepareApplyExcludingRegion(w, "r-south", "early"), "replicas-down", "quorate replace "+lost.String())
			f.mustReplaceEach(w, "replace", lost)
			f.mustRun(f.prepareApplyExcludingRegion(w, "r-south", "remove"))
			f.assertMembersConverged(w, 0)
		},
		"cockroachdb has dropped the addresses": func(f *testSimulator) {
			w := sevenNodeCockroach()
			regionAndVolumeLostCase("", w, 2).setup(f)
			planned := f.prepareApplyExcludingRegion(w, "r-south", "planned")
			f.mutateLocked(func() { f.fakeDB.(*fakeCockroachDB).dropsAddresses = true })
			time.Sleep(gossipTTL + time.Hour)
			assert.ErrorIs(f.t, planned.executePlan(), rollout.ErrOutdated)
			assert.Assert(f.t, !f.anyMemberMatches(isBeingRemoved)() && !f.anyMemberMatches(isRemoved)())
			f.assertHint(f.prepareApplyExcludingRegion(w, "r-south", "early"), "replicas-down", "quorate replace "+lost.String())
			f.mustReplaceEach(w, "replace", lost)
			f.mustRun(f.prepareApplyExcludingRegion(w, "r-south", "remove"))
			f.assertMembersConverged(w, 0)
		},
		"etcd depends on the votes of the unreachable cluster": func(f *testSimulator) {
			w := threeMemberEtcd()
			f.mustApply(withFourthRegion(w, 2), "install")
			f.mutateLocked(func() { f.setUnreachable("south", true) })
			f.loseVolume(replicaIn("east", 0))
			f.assertHint(f.prepareApplyExcludingRegion(w, "r-south", "remove"), "replicas-down", "quorate status")
		},
		"another etcd member fails during the removal": func(f *testSimulator) {
			w := fiveMemberEtcd()
			f.mustApply(withFourthRegion(w, 3), "install")
			f.mutateLocked(func() { f.asEtcd().setLeader(replicaIn("north", 0)); f.setUnreachable("south", true) })
			f.loseVolume(lost)
			c := f.prepareApplyExcludingRegion(w, "r-south", "remove")
			c.fault = func(op string, _ int) writeFault {
				if op == "exec" && !f.anyMemberMatches(isRemoved)() {
					f.breakVolume(replicaIn("west", 0), func(v *fakePV) { v.deleted = true })
				}
				return noFault
			}
			assert.Assert(f.t, len(c.plan.Refusals) == 0 && c.executePlan() != nil)
			assert.Equal(f.t, len(f.database.members.currentMembers()), 7) // 3 ready voters are no majority of 6
		},
	})
}

// A re-run finishes the removal. If the crashed run had finished it, `quorate replace` is next.
func TestCrashDuringRemovalWithLostVolume(t *testing.T) {
	t.Parallel()
	runCrashTests(t, []commandCase{
		regionAndVolumeLostCase("etcd", fiveMemberEtcd(), 2), regionAndVolumeLostCase("cockroachdb", sevenNodeCockroach(), 2),
	}, 61, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) {
			c := k.prepareRun(f, "again")
			if len(c.plan.RemovedClusters) > 0 {
				f.mustRun(c)
			}
			f.mustReplaceEach(k.target, "first", replicaIn("east", 1))
			f.mustApply(k.target, "rest")
		})
}

// The replacement resumes while the lost region is still unreachable, and the region can be removed afterwards.
func TestCrashDuringReplaceInOutage(t *testing.T) {
	t.Parallel()
	w, lost := sevenNodeCockroach(), replicaIn("east", 1)
	k := replaceCase("cockroachdb", w, lost, 0)
	k.setup = regionAndVolumeLostCase("", w, 2).setup
	runCrashTests(t, []commandCase{k}, 61, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) {
			if c := k.prepareRun(f, "again"); !hasRefusal(c.plan, "silent-cluster") { // otherwise the crashed run had finished
				f.mustRun(c)
			}
			f.mustRun(f.prepareApplyExcludingRegion(w, "r-south", "remove"))
		})
}

// interruptForcedRemoval kills the removal of r-south, whose replicas keep running, at the first write at which a member matches.
func (f *testSimulator) interruptForcedRemoval(w testTopology, when func(*databaseMember) bool) {
	f.t.Helper()
	f.mustApply(withFourthRegion(w, 2), "install")
	f.mutateLocked(func() { f.setUnreachable("south", true) })
	f.runAndCrashWhen(f.prepareApplyExcludingRegion(w, "r-south", "killed-removal"), f.anyMemberMatches(when))
}

func cancelledForcedRemovalCase(name string, drains bool) commandCase {
	all := withFourthRegion(fiveNodeCockroach(), 2)
	return commandCase{
		name: name, target: all, verify: func(f *testSimulator) { f.assertMembersConverged(all, 0) },
		setup: func(f *testSimulator) {
			f.interruptForcedRemoval(fiveNodeCockroach(), isBeingRemoved)
			f.mutateLocked(func() {
				if db := f.fakeDB.(*fakeCockroachDB); drains {
					db.drainNodes(databaseMembers{db.members.byReplica(replicaIn("south", 0))})
				}
				f.setUnreachable("south", false)
			})
		},
	}
}

func TestCancelForcedRemoval(t *testing.T) {
	tooLate := func(w testTopology, removed int) func(*testSimulator) {
		return func(f *testSimulator) {
			all := withFourthRegion(w, 2)
			f.interruptForcedRemoval(w, isRemoved)
			f.mutateLocked(func() { f.setUnreachable("south", false) })
			in := f.observeInput(all, "back")
			c := f.withHistory(in, planner.Build(in), "back")
			assert.Equal(f.t, len(c.plan.ToReplace), removed)
			f.mustRun(c)
			assert.Assert(f.t, !f.anyMemberMatches(isLearner)())
			for i, id := range c.plan.ToReplace {
				assert.DeepEqual(f.t, f.prepareApply(all, "between").plan.ToReplace, c.plan.ToReplace[i:])
				f.mustReplaceWithHistory(all, id)
			}
			f.mustApply(all, "rest")
			f.assertMembersConverged(all, removed)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"the cluster is back": func(f *testSimulator) {
			k := cancelledForcedRemovalCase("", false)
			k.setup(f)
			f.mustRun(k.prepareRun(f, "cancel"))
			k.assertFinalState(f)
			f.assertNoRestartsExcept()
			assert.Assert(f.t, f.prepareApply(k.target, "again").plan.Empty())
		},
		"the cluster is still unreachable": func(f *testSimulator) {
			all := withFourthRegion(fiveNodeCockroach(), 2)
			f.interruptForcedRemoval(fiveNodeCockroach(), isBeingRemoved)
			f.mustRun(f.prepareApply(all, "cancel"))
			assert.Assert(f.t, !f.anyMemberMatches(isBeingRemoved)())
			f.mutateLocked(func() { f.setUnreachable("south", false) })
			f.mustApply(all, "back")
			f.assertMembersConverged(all, 0)
		},
		"a manual decommission is left alone": func(f *testSimulator) {
			f.mustApply(sevenNodeCockroach(), "install")
			f.mutateLocked(func() { f.fakeDB.(*fakeCockroachDB).decommissionNodes(f.database.members[:1]) })
			assert.Assert(f.t, f.prepareApply(sevenNodeCockroach(), "again").plan.Empty())
		},
		"too late for etcd": tooLate(threeMemberEtcd(), 1), "too late for cockroachdb": tooLate(fiveNodeCockroach(), 2),
	})
}

func TestCrashWhileCancellingForcedRemoval(t *testing.T) {
	t.Parallel()
	runCrashTests(t, []commandCase{cancelledForcedRemovalCase("draining", true)}, 61,
		[]writeFault{faultCrashAfterWrite, faultCrashBeforeWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}

// One edit replaces a lost region. A DNS server that lacks the new cluster stops the run before the database gets a new member.
func TestReplaceLostRegionInOneEdit(t *testing.T) {
	swap := func(w testTopology, secondary bool) func(*testSimulator) {
		return func(f *testSimulator) {
			swapped := withFourthRegion(w, w.replicas["north"]).withEdit(func(t *regions.Topology) {
				t.Spec.Regions = slices.DeleteFunc(t.Spec.Regions, func(r regions.Region) bool { return r.Name == "r-north" })
				t.Spec.Rollout.Order = nil
			})
			f.mustApply(w, "install")
			f.destroyCluster("north", w.replicas["north"])
			assert.Assert(f.t, slices.ContainsFunc(f.prepareApply(w, "plan").plan.Notes,
				func(note string) bool { return strings.Contains(note, "quorate apply --exclude-region r-north") }))
			before := len(f.database.members)
			f.mutateLocked(func() { f.database.staleDNS = staleDNSServer{"south", secondary} })
			err := f.prepareApplyExcludingRegion(swapped, "r-north", "swap").executePlan()
			stopped, isStopped := errors.AsType[*rollout.StoppedError](err)
			assert.Assert(f.t, isStopped && strings.Contains(strings.ToLower(stopped.Next), "dns"), "%+v", stopped)
			assert.Equal(f.t, len(f.database.members) > before, secondary)
			f.mutateLocked(func() { f.database.staleDNS = staleDNSServer{} })
			f.mustRun(f.prepareApplyExcludingRegion(swapped, "r-north", "again"))
			f.assertMembersConverged(swapped, 0)
		}
	}
	short := func(w testTopology) testTopology {
		return w.withEdit(func(t *regions.Topology) { t.Spec.Rollout.Timeout = "2m" })
	}
	runScenarios(t, map[string]func(*testSimulator){
		"etcd": swap(short(threeMemberEtcd()), false), "cockroachdb": swap(short(fiveNodeCockroach()), false),
		"etcd with a secondary DNS server": swap(short(threeMemberEtcd()), true),
	})
}

// Without a majority of regions, every plan names the way out, and names `quorate recover` only with its condition.
func TestHintsWithoutLockMajority(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := threeMemberEtcd()
		onlyEast := w.withEdit(func(t *regions.Topology) {
			t.Spec.Regions = slices.DeleteFunc(t.Spec.Regions, func(r regions.Region) bool { return r.Name != "r-east" })
			t.Spec.Rollout.Order, t.Spec.Survive = nil, regions.Survive{Model: t.Spec.Survive.Model}
		})
		f.mustApply(w, "install")
		f.mutateLocked(func() { f.setUnreachable("west", true); f.setUnreachable("north", true) })
		for _, topology := range []testTopology{w, onlyEast} {
			for _, excluded := range [][]string{nil, {"r-north", "r-west"}} {
				in := f.observeInput(topology, "plan")
				in.ExcludedRegions = excluded
				plan := planner.Build(in)
				texts := plan.Notes
				for _, r := range plan.Refusals {
					texts = append(texts, r.Hint)
				}
				texts = slices.DeleteFunc(texts, func(text string) bool { return !strings.Contains(text, "quorate recover") })
				assert.Check(t, len(texts) > 0, "%v %v", plan.Notes, plan.Refusals)
				for _, text := range texts {
					for _, want := range []string{"quorate status", "permanently lost", "--lost r-north,r-west"} {
						assert.Check(t, strings.Contains(text, want), text)
					}
				}
			}
		}
	})
}
