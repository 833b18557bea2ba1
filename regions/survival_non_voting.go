package regions

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
)

// IsVotingPool reports whether the replicas of a pool vote, which they do unless spec.nonVotingPools lists it, or they are read replicas.
func (t *Topology) IsVotingPool(pool string) bool {
	return !slices.Contains(t.Spec.NonVotingPools, pool) && !t.IsReadPool(pool)
}

// VotingReplicas returns the declared replicas of the voting pools, in the order of Replicas.
func (t *Topology) VotingReplicas() []Replica {
	return slices.DeleteFunc(t.Replicas(), func(r Replica) bool { return !t.IsVotingPool(r.ID.Pool) })
}

// VotingPools returns the pools whose replicas vote.
func (t *Topology) VotingPools(c Cluster) []PoolSize {
	return lists.Filter(t.Pools(c), func(p PoolSize) bool { return t.IsVotingPool(p.Name) })
}

func (t *Topology) withoutNonVoters(l Layout) Layout {
	l.Members = slices.DeleteFunc(l.Members, func(m Member) bool { return !t.IsVotingPool(m.ID.Pool) })
	return l
}

// NonVotingPools is the value of spec.nonVotingPools that was last applied to a cluster, sorted.
type NonVotingPools []string

// NonVotingPoolsOf returns the value that an apply of the topology records.
func NonVotingPoolsOf(t *Topology) NonVotingPools {
	return slices.Sorted(slices.Values(t.Spec.NonVotingPools))
}

// MarshalJSON writes the versioned document.
func (p NonVotingPools) MarshalJSON() ([]byte, error) { return encodeVersionedList("pools", p) }

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (p *NonVotingPools) UnmarshalJSON(data []byte) error {
	return decodeVersionedList("pools", data, p)
}

// PoolsWithChangedVoting returns the pools that run in a cluster and that the topology declares voting although they were applied as
// non-voting, or the reverse. Either mistake would let a run take down a replica that the quorum needs.
func PoolsWithChangedVoting(t *Topology, state ClusterState) []string {
	if len(state.Stored.Inventory) == 0 {
		return nil // no topology has been applied to the cluster
	}
	var out []string
	c, _ := t.ClusterByName(state.Cluster)
	for _, r := range t.createdReplicas(state.Region, c, state, t.PoolNames()) {
		if pool := r.ID.Pool; !t.IsReadPool(pool) && t.IsVotingPool(pool) == slices.Contains(state.Stored.NonVoting, pool) {
			out = append(out, pool)
		}
	}
	return slices.Compact(out)
}
