package simulator

import (
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// expelSouth installs the topology with a fourth region, and then removes that region while it is unreachable.
func (f *testSimulator) expelSouth(w testTopology) {
	f.t.Helper()
	k := lostRegionRemovalCase("", w, 2)
	k.setup(f)
	f.mustRun(k.prepareRun(f, "expel"))
	f.assertTombstones("south")
}

func (f *testSimulator) reconnectSouth() {
	f.setRegionLost("south", false)
	f.mutateLocked(func() { f.database.partitioned = nil })
	time.Sleep(time.Minute)
}

// assertTombstones checks the tombstones in every cluster of the topology that has joined.
func (f *testSimulator) assertTombstones(want ...string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range remainingClusters(f.Simulator) {
		record := f.clusters[name].stateConfigMap
		got := lists.Map(record.Tombstones, func(t regions.Tombstone) string { return t.Name })
		assert.Assert(f.t, len(record.Clusters) == 0 || slices.Equal(got, want), "%s has tombstones %v, want %v", name, got, want)
	}
}

func (f *testSimulator) prepareCleanUp(w testTopology, id string, clusters ...string) *preparedRun {
	f.t.Helper()
	_, c := f.prepareApplyWithFlags(w, id, func(in *planner.Input) { in.CleanUp = clusters })
	return c
}

func (f *testSimulator) prepareDropTombstone(w testTopology, id, cluster string) *preparedRun {
	f.t.Helper()
	_, c := f.prepareApplyWithFlags(w, id, func(in *planner.Input) { in.DropTombstones = []string{cluster} })
	return c
}

// cleanUpCase cleans up an expelled region that has returned. file is the topology file at that time.
func cleanUpCase(name string, w, file testTopology) commandCase {
	return commandCase{
		name: name, target: w,
		setup: func(f *testSimulator) {
			f.expelSouth(w)
			f.reconnectSouth()
			f.mutateLocked(func() { // its side has had more runs, and the last one was a restore that did not finish
				south := f.clusters["south"]
				incoming := planner.ReplicaVolumes(south.observedState(), f.now())
				south.stateConfigMap.Epoch += 100
				south.stateConfigMap.Restore = &regions.RestoreRecord{ID: "1", Phase: regions.RestoreStarting, Incoming: incoming}
				south.recordChange()
			})
		},
		newRun: func(f *testSimulator, id string) *preparedRun { return f.prepareCleanUp(file, id, "south") },
		verify: func(f *testSimulator) {
			f.assertTombstones()
			south, removed := f.clusters["south"].observedState(), f.clusters["east"].stateConfigMap.Removed
			assert.Assert(f.t, south.IsEmpty() && south.Stored.Restore == nil && len(south.RetainedPVCs) == 2, "%+v", south)
			assert.Assert(f.t, len(removed) == 1 && len(removed[0].Volumes) == 2, "%+v", removed)
		},
	}
}

func cleanUpCases() []commandCase {
	etcd := withDynamicMembership(withBuiltinTLS(etcdTopology(etcdImageV1)))
	return []commandCase{
		cleanUpCase("listed", etcd, withFourthRegion(etcd, 2)),
		cleanUpCase("unlisted", fiveNodeCockroach(), fiveNodeCockroach()),
	}
}

// An expelled region that returns with its volumes is refused until it is cleaned up, and then joins with empty volumes.
func TestExpelledRegionJoinsAfterCleanUp(t *testing.T) {
	t.Parallel()
	for _, k := range cleanUpCases() {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				all := withFourthRegion(k.target, 2)
				k.setup(f)
				f.assertHint(f.prepareApply(all, "early"), "tombstoned-cluster", "--clean-up south")
				f.assertRefused(f.prepareRestart(all, "", "restart"), "tombstoned-cluster")
				f.assertRefused(f.prepareDropTombstone(all, "drop", "south"), "tombstoned-cluster")
				f.mustRun(k.prepareRun(f, "clean"))
				k.assertFinalState(f)
				f.assertClusterCleanedUp("south", 2)
				again := k.prepareRun(f, "again").plan
				assert.Assert(t, again.Empty() && again.CleansUp)
				f.mustApply(all, "join")
				f.assertMembersConverged(all, 2)
			})
		})
	}
}

