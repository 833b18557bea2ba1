package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// membershipChanges has the ordinals of a pool whose membership an apply changes, or cannot repair.
type membershipChanges struct {
	// removals are removed permanently, highest first.
	removals []int
	// draining and stopped are the removals that an earlier run may have started to drain, or whose pods it has stopped.
	draining, stopped []int
	// cancellations have an unfinished removal or replacement that is cancelled.
	cancellations []int
	// stale have a recorded change that matches nothing in the database or the cluster. They are cancelled too, which clears it.
	stale []int
	// joins have an unfinished join: the database expects them, or their pods run without being members.
	joins []int
	// needsReplace has the members that only `quorate replace` can recover, each with the reason.
	needsReplace map[int]string
}

func (ps *planState) canRemoveMembers() bool {
	return ps.Profile.Members.CanRemove() && !ps.Topology.HasStaticMembership()
}

// withMembershipChanges determines the membership changes, and drops the removed replicas from their pools, so that other operations see
// the pools at their final size. During a multi-region expansion they stay, because they are updated too.
func (ps *planState) withMembershipChanges() *planState {
	ps.expandingRegions = ps.isExpandingRegions()
	interrupted := ps.interruptedRemovals()
	for _, p := range ps.allPools() {
		p.findForceRemovedMembers(ps, interrupted[p.cluster.name])
		if !ps.stage.IsInstalled() || p.cluster.isUnavailable() {
			continue
		}
		p.findStaleMembershipChanges(ps)
		if ps.canRemoveMembers() && !p.wasScaledUpManually() {
			p.findRemovals(ps)
			p.findPreparedRemovals(ps)
		}
		p.findCancellations(ps)
		p.findNonMembers(ps)
		p.findLostVolumes(ps)
	}
	return ps
}

// wasScaledUpManually reports whether the StatefulSet was scaled beyond the topology outside quorate, perhaps in an emergency.
func (p *pool) wasScaledUpManually() bool {
	state := p.cluster.state
	return p.want < p.members && p.liveReplicas() == p.members && p.wasScaledManually() &&
		!slices.ContainsFunc(regions.PendingMembershipChanges(state),
			func(m regions.MembershipChange) bool { return !isActiveMember(state.Members, m.Replica) })
}

// pendingMembershipChange returns a replica's unfinished membership change, or nil.
func (p *pool) pendingMembershipChange(ordinal int) *regions.MembershipChange {
	if m := p.cluster.state.Stored.MembershipChangeOf(p.replicaID(ordinal)); m != nil && !m.Ended && !slices.Contains(p.stale, ordinal) {
		return m
	}
	return nil
}

func (p *pool) pendingMembershipChanges() []regions.MembershipChange {
	return slices.DeleteFunc(regions.PendingMembershipChanges(p.cluster.state), func(m regions.MembershipChange) bool {
		return m.Replica.Pool != p.name || !m.Replica.HasPlausibleOrdinal()
	})
}

// findStaleMembershipChanges finds recorded changes that no step could finish, and that would block other commands permanently.
func (p *pool) findStaleMembershipChanges(ps *planState) {
	for _, m := range p.pendingMembershipChanges() {
		if p.isStaleChange(ps, m) {
			p.stale = append(p.stale, m.Replica.Ordinal)
		}
	}
}

func (p *pool) isStaleChange(ps *planState, m regions.MembershipChange) bool {
	members := ps.databaseMembers()
	ordinal, listed := m.Replica.Ordinal, members.ForReplica(m.Replica)
	unaddressed := slices.ContainsFunc(members.WithIDs(m.Members), func(m regions.DatabaseMember) bool { return m.Address == "" })
	switch {
	case m.Kind == regions.MemberJoining && !ps.Topology.HasDynamicMembership(): // no joins are recorded for this database
		return true
	case members == nil || unaddressed:
		return false
	case len(listed) == 0 && ordinal >= p.members && p.findPod(ordinal) == nil: // the replica does not exist
		skipsOrdinals := ordinal > p.members && p.pendingMembershipChange(ordinal-1) == nil
		return skipsOrdinals || m.Kind == regions.MemberLeaving && len(m.Disks) == 0
	}
	// Neither a volume nor a previous member is left to remove.
	return m.Kind == regions.MemberBeingReplaced && len(m.Disks) == 0 && len(listed) == 1 && p.isReady(ordinal) &&
		isActiveMember(members, m.Replica)
}

