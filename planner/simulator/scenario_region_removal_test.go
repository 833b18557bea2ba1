package simulator

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// withFourthRegion adds the region r-south with the given number of replicas.
func withFourthRegion(w testTopology, replicas int) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		addFourthRegion(t)
		south := &t.Spec.Regions[3].Clusters[0]
		south.Replicas, south.Zones = replicas, []string{"south-a", "south-b"}
	})
}

// assertClusterRemoved checks that the members match the topology, and that neither the lock quorum nor any state ConfigMap lists the
// cluster.
func (f *testSimulator) assertClusterRemoved(w testTopology, cluster string) {
	f.t.Helper()
	f.assertMembersConverged(w, -1)
	f.assertNoRestartsExcept()
	f.mu.Lock()
	defer f.mu.Unlock()
	if e := f.actualLockQuorum(); slices.Contains(slices.Concat(e.Voters, e.PreviousVoters), cluster) {
		f.t.Errorf("%s still has a vote: %+v", cluster, e)
	}
	for _, name := range f.clusterNames() {
		r := f.clusters[name].stateConfigMap
		if _, evacuated := r.Evacuations[cluster]; evacuated || r.Clusters[cluster] != "" {
			f.t.Errorf("%s still records %s: %+v\n%s", name, cluster, r, f.logTail())
		}
	}
}

// assertClusterCleanedUp checks that only the namespace and the given number of retained PVCs remain in a cluster.
func (f *testSimulator) assertClusterCleanedUp(cluster string, retained int) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.clusters[cluster]
	state := c.observedState()
	if !state.IsEmpty() || c.stateConfigMap.Exists || c.lease != (fakeLease{}) || c.term.Epoch > 0 ||
		c.memberList != (regions.MemberList{}) ||
		c.certificates != nil || len(c.dnsServer.tokens) > 0 || len(state.RetainedPVCs) != retained {
		f.t.Errorf("%s still has %+v\n%s", cluster, state, f.logTail())
	}
	for ref := range c.objects {
		if !ref.IsBuiltinKind("Namespace") {
			f.t.Errorf("%s still has %s", cluster, ref)
		}
	}
	f.assertNoDNSRecords(cluster)
}

// prepareApplyExcludingRegion prepares an apply with --exclude-region.
func (f *testSimulator) prepareApplyExcludingRegion(w testTopology, region, id string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	if slices.ContainsFunc(in.Topology.Spec.Regions, func(r regions.Region) bool { return r.Name == region }) {
		in.ExcludedRegions = []string{region} // the CLI drops the flag once the region is no longer recorded
		in = f.Observe(in)                    // the database's dry run depends on the flag
	}
	return f.withHistory(in, planner.Build(in), id)
}

// regionRemovalCase is an apply that removes the fourth region.
func regionRemovalCase(name string, w testTopology, replicas int) commandCase {
	return commandCase{
		name: name, target: w, setup: func(f *testSimulator) { f.mustApply(withFourthRegion(w, replicas), "install") },
		verify: func(f *testSimulator) {
			f.assertClusterRemoved(w, "south")
			f.assertClusterCleanedUp("south", replicas)
			f.assertTombstones()
		},
	}
}

// lostRegionRemovalCase removes a region that is permanently lost.
func lostRegionRemovalCase(name string, w testTopology, replicas int) commandCase {
	k := regionRemovalCase(name, w, replicas).withExtraSetup(func(f *testSimulator) {
		f.setRegionLost("south",
			true)
		time.Sleep(10 * time.Minute)
	})
	k.newRun = func(f *testSimulator, id string) *preparedRun { return f.prepareApplyExcludingRegion(w, "r-south", id) }
	k.verify = func(f *testSimulator) { f.assertClusterRemoved(w, "south"); f.assertTombstones("south") }
	return k
}

func evacuatedRegionRemovalCase(name string, w testTopology, replicas int) commandCase {
	return regionRemovalCase(name, w, replicas).withExtraSetup(func(f *testSimulator) {
		f.mustRun(f.prepareEvacuate(withFourthRegion(w, replicas), "r-south", "away"))
		time.Sleep(10 * time.Minute)
		f.mutateLocked(func() { f.disruptionOrder = nil })
	})
}

