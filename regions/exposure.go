package regions

import (
	"maps"
	"slices"
)

// Membership is the observed members of a deployment, and which of them are down. Plans, the status and the guard all compute the current
// fault tolerance from it.
type Membership struct {
	Layout Layout
	Down   map[ReplicaID]bool
}

// Unasked controls how to count replicas that no StatefulSet includes any more, but whose pod or PVC still exists.
type Unasked int

const (
	// UnaskedStay counts them as members that are up while their pods are: their volumes still hold votes, and a plan restores them.
	UnaskedStay Unasked = iota
	// UnaskedLeave relies on none of them, because the controller may delete their pods at any time. A database that places its own
	// voters has moved them elsewhere, which the health check before a disruption verifies. With a member list their votes remain, so
	// they count as down.
	UnaskedLeave
)

// MembersNow returns the members of LiveLayout, given the states of the reachable clusters. A member is down unless its pod was observed
// to be up, even if the reason is a missing StatefulSet or an unreachable or emptied cluster.
func MembersNow(t *Topology, states []ClusterState, unasked Unasked) Membership {
	serves, asked := map[ReplicaID]bool{}, map[ReplicaID]bool{}
	for _, s := range states {
		for _, pod := range s.Pods {
			serves[pod.ID] = pod.Up()
			asked[pod.ID] = pod.Loose != nil // no controller will delete an orphaned pod
		}
		for _, set := range s.StatefulSets {
			for ordinal := range set.Replicas {
				asked[ReplicaID{Cluster: s.Cluster, Pool: set.Name, Ordinal: ordinal}] = true
			}
		}
	}
	now := Membership{Layout: LiveLayout(t, states), Down: map[ReplicaID]bool{}}
	if unasked == UnaskedLeave {
		if !t.ListsMembers() {
			now.Layout.Members = slices.DeleteFunc(now.Layout.Members, func(m Member) bool { return !asked[m.ID] })
		}
		maps.DeleteFunc(serves, func(id ReplicaID, _ bool) bool { return !asked[id] })
	}
	for _, m := range now.Layout.Members {
		if !serves[m.ID] {
			now.Down[m.ID] = true
		}
	}
	return now
}

// Departures maps each replica that a run removes to whether it has already left the database.
type Departures map[ReplicaID]bool

// Moved adjusts the membership for display during membership changes; no step may decide by it. Non-voting and removed members are
// omitted. In model ranges, a decommissioning member votes while it runs, even though it is not ready. known supplements states from a
// watch, which have no state ConfigMap.
func (m Membership) Moved(states []ClusterState, known Departures) Membership {
	out := Membership{Layout: m.Layout, Down: maps.Clone(m.Down)}
	for _, state := range states {
		moves := Moving(state)
		for id := range known {
			if id.Cluster == state.Cluster && state.Record.MoveOf(id) == nil {
				moves = append(moves, Move{Replica: id, Kind: MoveLeaves})
			}
		}
		for _, move := range moves {
			id := move.Replica
			if pod := FindPod(state, id); known[id] || move.outside(state, m.Layout.Model) {
				out.Layout.Members = slices.DeleteFunc(slices.Clone(out.Layout.Members), func(m Member) bool { return m.ID == id })
				delete(out.Down, id)
			} else if move.Kind == MoveLeaves && m.Layout.Model == ModelRanges && pod != nil && pod.Running() {
				delete(out.Down, id)
			}
		}
	}
	return out
}

// outside reports whether the replica is known to have no vote.
func (m Move) outside(state ClusterState, model Model) bool {
	switch {
	case m.Kind == MoveReplaced && (model != ModelQuorumGroup || state.Members == nil):
		return false // it counts as down until it returns, unless the database has dropped its vote
	case state.Members == nil:
		return len(m.Disks) > 0 // volumes are released only after the member has left
	}
	return !slices.ContainsFunc(slices.Concat(state.Members.Of(m.Replica), state.Members.Among(m.Members)),
		func(member DatabaseMember) bool { return !member.Learner })
}

// Exposure returns the fault tolerance if the given replicas were down too.
func (m Membership) Exposure(also ...ReplicaID) Exposure {
	down := maps.Clone(m.Down)
	for _, id := range also {
		down[id] = true
	}
	return m.Layout.Exposure(down)
}
