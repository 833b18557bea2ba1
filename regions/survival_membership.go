package regions

import (
	"maps"
	"slices"
)

// Membership is the observed members of a deployment, and which of them are down. Plans, the status and the guard all compute the current
// fault tolerance from it.
type Membership struct {
	Layout Layout
	Down   map[ReplicaID]bool // includes the replicas of non-voting pools, which are not in Layout, but no read replica
}

// SurplusReplicaPolicy controls how to count replicas that no StatefulSet includes any more, but whose pod or PVC still exists.
type SurplusReplicaPolicy int

const (
	// SurplusCountsAsMember counts them as members that are up while their pods are: their volumes still hold votes, and a plan restores
	// them.
	SurplusCountsAsMember SurplusReplicaPolicy = iota
	// SurplusCountsAsGone relies on none of them, because the controller may delete their pods at any time. A database that places its own
	// voters has moved them elsewhere, which the health check before a disruption verifies. With a member list their votes remain, so
	// they count as down.
	SurplusCountsAsGone
)

// ObservedMembership returns the members of LiveLayout, given the states of the reachable clusters. A member is down unless its pod was
// observed to be up, even if the reason is a missing StatefulSet or an unreachable or emptied cluster.
func ObservedMembership(t *Topology, states []ClusterState, surplus SurplusReplicaPolicy) Membership {
	up, desired := map[ReplicaID]bool{}, map[ReplicaID]bool{}
	for _, s := range states {
		for _, pod := range s.Pods {
			up[pod.ID] = pod.IsUp()
			desired[pod.ID] = pod.Orphaned != nil // no controller will delete an orphaned pod
		}
		for _, set := range s.StatefulSets {
			for ordinal := range set.Replicas {
				desired[ReplicaID{Cluster: s.Cluster, Pool: set.Name, Ordinal: ordinal}] = true
			}
		}
	}
	membership := Membership{Layout: layoutOfAllReplicas(t, states), Down: map[ReplicaID]bool{}}
	if surplus == SurplusCountsAsGone {
		if !t.UsesMemberList() {
			membership.Layout.Members = slices.DeleteFunc(membership.Layout.Members, func(m Member) bool { return !desired[m.ID] })
		}
		maps.DeleteFunc(up, func(id ReplicaID, _ bool) bool { return !desired[id] })
	}
	for _, m := range membership.Layout.Members {
		if !up[m.ID] && !t.IsReadPool(m.ID.Pool) {
			membership.Down[m.ID] = true
		}
	}
	membership.Layout = t.withoutNonVoters(membership.Layout)
	return membership
}

// DepartingReplicas maps each replica that a run removes to whether it has already left the database.
type DepartingReplicas map[ReplicaID]bool

// WithPendingChanges adjusts the membership for display during membership changes; no step may decide by it. Non-voting and removed
// members are omitted. In model ranges, a decommissioning member votes while it runs, even though it is not ready. known supplements
// states from a watch, which have no state ConfigMap.
func (m Membership) WithPendingChanges(states []ClusterState, known DepartingReplicas) Membership {
	out := Membership{Layout: m.Layout, Down: maps.Clone(m.Down)}
	for _, state := range states {
		changes := PendingMembershipChanges(state)
		for id := range known {
			if id.Cluster == state.Cluster && state.Stored.MembershipChangeOf(id) == nil {
				changes = append(changes, MembershipChange{Replica: id, Kind: MemberLeaving})
			}
		}
		for _, change := range changes {
			id := change.Replica
			if pod := FindPod(state, id); known[id] || change.isNonVoting(state, m.Layout.Model) {
				out.Layout.Members = slices.DeleteFunc(slices.Clone(out.Layout.Members), func(m Member) bool { return m.ID == id })
				delete(out.Down, id)
			} else if change.Kind == MemberLeaving && m.Layout.Model == ModelRanges && pod != nil && pod.Running() {
				delete(out.Down, id)
			}
		}
	}
	return out
}

// isNonVoting reports whether the replica is known to have no vote.
func (m MembershipChange) isNonVoting(state ClusterState, model Model) bool {
	switch {
	case m.Kind == MemberBeingReplaced && (model != ModelQuorumGroup || state.Members == nil):
		return false // it counts as down until it returns, unless the database has dropped its vote
	case state.Members == nil:
		return len(m.Disks) > 0 // volumes are released only after the member has left
	}
	return !slices.ContainsFunc(slices.Concat(state.Members.ForReplica(m.Replica), state.Members.WithIDs(m.Members)),
		func(member DatabaseMember) bool { return !member.Learner })
}

// FaultTolerance returns the fault tolerance if the given replicas were down too.
func (m Membership) FaultTolerance(alsoDown ...ReplicaID) FaultTolerance {
	down := maps.Clone(m.Down)
	for _, id := range alsoDown {
		down[id] = true
	}
	return m.Layout.FaultTolerance(down)
}
