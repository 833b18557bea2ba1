package simulator

import (
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func (w testTopology) withReplicas(east, west, north int) testTopology {
	w.replicas = map[string]int{"east": east, "west": west, "north": north}
	return w
}

// withEdit adds a topology edit after the existing ones.
func (w testTopology) withEdit(edit func(*regions.Topology)) testTopology {
	previous := w.edit
	w.edit = func(t *regions.Topology) {
		if previous != nil {
			previous(t)
		}
		edit(t)
	}
	return w
}

func withDynamicMembership(w testTopology) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.Membership = regions.MembershipDynamic })
}

// withoutUpdateSurvivalGoal sets survive.whileUpdating to none. Three members tolerate no further failure during an update, and an update
// runs before new members join.
func withoutUpdateSurvivalGoal(w testTopology) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.Survive.WhileUpdating = regions.FailureNone })
}

// threeMemberEtcd and fiveMemberEtcd use dynamic membership.
func threeMemberEtcd() testTopology { return withDynamicMembership(etcdTopology(etcdImageV1)) }

func fiveMemberEtcd() testTopology { return threeMemberEtcd().withReplicas(2, 2, 1) }

// fiveNodeCockroach is the smallest CockroachDB that meets the survival goal. sevenNodeCockroach has two spare nodes.
func fiveNodeCockroach() testTopology { return fiveNodeCockroachAt(imageV1) }

func sevenNodeCockroach() testTopology { return fiveNodeCockroach().withReplicas(3, 2, 2) }

func (f *testSimulator) prepareReplace(w testTopology, id regions.ReplicaID, run string) *preparedRun {
	f.t.Helper()
	in, plan := f.Replace(f.observeInput(w, run), id)
	return f.preparePlan(in, plan, run)
}

// wipeVolumes deletes the PVC and pod of each replica, which returns with an empty volume.
func (f *testSimulator) wipeVolumes(ids ...regions.ReplicaID) {
	f.mutateLocked(func() {
		for _, id := range ids {
			f.clusters[id.Cluster].deletePVCManually(id, reclaimPolicyDelete)
			f.deletePodManually(id.Cluster, id.Ordinal)
		}
	})
	time.Sleep(time.Minute)
}

// loseVolume deletes a replica's PV, which leaves its PVC in phase Lost.
func (f *testSimulator) loseVolume(id regions.ReplicaID) { f.LoseVolume(f.t.Context(), id) }

func (f *testSimulator) damageVolume(id regions.ReplicaID, damage func(*fakePV)) {
	f.mutateLocked(func() { f.breakVolume(id, damage) })
	time.Sleep(time.Minute)
}

// runAndCrashWhen crashes the run before the first write at which the condition holds, and waits for its Leases to expire.
func (f *testSimulator) runAndCrashWhen(c *preparedRun, condition func() bool) {
	f.t.Helper()
	c.fault = func(string, int) writeFault {
		if condition() {
			return faultCrashBeforeWrite
		}
		return noFault
	}
	if err := c.executePlan(); !c.crashed {
		f.t.Fatalf("%s was not killed, and ended with %v, refused with %v\n%s", c.id, describeRunError(err), c.plan.Refusals, f.logTail())
	}
	time.Sleep(2 * defaultLeaseTTL)
}

// anyMemberMatches returns a condition that holds if any current or removed member matches. Evaluate it with the mutex held.
func (f *testSimulator) anyMemberMatches(matches func(*databaseMember) bool) func() bool {
	return func() bool { return slices.ContainsFunc(f.database.members, matches) }
}

func isBeingRemoved(e *databaseMember) bool { return e.decommissioning }

func isRemoved(e *databaseMember) bool { return e.removed }

func isLearner(e *databaseMember) bool { return e.learner }

func (f *testSimulator) assertRefused(c *preparedRun, code string) {
	f.t.Helper()
	if !hasRefusal(c.plan, code) {
		f.t.Errorf("%s is refused with %v, want %s", c.id, c.plan.Refusals, code)
	}
}