func rebuiltRegionRemovalCase(name string, w testTopology, replicas int) commandCase {
	k := regionRemovalCase(name, w, replicas).withExtraSetup(func(f *testSimulator) {
		f.rebuildCluster("south",
			"uid-south")
		time.Sleep(10 * time.Minute)
	})
	k.verify = func(f *testSimulator) { f.assertClusterRemoved(w, "south"); f.assertClusterCleanedUp("south", 0) }
	return k
}

func commonRegionRemovalCases() []commandCase {
	return []commandCase{
		regionRemovalCase("region-leaves", withDynamicMembership(withBuiltinTLS(etcdTopology(etcdImageV1))), 2),
		lostRegionRemovalCase("lost-region-leaves", fiveNodeCockroach(), 2),
	}
}

func rareRegionRemovalCases() []commandCase {
	rollback := regionRemovalCase("rollback-of-a-region", threeMemberEtcd(), 2)
	rollback.setup = func(f *testSimulator) {
		f.mustApply(threeMemberEtcd(), "install")
		f.mustApply(withFourthRegion(threeMemberEtcd(), 2), "more")
	}
	rollback.newRun = func(f *testSimulator, id string) *preparedRun {
		return f.prepareRollback(withFourthRegion(threeMemberEtcd(), 2), "", id)
	}
	fewer := regionRemovalCase("region-and-replicas-leave", threeMemberEtcd(), 2)
	fewer.setup = func(f *testSimulator) { f.mustApply(withFourthRegion(fiveMemberEtcd(), 2), "install") }
	return []commandCase{
		rollback, fewer,
		regionRemovalCase("nodes-leave", cockroachWithInClusterDNS(imageV1), 2),
		regionRemovalCase("zones-leave", withStatefulSetPerZone(fiveNodeCockroach(), fiveNodeCockroach().replicas), 2),
		regionRemovalCase("cluster-without-replicas-leaves", withoutHealthChecks(fiveNodeCockroach()), 0),
		lostRegionRemovalCase("lost-members-leave", threeMemberEtcd(), 2),
		evacuatedRegionRemovalCase("evacuated-members-leave", threeMemberEtcd(), 2),
		evacuatedRegionRemovalCase("evacuated-nodes-leave", fiveNodeCockroach(), 2),
		rebuiltRegionRemovalCase("emptied-members-leave", threeMemberEtcd(), 2),
		rebuiltRegionRemovalCase("emptied-nodes-leave", fiveNodeCockroach(), 2),
	}
}

// Whatever state a region is in, its removal restarts no replica.
func TestRemoveRegion(t *testing.T) {
	t.Parallel()
	for _, k := range sampling.Subset(t, 4, slices.Concat(commonRegionRemovalCases(), rareRegionRemovalCases())) {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				k.setup(f)
				f.mustRun(k.prepareRun(f, "leave"))
				k.assertFinalState(f)
			})
		})
	}
}

// After a crash before or after any write, a re-run finishes the removal.
func TestCrashDuringRegionRemoval(t *testing.T) {
	t.Parallel()
	kinds := commonRegionRemovalCases()
	if isExhaustiveMode() {
		kinds = append(kinds, rareRegionRemovalCases()...)
	}
	runCrashTests(t, kinds, 61, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite}, func(f *testSimulator,
		k commandCase,
	) *preparedRun {
		return k.prepareRun(f, "killed")
	},
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}

// Neither adding nor removing the region restarts a replica.
func TestReaddedRegionGetsNewVolumes(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		three := withDynamicMembership(withBuiltinTLS(etcdTopology(etcdImageV1)))
		f.mustApply(three, "install")
		for i, run := range []string{"first", "second"} {
			more := f.prepareApply(withFourthRegion(three, 2), run+"-more")
			assert.Equal(t, more.plan.Summary.Added, 2)
			assert.Assert(t, !slices.ContainsFunc(more.plan.Steps, func(s planner.Step) bool { return s.Payload.Missing }))
			f.mustRun(more)
			f.mustRun(f.prepareApply(three, run+"-fewer"))
			f.assertClusterRemoved(three, "south")
			f.assertClusterCleanedUp("south", 2*(i+1))
		}
	})
}

