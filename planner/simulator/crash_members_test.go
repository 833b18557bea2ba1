package simulator

import (
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

// After a crash before or after any write of a membership change, re-running the command leads to the same members and volumes. Outside
// exhaustive mode, each case crashes at two kinds of write, which rotate between the cases.
func TestCrashDuringMembershipChange(t *testing.T) {
	t.Parallel()
	begin := func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") }
	resume := func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) }
	if isExhaustiveMode() {
		runCrashTests(t, membershipCases(), 1, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite}, begin, resume)
		return
	}
	for i, k := range sampling.Subset(t, 3, membershipCases()) {
		t.Run(k.name, func(t *testing.T) {
			var writes writeRecorder
			c := crashTest{commandCase: k, prepareFirstRun: begin, resume: resume}
			c.runWithFault(t, 1, writes.recordWrite)
			ops := slices.DeleteFunc([]string{"exec", "list", "give-up", "set-rollout", "point-volume", "record"}, func(op string) bool {
				return !slices.Contains(writes, op)
			})
			for turn := i; turn < i+sampling.Size(t, 1, 2); turn++ {
				if op := ops[turn%len(ops)]; !c.runWithFault(t, uint64(turn+1), crashPoint{op, 1}.injectFault(faultCrashAfterWrite)) {
					t.Errorf("no run was killed at a write of kind %s", op)
				}
			}
		})
	}
}

// afterElection is for a command that may remove the leader. etcdctl waits for the election that follows, but a simulated query does not.
func afterElection(k commandCase) commandCase {
	plan := k
	k.newRun = func(f *testSimulator, id string) *preparedRun {
		time.Sleep(5 * time.Second)
		return plan.prepareRun(f, id)
	}
	return k
}

// membershipChangeCase is an apply from one topology to another that retains the given number of PVCs and restarts no replica.
func membershipChangeCase(name string, from, to testTopology, retained int) commandCase {
	return commandCase{
		name: name, target: to, setup: func(f *testSimulator) { f.mustApply(from, "install") },
		verify: func(f *testSimulator) {
			f.assertMembersConverged(to, retained)
			f.assertNoRestartsExcept()
		},
	}
}

func (k commandCase) withExtraSetup(more func(*testSimulator)) commandCase {
	first := k.setup
	k.setup = func(f *testSimulator) { first(f); more(f) }
	return k
}

// replaceCase is `quorate replace`. If the crashed run had already finished, the re-run is an apply, so the volume is replaced only once.
func replaceCase(name string, w testTopology, id regions.ReplicaID, retained int) commandCase {
	k := membershipChangeCase(name, w, w, retained)
	k.verify = func(f *testSimulator) { f.assertMembersConverged(w, retained); f.assertNoRestartsExcept(id) }
	k.newRun = func(f *testSimulator, run string) *preparedRun {
		finished := false
		f.readLocked(func() {
			finished = f.anyMemberMatches(isRemoved)() && f.clusters[id.Cluster].stateConfigMap.MembershipChangeOf(id) == nil
		})
		if finished {
			return f.prepareApply(w, run)
		}
		return f.prepareReplace(w, id, run)
	}
	return k
}

func membershipCases() []commandCase {
	three, five, east := threeMemberEtcd(), fiveMemberEtcd(), replicaIn("east", 0)
	makeLeader := func(id regions.ReplicaID) func(*testSimulator) {
		return func(f *testSimulator) { f.mutateLocked(func() { f.asEtcd().setLeader(id) }) }
	}
	out := []commandCase{
		{
			name: "founding", target: three, setup: func(*testSimulator) {},
			verify: func(f *testSimulator) { f.assertMembersConverged(three, 0) },
		},
		membershipChangeCase("three-to-five", three, five, 0),
		membershipChangeCase("five-to-three", five, three, 2).withExtraSetup(makeLeader(replicaIn("west", 1))),
		membershipChangeCase("decommission", sevenNodeCockroach(), fiveNodeCockroach(), 2),
		replaceCase("replace-lost", three, east, 0).withExtraSetup(func(f *testSimulator) { f.loseVolume(east) }),
		replaceCase("replace-healthy-node", fiveNodeCockroach(), east, 1),
		membershipChangeCase("taken-back", sevenNodeCockroach(), sevenNodeCockroach(), 0).withExtraSetup(func(f *testSimulator) {
			f.runAndCrashWhen(f.prepareApply(fiveNodeCockroach(), "fewer"), f.anyMemberMatches(isBeingRemoved))
		}),
	}
	return append(out, rareMembershipCases()...)
}

// rareMembershipCases use the same steps as the other membership cases.
func rareMembershipCases() []commandCase {
	three, five, east := threeMemberEtcd(), fiveMemberEtcd(), replicaIn("east", 0)
	south := three.withEdit(addFourthRegion)
	rollback := membershipChangeCase("rollback-of-a-scale-out", three, three,
		2).withExtraSetup(func(f *testSimulator) { f.mustApply(five, "more") })
	rollback.newRun = func(f *testSimulator, id string) *preparedRun { return f.prepareRollback(five, "", id) }
	toDynamic := membershipChangeCase("static-to-dynamic", etcdTopology(etcdImageV1), three, 0)
	toDynamic.verify = func(f *testSimulator) { f.assertMembersConverged(three, 0) }
	rebuilt := membershipChangeCase("rebuilt", five, five, 0).withExtraSetup(func(f *testSimulator) { f.rebuildCluster("east", "second") })
	rebuilt.newRun = func(f *testSimulator, id string) *preparedRun {
		return f.prepareApplyConfirmingRebuilt(five, id, "east")
	}
	rebuilt.afterRun = func(f *testSimulator) {
		f.mustReplaceEach(five, "replace", east, replicaIn("east", 1))
		f.mustApply(five, "rest")
	}
	return []commandCase{
		rollback, toDynamic, changedDefaultsCase(), rebuilt,
		membershipChangeCase("region-added", three, south, 0),
		replaceCase("replace-healthy", five, east,
			1).withExtraSetup(func(f *testSimulator) { f.mutateLocked(func() { f.asEtcd().setLeader(east) }) }),
		replaceCase("replace-emptied", three, east, 1).withExtraSetup(func(f *testSimulator) { f.wipeVolumes(east) }),
		afterElection(replaceCase("replace-corrupt", three, east, 1)).withExtraSetup(func(f *testSimulator) { f.markCorrupt(east) }),
		replaceCase("replace-lost-node", fiveNodeCockroach(), east, 0).withExtraSetup(func(f *testSimulator) { f.loseVolume(east) }),
		replaceCase("replace-rebuilt", three, east, 0).withExtraSetup(func(f *testSimulator) {
			f.rebuildCluster("east", "second")
			f.mustRun(f.prepareApplyConfirmingRebuilt(three, "said", "east"))
		}),
		membershipChangeCase("too-late-to-take-back", five, five, 1).withExtraSetup(func(f *testSimulator) {
			f.runAndCrashWhen(f.prepareApply(three, "fewer"), f.anyMemberMatches(isRemoved))
		}),
		membershipChangeCase("decommission-by-zone", withStatefulSetPerZone(sevenNodeCockroach(), sevenNodeCockroach().replicas),
			withStatefulSetPerZone(fiveNodeCockroach(), fiveNodeCockroach().replicas), 2),
	}
}