// findRemovals removes the highest ordinals from the pool. A member that has already left the database cannot return, whatever the
// topology says: it and all higher ordinals are removed before new replicas take their place.
func (p *pool) findRemovals(ps *planState) {
	all, remaining := p.members, p.want
	for _, m := range p.pendingMembershipChanges() {
		ordinal := m.Replica.Ordinal
		if slices.Contains(p.stale, ordinal) {
			continue
		}
		if m.Kind == regions.MemberLeaving && ps.isMemberRemoved(m) {
			remaining = min(remaining, ordinal)
		}
		all = max(all, ordinal+1)
	}
	for ordinal := all - 1; ordinal >= remaining; ordinal-- {
		p.removals = append(p.removals, ordinal)
	}
	if len(p.removals) > 0 {
		if p.staysReleased = false; !ps.expandingRegions {
			p.truncateTo(remaining)
		}
	}
}

// truncateTo makes the pool look as if it never had more than n replicas.
func (p *pool) truncateTo(n int) {
	p.members, p.created = min(p.members, n), min(p.created, n)
	if p.live != nil {
		live := *p.live
		live.Replicas, live.Partition = min(live.Replicas, n), min(live.Partition, n)
		p.live = &live
	}
}

// isMemberRemoved reports whether the member of a change has left the database. The change comes from a single cluster, so it may name more
// members, but never hides one that the database lists for the replica. Without a member list, only a deleted PVC proves the removal.
func (ps *planState) isMemberRemoved(m regions.MembershipChange) bool {
	members, state := ps.databaseMembers(), ps.findCluster(m.Replica.Cluster).state
	hasOldVolume := slices.ContainsFunc(m.Disks, func(volume regions.RetainedVolumeRef) bool {
		c := volume.FindPVC(state)
		return c != nil && !c.Terminating
	})
	if members == nil {
		hasVolume := slices.ContainsFunc(replicaPVCs(state, m.Replica), func(c regions.PVCState) bool { return !c.Terminating })
		return len(m.Disks) > 0 && !hasVolume
	}
	isSuccessor := m.Kind == regions.MemberBeingReplaced && !hasOldVolume // a replaced replica joins as a new member, on a new volume
	return len(members.WithIDs(m.Members)) == 0 && (isSuccessor || len(members.ForReplica(m.Replica)) == 0)
}

// isActiveMember reports whether the database lists the replica as a live voter that is not leaving.
func isActiveMember(members regions.DatabaseMembers, id regions.ReplicaID) bool {
	return slices.ContainsFunc(members.ForReplica(id), func(m regions.DatabaseMember) bool { return m.Live && !m.Removing && !m.Learner })
}

// findCancellations finds the changes that can be cancelled: the replica is in the topology, and still has its member and its volume.
func (p *pool) findCancellations(ps *planState) {
	for _, m := range p.pendingMembershipChanges() {
		ordinal := m.Replica.Ordinal
		switch {
		case slices.Contains(p.removals, ordinal):
		case m.Kind == regions.MemberLeaving, slices.Contains(p.stale, ordinal):
			p.cancellations = append(p.cancellations, ordinal)
		case m.Kind == regions.MemberJoining:
		case p.isReplacementUnstarted(ps, m):
			p.cancellations = append(p.cancellations, ordinal)
		default:
			p.markNeedsReplace(ordinal, "`quorate replace "+m.Replica.String()+"` has not finished")
		}
	}
}

// isReplacementUnstarted reports whether a replica marked for replacement is still ready with its old member and volumes.
func (p *pool) isReplacementUnstarted(ps *planState, m regions.MembershipChange) bool {
	isDeleted := func(volume regions.RetainedVolumeRef) bool {
		c := volume.FindPVC(p.cluster.state)
		return c == nil || c.Terminating
	}
	return p.isReady(m.Replica.Ordinal) && len(m.Disks) > 0 && !slices.ContainsFunc(m.Disks, isDeleted) &&
		(ps.Profile.Members.List == nil || p.isRead || ps.databaseMembers() != nil && !ps.isMemberRemoved(m))
}

// countAwaitingReplacement counts the replicas above spec.replicas that the plan does not start.
func (p *pool) countAwaitingReplacement() int {
	n := 0
	for ordinal := range p.needsReplace {
		if ordinal >= p.liveReplicas() {
			n++
		}
	}
	return n
}

func (p *pool) markNeedsReplace(ordinal int, why string) {
	if p.needsReplace == nil {
		p.needsReplace = map[int]string{}
	}
	p.needsReplace[ordinal] = why
}

