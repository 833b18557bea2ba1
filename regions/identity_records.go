package regions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
)

// ReplicaIDRange is the IDs of one pool: Base for ordinal 0, and so on for Count replicas.
type ReplicaIDRange struct {
	Cluster string `json:"cluster"`
	Pool    string `json:"pool"`
	Base    int    `json:"base"`
	// Count is, in a record, the most replicas that the pool has ever had.
	Count int `json:"count"`
}

// Overlaps reports whether two ranges share an ID.
func (r ReplicaIDRange) Overlaps(other ReplicaIDRange) bool {
	return r.Base < other.Base+other.Count && other.Base < r.Base+r.Count
}

// IsSamePool reports whether two ranges belong to the same pool of the same cluster.
func (r ReplicaIDRange) IsSamePool(other ReplicaIDRange) bool { return r.pool() == other.pool() }

func (r ReplicaIDRange) pool() ReplicaID { return ReplicaID{Cluster: r.Cluster, Pool: r.Pool} }

// String describes the IDs, such as "IDs 10 to 12".
func (r ReplicaIDRange) String() string {
	if r.Count <= 1 {
		return fmt.Sprintf("ID %d", r.Base)
	}
	return fmt.Sprintf("IDs %d to %d", r.Base, r.Base+r.Count-1)
}

// ReplicaIDRanges has one range for each pool. In a state ConfigMap, it includes removed pools and clusters, whose IDs stay reserved.
type ReplicaIDRanges []ReplicaIDRange

// MarshalJSON writes the versioned document.
func (all ReplicaIDRanges) MarshalJSON() ([]byte, error) { return encodeVersionedList("pools", all) }

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (all *ReplicaIDRanges) UnmarshalJSON(data []byte) error {
	return decodeVersionedList("pools", data, all)
}

// With returns the ranges after recording the added ones, sorted by cluster and pool. A pool's count never decreases, unless its base
// changes.
func (all ReplicaIDRanges) With(added ReplicaIDRanges) ReplicaIDRanges {
	byPool := map[ReplicaID]ReplicaIDRange{}
	for _, r := range slices.Concat(all, added) {
		if previous, found := byPool[r.pool()]; found && previous.Base == r.Base {
			r.Count = max(r.Count, previous.Count)
		}
		byPool[r.pool()] = r
	}
	return slices.SortedFunc(maps.Values(byPool), func(a, b ReplicaIDRange) int { return a.pool().Compare(b.pool()) })
}

// ReplicaIDRanges returns the IDs that the topology assigns, for each pool that has replicas.
func (t *Topology) ReplicaIDRanges() ReplicaIDRanges {
	var out ReplicaIDRanges
	for _, c := range WithoutRemovedClusters(t).OrderedClusters() {
		for _, pool := range t.Pools(c) {
			if base, found := c.ReplicaIDBaseOf(pool.Name); found && t.HasIdentity() && pool.Replicas > 0 {
				out = append(out, ReplicaIDRange{Cluster: c.Name, Pool: pool.Name, Base: base, Count: pool.Replicas})
			}
		}
	}
	return out
}

// RecordedReplicaIDs returns the IDs that a majority of the state ConfigMaps record (docs/decisions/lock-and-state.md). New and emptied
// clusters have no vote.
func RecordedReplicaIDs(states []ClusterState) ReplicaIDRanges {
	voters := lists.Filter(states, func(s ClusterState) bool { return len(s.Stored.Clusters) > 0 })
	counts := map[ReplicaIDRange][]int{} // by the range without its count
	for _, s := range voters {
		for _, r := range s.Stored.ReplicaIDs.With(nil) { // one vote for each pool
			key := ReplicaIDRange{Cluster: r.Cluster, Pool: r.Pool, Base: r.Base}
			counts[key] = append(counts[key], r.Count)
		}
	}
	var agreed ReplicaIDRanges
	for r, votes := range counts {
		if 2*len(votes) > len(voters) {
			slices.SortFunc(votes, func(a, b int) int { return cmp.Compare(b, a) })
			r.Count = votes[len(voters)/2] // the highest count that a majority has reached
			agreed = append(agreed, r)
		}
	}
	return agreed.With(nil)
}

// UpdatedReplicaIDs returns what an apply records in a cluster: its previous record, the IDs that a majority of clusters record, and
// those of the topology.
func UpdatedReplicaIDs(t *Topology, previous ReplicaIDRanges, states []ClusterState) ReplicaIDRanges {
	return previous.With(RecordedReplicaIDs(states)).With(t.ReplicaIDRanges())
}
