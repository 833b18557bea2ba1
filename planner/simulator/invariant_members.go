package simulator

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// This file has the invariants of membership changes. Database-specific ones are in the db_ files.

// checkNoMembershipChange checks that no replica is restarted while another is partly added or removed.
func (i *invariantChecker) checkNoMembershipChange(p *fakePod) {
	if other, found := i.sim.database.findPendingMembershipChange(p.id); found {
		i.reportViolation("%s was taken down while the membership change of %s was in progress", p.id, other)
	}
}

// checkPeersResolve checks that a member at host and the other members can resolve each other.
func (i *invariantChecker) checkPeersResolve(id regions.ReplicaID, host string) {
	if other, found := i.sim.network.findUnreachablePeer(id, host); found {
		i.reportViolation("%s at %s and %s cannot reach each other: a DNS name resolves to the wrong pod", id, host, other)
	}
}

// checkReplicaCountChange checks a write of a StatefulSet's replica count, and marks the volumes of removed replicas.
func (r *simulatedRun) checkReplicaCountChange(s *fakeStatefulSet, replicas int) {
	intent, _ := r.lastIntent(s.fakeCluster.name)
	step := r.steps[intent.Step]
	if r.sim.topology.IsReadPool(s.setName) {
		return
	}
	for i := s.spec.replicas; i < replicas; i++ {
		r.checkScaleUpVolume(s.replicaID(i))
	}
	for i := replicas; i < s.spec.replicas; i++ {
		r.expectStop(s.replicaID(i))
	}
	if replicas >= s.spec.replicas || step.Traits().IsPlannedOutage { // an evacuated replica is still a member
		return
	}
	if replicas < s.spec.replicas-1 && step.Payload.Tombstone == nil {
		r.sim.reportViolation("StatefulSet %s/%s was scaled down by several replicas at once", s.fakeCluster.name, s.setName)
	}
	for i := replicas; i < s.spec.replicas; i++ {
		r.checkScaleDown(s.replicaID(i), step)
	}
}

func (r *simulatedRun) checkScaleUpVolume(id regions.ReplicaID) {
	disk := r.sim.dataVolumeOf(id)
	if disk == nil {
		return
	}
	if r.checkRestartAfterStop(id, disk); disk.replicaRemoved {
		r.sim.reportViolation("%s restarted with the volume of a removed member", id)
	}
}

func (r *simulatedRun) checkScaleDown(id regions.ReplicaID, step planner.Step) {
	if step.Payload.Tombstone == nil {
		r.checkDrained(id)
	}
	if step.Traits().PreparesRemoval {
		r.checkStopBeforeRemoval(id)
		return
	}
	r.checkRemovedBeforeScaleDown(id)
	disk := r.sim.dataVolumeOf(id)
	if disk == nil {
		return
	}
	if !disk.deleted && disk.reclaimPolicy != regions.ReclaimRetain && !step.Payload.KeepPVCNames {
		r.sim.reportViolation("%s was scaled down before its PV was retained", id)
	}
	disk.replicaRemoved = true
}

// checkRemovedBeforeScaleDown checks that a replica is terminated only after it, and all members that leave with it, have left the
// database.
func (r *simulatedRun) checkRemovedBeforeScaleDown(id regions.ReplicaID) {
	for _, e := range r.sim.database.members.currentMembers() {
		switch {
		case e.replica == id && e.volume == r.sim.dataVolumeOf(id):
			r.sim.reportViolation("%s was scaled down while it was still member %d", id, e.id)
		case e.decommissioning && r.sim.database.isMemberLive(e):
			r.sim.reportViolation("%s was scaled down while %s was still being decommissioned", id, e.replica)
		}
	}
}

func (r *simulatedRun) checkPVCDeletion(id regions.ReplicaID, disk *fakePV) {
	if !disk.deleted && disk.reclaimPolicy != regions.ReclaimRetain {
		r.sim.reportViolation("the PVC of %s was deleted before its PV was retained", id)
	}
	intent, _ := r.lastIntent(id.Cluster)
	step := r.steps[intent.Step].Payload
	if step.Replaces && !step.DeclaredLost && !disk.deleted && !disk.replicaRemoved &&
		r.sim.topology.Spec.Survive.Model == regions.ModelRanges &&
		!r.sim.hasQuorum() && r.sim.since(r.sim.lastExternalChange) > 2*time.Second {
		r.sim.reportViolation("the intact volume of %s was discarded while the database had no quorum", id)
	}
	if disk.member != nil && !disk.member.removed && !disk.replicaRemoved {
		r.sim.fakeDB.checkVolumeDiscard(disk.member)
	}
}

func (r *simulatedRun) checkBootstrap(c *fakeCluster, list regions.MemberList) {
	if r.isRecovery() && r.sim.declaredDatabase() != nil {
		r.checkSurvivorsBootstrap(list)
	} else if !r.sim.database.isDestroyed() &&
		r.sim.database.members.countCurrent(func(e *databaseMember) bool { return e.replica.Cluster == c.name && e.started }) > 0 {
		r.sim.reportViolation("the member list in %s lets replicas bootstrap a database, although one already exists", c.name)
	}
}

func (r *simulatedRun) checkMemberList(c *fakeCluster, list regions.MemberList) {
	list.ResourceVersion = "written"
	if list.State == "" || list.List == "" && !list.IsStartupState() {
		r.sim.reportViolation("the member list in %s is empty, which bootstraps a new database", c.name)
	}
	initialMembers := r.sim.database.members.currentMembers()
	initialMembers = slices.DeleteFunc(initialMembers, func(e *databaseMember) bool {
		return !e.initial || e.unlisted || e.replica.Cluster != c.name
	})
	switch {
	case list.Bootstraps():
		r.checkBootstrap(c, list)
	case list.IsOpen():
		r.checkSingleJoiner(c, list)
	case c.memberList.Bootstraps() && !r.replacesVolume && slices.ContainsFunc(initialMembers,
		func(e *databaseMember) bool { return e.volume == nil }):
		r.sim.reportViolation("the bootstrap member list in %s was closed before all of its members had started", c.name)
	}
}

// checkSingleJoiner checks that the member lists of all clusters together admit at most one new member.
func (r *simulatedRun) checkSingleJoiner(c *fakeCluster, list regions.MemberList) {
	joiners := func(list regions.MemberList) (n int) {
		if list.IsStartupState() {
			return len(list.AdmittedReplicas())
		}
		for entry := range strings.SplitSeq(list.List, ",") {
			if name, _, _ := strings.Cut(entry, "="); strings.Contains(name, ".") {
				n++
			}
		}
		return n
	}
	all := joiners(list)
	for _, other := range r.sim.clusters {
		if other != c && !other.apiUnreachable && !other.memberList.Bootstraps() {
			all += joiners(other.memberList)
		}
	}
	if all > 1 {
		r.sim.reportViolation("the member list in %s lets %d members join at once", c.name, all)
	}
}