// findNonMembers finds the replicas that would not join just by being started, if the database has dynamic membership.
func (p *pool) findNonMembers(ps *planState) {
	if !ps.Topology.HasDynamicMembership() {
		return
	}
	members := ps.databaseMembers()
	// A replica that is not listed may be a member whose name the database has forgotten.
	isComplete := members != nil && (!ps.Topology.HasStartupState() || len(replicas.Unidentified(members)) == 0)
	for ordinal := range p.want {
		listed, change := members.ForReplica(p.replicaID(ordinal)), p.pendingMembershipChange(ordinal)
		switch {
		case p.needsReplace[ordinal] != "" || slices.Contains(p.removals, ordinal):
		case isJoining(change, listed), isComplete && len(listed) == 0 && ordinal < p.members:
			p.markJoining(ordinal)
		case ordinal >= p.created && ordinal < p.members && !p.isUnstartedInitialMember(ordinal, listed):
			p.markNeedsReplace(ordinal, "it is a database member, but its volume is lost")
		}
	}
	if _, missing := p.needsReplace[p.members-1]; missing {
		p.truncateTo(p.created) // no step starts it
	}
}

// isJoining reports whether a replica's recorded change or its members show an unfinished join.
func isJoining(change *regions.MembershipChange, listed regions.DatabaseMembers) bool {
	return change != nil && change.Kind == regions.MemberJoining || len(listed) > 0 && listed[0].Learner
}

// markJoining counts a joining replica as part of the pool from now on.
func (p *pool) markJoining(ordinal int) {
	p.joins, p.members = append(p.joins, ordinal), max(p.members, ordinal+1)
	if p.live != nil && p.live.Replicas == ordinal {
		live := *p.live
		live.Replicas, live.Partition = ordinal+1, max(live.Partition, ordinal+1)
		p.live = &live
	}
}

// isUnstartedInitialMember reports whether the replica is in the bootstrap member list and has never run. A database with a startup
// state may list its initial members before they have run.
func (p *pool) isUnstartedInitialMember(ordinal int, listed regions.DatabaseMembers) bool {
	list := p.cluster.state.MemberList
	return slices.Contains(list.BootstrapMembers(), p.replicaID(ordinal)) &&
		(len(listed) == 0 || !listed[0].Started || list.IsStartupState())
}

func (ps *planState) selectReplicas(ordinals func(*pool) []int) []replica {
	var out []replica
	for _, p := range ps.allPools() {
		for _, ordinal := range ordinals(p) {
			out = append(out, replica{p, ordinal})
		}
	}
	return out
}

func (ps *planState) replicasToRemove() []replica {
	if ps.scaleDownDone {
		return nil
	}
	return ps.selectReplicas(func(p *pool) []int { return p.removals })
}

func (ps *planState) replicasWithCancelledChange() []replica {
	return ps.selectReplicas(func(p *pool) []int { return p.cancellations })
}

func (ps *planState) joiningReplicas() []replica {
	return ps.selectReplicas(func(p *pool) []int { return p.joins })
}

func replicaIDs(all []replica) []regions.ReplicaID {
	return lists.Map(all, replica.id)
}

// applyMembershipChange updates the simulated membership, and returns the fault tolerance afterwards.
func (b *planBuilder) applyMembershipChange(ps *planState, added, removed []regions.ReplicaID) *regions.FaultTolerance {
	layout := &b.members.Layout
	layout.Members = slices.DeleteFunc(slices.Clone(layout.Members), func(m regions.Member) bool { return slices.Contains(removed, m.ID) })
	for _, id := range added {
		if ps.Topology.IsVotingPool(id.Pool) && !slices.ContainsFunc(layout.Members, func(m regions.Member) bool { return m.ID == id }) {
			layout.Members = append(layout.Members, ps.declaredMember(id))
		}
	}
	if layout.Model == regions.ModelQuorumGroup { // the voter count that the database reported no longer applies
		layout.Replication, b.plan.Goal.Replication = nil, nil
	}
	b.markRecovered(slices.Concat(added, removed)...)
	tolerance := b.members.FaultTolerance()
	return &tolerance
}

// declaredMember returns the declared placement of a replica that does not run yet.
func (ps *planState) declaredMember(id regions.ReplicaID) regions.Member {
	members := regions.DeclaredLayout(ps.Topology).Members
	if i := slices.IndexFunc(members, func(m regions.Member) bool { return m.ID == id }); i >= 0 {
		return members[i]
	}
	return regions.Member{ID: id, Region: ps.Topology.RegionOf(id.Cluster)}
}

// countMembersInRegion counts at this point of the plan.
func (b *planBuilder) countMembersInRegion(region string) int {
	n := 0
	for _, m := range b.members.Layout.Members {
		if m.Region == region {
			n++
		}
	}
	return n
}
