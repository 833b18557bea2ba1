package simulator

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// This file has the invariants of a database that is simulated from its profile's capabilities.

// checkNameUnused checks that an empty volume does not start under the name of a removed member.
func (d *fakeDeclared) checkNameUnused(e *databaseMember) {
	if d.profile.Members.HasGenerations() && slices.ContainsFunc(d.members, func(old *databaseMember) bool {
		return old.replica == e.replica && old.generation == e.generation
	}) {
		d.sim.reportViolation("%s started with an empty volume under generation %q, which a removed member had", e.replica, e.generation)
	}
}

// checkEmptyVoter checks a member that returns with an empty volume.
func (d *fakeDeclared) checkEmptyVoter(e *databaseMember, generation string) {
	switch cfg := d.profile.Members; {
	case !cfg.KeepsMemberOnReplace():
		d.sim.reportViolation("%s votes under its previous member ID with an empty volume", e.replica)
	case cfg.HasGenerations() && generation != e.generation:
		d.sim.reportViolation("%s returned under generation %q instead of %q, as a second member", e.replica, generation, e.generation)
	case !d.haveOthersAllData(e):
		d.sim.reportViolation("%s started with an empty volume while no quorum of the other volumes was intact", e.replica)
	}
}

// haveOthersAllData reports whether the other voters with intact, caught-up volumes are a majority.
func (d *fakeDeclared) haveOthersAllData(except *databaseMember) bool {
	return d.members.countCurrent(func(e *databaseMember) bool {
		return e != except && d.isVoting(e) && e.volume.isIntact() && e.volume == d.sim.dataVolumeOf(e.replica) && d.isInSync(e)
	}) > d.voterCount()/2
}

func (d *fakeDeclared) checkVolumeDiscard(e *databaseMember) {
	switch {
	case !d.isMember(e) || !d.sim.topology.HasDynamicMembership():
	case !d.profile.Members.ReplacesVolumeOfVoter() || e.volume.stoppedForRemoval:
		d.sim.reportViolation("the volume of %s was discarded while the replica was still member %d", e.replica, e.id)
	case slices.Equal(d.haveAllCommits, databaseMembers{e}):
		d.sim.reportViolation("the volume of %s was discarded although no other replica had every commit", e.replica)
	case !d.haveOthersAllData(e):
		d.sim.reportViolation("the volume of %s was discarded while no quorum of the other volumes was intact", e.replica)
	}
}

func (d *fakeDeclared) checkNoOtherJoiner(e *databaseMember) {
	if d.members.countCurrent(func(other *databaseMember) bool { return other != e && other.learner }) > 0 {
		d.sim.reportViolation("%s was added while another member was still joining", e.replica)
	}
}

// checkRemoval exempts the members of an unreachable cluster, which a run can neither stop nor query.
func (d *fakeDeclared) checkRemoval(e *databaseMember) {
	p := d.runningPodOf(e)
	switch {
	case p == nil || d.sim.clusters[e.replica.Cluster].apiUnreachable:
	case d.profile.Members.StopsBeforeRemoval():
		d.sim.reportViolation("%s was removed while its pod was still running", e.replica)
	default:
		d.checkNotLeader(e.replica, d.sim.now())
	}
}

func (d *fakeDeclared) checkDisruption(p *fakePod) { d.checkNotLeader(p.id, p.lastWritten) }

// checkNotLeader exempts a run if the replica reported just before the decision that it was not the leader.
func (d *fakeDeclared) checkNotLeader(id regions.ReplicaID, decided time.Time) {
	if d.leader != id || !d.profile.Hooks.LeadershipTransfer.CanTransfer() || len(d.liveVoters()) < 2 {
		return
	}
	if reported, queried := d.leaderReports[id]; !queried || reported.isLeader || reported.at.Before(decided.Add(-2*time.Second)) {
		d.sim.reportViolation("%s was taken down while it was the leader", id)
	}
}

// checkStopBeforeRemoval checks the scale-down of a replica that is still a member, and marks its volume.
func (r *simulatedRun) checkStopBeforeRemoval(id regions.ReplicaID) {
	d, disk := r.sim.declaredDatabase(), r.sim.dataVolumeOf(id)
	if change := r.sim.clusters[id.Cluster].stateConfigMap.MembershipChangeOf(id); change == nil || change.Kind != regions.MemberLeaving {
		r.sim.reportViolation("%s was stopped before its removal was recorded, so a re-run would start it again", id)
	}
	if disk == nil {
		return
	}
	disk.stoppedForRemoval = true
	voters := d.liveVoters()
	if !slices.Contains(voters, disk.member) {
		return
	}
	r.checkDisruptionDecision(id.Cluster, "stop "+id.String(), []regions.ReplicaID{id})
	d.checkNotLeader(id, r.sim.now())
	if len(voters)-1 <= d.voterCount()/2 && r.sim.since(r.sim.lastExternalChange) > 2*time.Second {
		r.sim.reportViolation("%s was stopped, and the remaining %d voters do not form a quorum", id, len(voters)-1)
	}
}

// checkDrained checks that a scale-down stops no replica that still holds data.
func (r *simulatedRun) checkDrained(id regions.ReplicaID) {
	if disk := r.sim.dataVolumeOf(id); disk != nil && disk.member != nil && disk.member.dataUnits > 0 {
		r.sim.reportViolation("%s was stopped before it was drained", id)
	}
}

// checkRestartAfterStop checks that a replica that was stopped for its removal starts again only to cancel that removal.
func (r *simulatedRun) checkRestartAfterStop(id regions.ReplicaID, disk *fakePV) {
	if !disk.stoppedForRemoval {
		return
	}
	declared := slices.ContainsFunc(r.sim.topology.Replicas(), func(other regions.Replica) bool { return other.ID == id })
	if disk.stoppedForRemoval = false; !declared || disk.member != nil && disk.member.removed {
		r.sim.reportViolation("%s was started again after it was stopped for its removal", id)
	}
}
