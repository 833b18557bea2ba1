package regions

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
)

// Tombstone is a cluster that was removed from the deployment without being cleaned up. It may still have replicas, volumes and the CA
// key. It has no vote.
type Tombstone struct {
	Name      string    `json:"name"`
	Region    string    `json:"region"`
	Context   string    `json:"context"`
	Namespace string    `json:"namespace"`
	UID       string    `json:"uid"`
	Run       string    `json:"run"` // the run that removed the cluster
	At        time.Time `json:"at"`
}

// Tombstones are the tombstones that one state ConfigMap lists.
type Tombstones []Tombstone

// MarshalJSON writes the versioned document.
func (t Tombstones) MarshalJSON() ([]byte, error) { return encodeVersionedList("tombstones", t) }

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (t *Tombstones) UnmarshalJSON(data []byte) error {
	return decodeVersionedList("tombstones", data, t)
}

// IsSameCluster reports whether both are the same namespace of the same Kubernetes cluster, reached the same way.
func (t Tombstone) IsSameCluster(other Tombstone) bool {
	t.Run, t.At = other.Run, other.At
	return t == other
}

// Matches reports whether the tombstone names an observed cluster, either by name or by UID and namespace.
func (t Tombstone) Matches(s ClusterState) bool {
	return t.Name == s.Cluster || t.UID != "" && t.UID == s.UID && t.Namespace == s.Namespace
}

// AsRemovedCluster returns the cluster's configuration, completed from the topologies in its own state ConfigMap.
func (t Tombstone) AsRemovedCluster(own StateConfigMap, parse ParseFunc) RemovedCluster {
	c := own.Topologies.lastKnownCluster(t.Name, map[string]*Topology{}, parse).Cluster
	c.Name, c.Context, c.Namespace, c.IsBeingRemoved = t.Name, t.Context, t.Namespace, true
	return RemovedCluster{Cluster: c, Region: t.Region, UID: t.UID}
}

// Find returns the first tombstone that matches an observed cluster.
func (t Tombstones) Find(s ClusterState) (Tombstone, bool) {
	if at := slices.IndexFunc(t, func(one Tombstone) bool { return one.Matches(s) }); at >= 0 {
		return t[at], true
	}
	return Tombstone{}, false
}

// Has reports whether a cluster name has a tombstone.
func (t Tombstones) Has(cluster string) bool {
	_, found := t.Find(ClusterState{Cluster: cluster})
	return found
}

// With returns the list with these tombstones, in place of earlier ones with their names, sorted by name.
func (t Tombstones) With(added ...Tombstone) Tombstones {
	for _, one := range added {
		t = append(t.Without(one.Name), one)
		slices.SortFunc(t, func(a, b Tombstone) int { return strings.Compare(a.Name, b.Name) })
	}
	return t
}

// Without returns the list without a cluster's tombstone.
func (t Tombstones) Without(cluster string) Tombstones {
	return lists.Filter(t, func(one Tombstone) bool { return one.Name != cluster })
}

// RecordedTombstones returns the tombstones that a majority of the state ConfigMaps list, sorted by name
// (docs/decisions/membership-and-recovery.md). Tombstoned, fenced and empty clusters have no vote, so the clusters that were lost cannot
// outvote the survivors when they return.
//
// If two groups of clusters have removed each other, neither decides, and the result has the tombstones of both.
func RecordedTombstones(states []ClusterState) Tombstones {
	voters := lists.Filter(states, func(s ClusterState) bool {
		return len(s.Stored.Clusters) > 0 && (s.Stored.Restore == nil || s.Stored.Restore.Phase != RestoreFenced)
	})
	agreed := countTombstoneVotes(voters)
	remaining := agreed.RemainingClusters(voters)
	if len(remaining) == 0 || len(remaining) == len(voters) {
		return agreed
	}
	// The tombstoned clusters have voted on each other's outdated entries, so count again without them.
	return countTombstoneVotes(remaining)
}

// countTombstoneVotes counts each tombstone among the clusters that its supporters have not removed.
func countTombstoneVotes(voters []ClusterState) Tombstones {
	var agreed Tombstones
	for _, candidate := range lists.FlatMap(voters, func(s ClusterState) []Tombstone { return s.Stored.Tombstones }) {
		if agreed.Has(candidate.Name) || !areDNSLabels(candidate.Name, candidate.Region, candidate.Namespace) {
			continue
		}
		supports := func(s ClusterState) bool { return slices.ContainsFunc(s.Stored.Tombstones, candidate.IsSameCluster) }
		removed := lists.FlatMap(lists.Filter(voters, supports), func(s ClusterState) []Tombstone { return s.Stored.Tombstones })
		if eligible := Tombstones(removed).RemainingClusters(voters); 2*len(lists.Filter(eligible, supports)) > len(eligible) {
			agreed = agreed.With(candidate)
		}
	}
	return agreed
}

// RemainingClusters returns the states that no tombstone matches.
func (t Tombstones) RemainingClusters(states []ClusterState) []ClusterState {
	return lists.Filter(states, func(s ClusterState) bool { _, found := t.Find(s); return !found })
}