// A plan removes the region first, and then applies the other changes to the remaining regions.
func TestRegionRemovalPrecedesUpdate(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(withFourthRegion(cockroachWithInClusterDNS(imageV1), 2), "install")
		f.mustRun(f.prepareApply(cockroachWithInClusterDNS(imageV2), "both"))
		assert.DeepEqual(t, f.disruptedReplicas(), expectedUpdateOrder(cockroachWithInClusterDNS(imageV2)))
		f.assertMembersConverged(cockroachWithInClusterDNS(imageV2), 0)
		f.assertClusterCleanedUp("south", 2)
	})
}

// A removal can be cancelled until the cluster's members have been removed.
func TestCancelRegionRemoval(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		all := withFourthRegion(fiveNodeCockroach(), 2)
		f.mustApply(all, "install")
		f.runAndCrashWhen(f.prepareApply(fiveNodeCockroach(), "fewer"), f.anyMemberMatches(isBeingRemoved))
		f.assertRefused(f.prepareRestart(fiveNodeCockroach(), "", "restart"), "dropped-cluster")
		f.assertRefused(f.prepareEvacuate(fiveNodeCockroach(), "r-east", "evacuate"), "dropped-cluster")
		f.mustRun(f.prepareApply(all, "back"))
		f.assertMembersConverged(all, 0)
		assert.DeepEqual(t, f.actualLockQuorum().Voters, []string{"east", "north", "south", "west"})
	})
}

// PVCs that keep their names stay recorded in the cluster, so that it cannot be added again with them.
func TestRegionRemovalKeepingPVCNames(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		all := withFourthRegion(threeMemberEtcd(), 2)
		f.mustApply(all, "install")
		f.mutateLocked(func() { f.clusters["south"].pvAccessDenied = true })
		f.assertRefused(f.prepareApply(threeMemberEtcd(), "denied"), "volumes-denied")
		f.mustRun(f.prepareApplyKeepingPVCNames(threeMemberEtcd(), "leave"))
		f.assertClusterRemoved(threeMemberEtcd(), "south")
		f.assertRefused(f.prepareApply(all, "back"), "claim-left")
	})
}

// An unreachable cluster is not removed until the user excludes it. Neither is a cluster whose UID differs from the recorded one.
func TestUnreachableRegionRemovalIsRefused(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(withFourthRegion(threeMemberEtcd(), 2), "install")
		f.mutateLocked(func() { f.setUnreachable("south", true) })
		unreachable := f.prepareApply(threeMemberEtcd(), "silent")
		f.assertRefused(unreachable, "silent-cluster")
		assert.Assert(t, !unreachable.plan.Goal.Now.Survives[regions.FailureRegion], "the region's members should count as down")
		f.mutateLocked(func() { f.setUnreachable("south", false); f.setUnreachable("east", true) })
		f.assertRefused(f.prepareApply(threeMemberEtcd(), "another"), "silent-cluster")
		f.mutateLocked(func() {
			f.setUnreachable("east", false)
			f.clusters["south"].uid = "other"
			f.clusters["south"].recordChange()
		})
		f.assertRefused(f.prepareApply(threeMemberEtcd(), "other"), "silent-cluster")
	})
}

// A saved plan removes only the clusters that it lists, even after a crash.
func TestSavedPlanRemovesRegion(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		three := threeMemberEtcd()
		f.mustApply(three, "install")
		in := f.observeInput(three, "early")
		early := planner.Save(planner.Build(in), in)
		f.mustApply(withFourthRegion(three, 2), "more")
		in = f.observeInput(three, "review")
		_, drift := planner.ReplanSaved(early, in)
		assert.Assert(t, slices.ContainsFunc(drift, func(m planner.Drift) bool { return m.Code == "cluster" && m.Cluster == "south" }))
		saved := planner.Save(planner.Build(in), in)
		resume := func(id string) *preparedRun {
			in := f.observeInput(three, id)
			assert.Assert(t, len(saved.OfflineDrift(planner.WithoutRemovedClusters(in))) == 0)
			plan, drift := planner.ReplanSaved(saved, in)
			assert.Assert(t, len(drift) == 0, "%v", drift)
			return f.preparePlan(in, plan, id)
		}
		south := f.clusters["south"]
		f.runAndCrashWhen(resume("first"), func() bool { return len(south.statefulSets) == 0 })
		f.runAndCrashWhen(resume("second"), func() bool { return !south.stateConfigMap.Exists })
		f.mustRun(resume("third"))
		f.assertClusterRemoved(three, "south")
		f.assertClusterCleanedUp("south", 2)
	})
}