func TestCrashDuringCleanUp(t *testing.T) {
	t.Parallel()
	runCrashTests(t, cleanUpCases(), 61, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}

// A tombstone reaches the clusters that join later. It can be dropped once the file omits the cluster, or if the cluster was rebuilt.
func TestTombstoneOfUnreachableCluster(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		three := threeMemberEtcd()
		all := withFourthRegion(three, 2)
		f.expelSouth(three)
		listed := f.prepareApply(all, "listed")
		f.assertRefused(listed, "tombstoned-cluster")
		assert.Assert(t, len(listed.plan.Refusals) == 1 && len(listed.plan.UnreachableClusters()) == 0 && len(listed.plan.Steps) == 0)
		f.assertRefused(f.prepareDropTombstone(all, "drop", "south"), "tombstoned-cluster")
		f.assertRefused(f.prepareCleanUp(three, "clean", "south"), "tombstone-unreachable")
		f.assertRefused(f.prepareCleanUp(three, "typo", "suoth"), "no-tombstone")

		other := all.withEdit(func(t *regions.Topology) {
			t.Spec.Regions[3].Clusters[0].Name, t.Spec.Regions[3].Clusters[0].Context = "far", "far"
		})
		f.mustApply(other, "grow")
		f.assertTombstones("south")
		f.mustRun(f.prepareDropTombstone(other, "dropped", "south"))
		f.assertTombstones()
		assert.Equal(t, len(f.clusters["far"].stateConfigMap.Removed)+len(f.clusters["east"].stateConfigMap.Removed), 0)
	})
}

func TestRebuiltTombstonedClusterJoinsAfterDrop(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		all := withFourthRegion(threeMemberEtcd(), 2)
		f.expelSouth(threeMemberEtcd())
		f.rebuildCluster("south", "rebuilt")
		f.reconnectSouth()
		f.assertHint(f.prepareApply(all, "early"), "tombstoned-cluster", "--drop-tombstone south")
		f.assertRefused(f.prepareCleanUp(all, "clean", "south"), "wrong-cluster")
		f.mustRun(f.prepareDropTombstone(all, "drop", "south"))
		f.mustApply(all, "join")
		f.assertMembersConverged(all, 0)
	})
}

// Two returned clusters outnumber the survivor, but their state decides nothing. While they have a quorum, they are not cleaned up.
func TestReturnedMajorityDecidesNothing(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := threeMemberEtcd()
		f.mustApply(w, "install")
		f.mutateLocked(func() {
			for _, name := range []string{"west", "north"} {
				survivor, returned := &f.clusters["east"].stateConfigMap, &f.clusters[name].stateConfigMap
				survivor.ForgetCluster(name)
				survivor.Tombstones = survivor.Tombstones.With(regions.Tombstone{
					Name: name, Region: "r-" + name, Context: name, UID: "uid-" + name,
					Namespace: f.clusters[name].observedState().Namespace,
				})
				returned.Clusters = maps.Clone(returned.Clusters)
				returned.Clusters["east"] = "previous"
				f.clusters[name].recordChange()
			}
			f.clusters["east"].recordChange()
		})
		in := f.observeInput(w, "stale")
		assert.Equal(t, len(in.WrongClusters()), 0)
		assert.DeepEqual(t, planner.ClustersOfReplicas(planner.SeedReplicas(in)), []string{"east"})
		f.assertHint(f.prepareApply(w, "stale"), "tombstoned-cluster", "quorate recover --keep east`")
		f.assertHint(f.prepareCleanUp(w, "one", "west"), "tombstone-has-quorum", "quorate recover --keep east")
		assert.Equal(t, len(planner.BuildDestroy(f.observeInput(w, "destroy"), false).Clusters), 3)

		f.mutateLocked(func() {
			f.clusters["east"].stateConfigMap.Clusters["far"] = "uid-far"
			f.clusters["east"].recordChange()
		})
		f.assertHint(f.prepareApply(w, "outdated"), "tombstoned-cluster", "quorate recover --keep east,far`")
	})
}

func TestSavedPlanCleansUpCluster(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		k := cleanUpCases()[0]
		k.setup(f)
		f.omitsAllowRemoval = true
		observe := func() planner.Input {
			in, _ := f.prepareApplyWithFlags(withFourthRegion(k.target, 2), "plan",
				func(in *planner.Input) { in.CleanUp = []string{"south"} })
			return in
		}
		in := observe()
		saved := planner.Save(planner.Build(in), in)
		assert.DeepEqual(t, saved.Baseline.OverrideFlags(), []string{"--clean-up south"})
		resume := func(id string) *preparedRun {
			in := observe()
			plan, drift := planner.ReplanSaved(saved, in)
			assert.Assert(t, len(drift) == 0, "%v", drift)
			return f.preparePlan(in, plan, id)
		}
		in.Tombstoned = slices.Clone(in.Tombstoned)
		in.Tombstoned[0].Run = "a later removal"
		_, drift := planner.ReplanSaved(saved, in)
		assert.Equal(t, len(drift), 1)

		f.runAndCrashWhen(resume("first"), func() bool { return len(f.clusters["south"].statefulSets) == 0 })
		f.mustRun(resume("second"))
		k.assertFinalState(f)
	})
}