// assertMembersConverged checks the state after a membership change: the members equal the topology's replicas, no change is pending, and
// the given number of PVCs is retained. A negative number matches any count.
func (f *testSimulator) assertMembersConverged(w testTopology, retained int) {
	f.t.Helper()
	f.assertConverged(w)
	f.mu.Lock()
	defer f.mu.Unlock()
	var members []regions.ReplicaID
	for _, e := range f.database.members.currentMembers() {
		members = append(members, e.replica)
		if e.learner || e.decommissioning || !f.database.isMemberLive(e) {
			f.t.Errorf("unexpected member %+v", e)
		}
	}
	var replicas []regions.ReplicaID
	for _, r := range w.buildTopology(f.t).Replicas() {
		replicas = append(replicas, r.ID)
	}
	slices.SortFunc(members, regions.ReplicaID.Compare)
	slices.SortFunc(replicas, regions.ReplicaID.Compare)
	if !slices.Equal(members, replicas) {
		f.t.Errorf("members %v do not match replicas %v\n%s", members, replicas, f.logTail())
	}
	found := 0
	for _, name := range f.clusterNames() {
		found += f.clusters[name].checkCleanupAndCountRetained(f)
	}
	if retained >= 0 && found != retained {
		f.t.Errorf("%d volumes are retained, want %d\n%s", found, retained, f.logTail())
	}
}

// checkCleanupAndCountRetained checks one cluster for assertMembersConverged, and returns its number of retained PVCs.
func (c *fakeCluster) checkCleanupAndCountRetained(f *testSimulator) (retained int) {
	f.t.Helper()
	state := c.observedState()
	if len(c.stateConfigMap.MembershipChanges) > 0 || state.MemberList.IsOpen() || state.MemberList.IsMissing() {
		f.t.Errorf("%s has membership changes %+v and member list %+v\n%s", c.name, c.stateConfigMap.MembershipChanges, state.MemberList,
			f.logTail())
	}
	if len(state.PVCs) != len(state.Pods)*(1+len(f.topology.Spec.Sidecars)) || len(c.terminatingPVCs) > 0 {
		f.t.Errorf("%s has %d pods and PVCs %+v\n%s", c.name, len(state.Pods), state.PVCs, f.logTail())
	}
	for _, v := range c.pvs {
		keptName := slices.ContainsFunc(c.stateConfigMap.RetainedInPlace, func(disk regions.RetainedVolumeRef) bool {
			return disk.UID == v.claimUID
		})
		if retainedPVC := c.retainedPVCs[v.claimName]; v.originalPolicy != "" && !keptName && (retainedPVC == nil ||
			retainedPVC.uid != v.claimUID) && !c.deniedRetention {
			f.t.Errorf("PV %s was retained, but has no PVC: %+v\n%s", v.name, v, f.logTail())
		}
	}
	for _, seed := range c.stateConfigMap.Database.Slots {
		if f.clusters[seed.Cluster].pods[seed.Pod()] == nil {
			f.t.Errorf("%s records a seed name that points to %q", c.name, seed)
		}
	}
	return len(state.RetainedPVCs)
}

func (f *testSimulator) assertNoRestartsExcept(allowed ...regions.ReplicaID) {
	f.t.Helper()
	if others := slices.DeleteFunc(f.disruptedReplicas(), func(id regions.ReplicaID) bool {
		return slices.Contains(allowed,
			id)
	}); len(others) > 0 {
		f.t.Errorf("restarted: %v", others)
	}
}

// mustReplaceEach replaces the replicas sequentially.
func (f *testSimulator) mustReplaceEach(w testTopology, run string, ids ...regions.ReplicaID) {
	f.t.Helper()
	for _, id := range ids {
		f.mustRun(f.prepareReplace(w, id, run+"-"+id.Pod()))
	}
}

// prepareApplyKeepingPVCNames prepares an apply with --keep-pvc-names.
func (f *testSimulator) prepareApplyKeepingPVCNames(w testTopology, run string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, run)
	in.KeepPVCNames = true
	return f.preparePlan(in, planner.Build(in), run)
}
