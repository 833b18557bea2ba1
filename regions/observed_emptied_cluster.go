package regions

import (
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions/lifecycle"
)

// DatabaseHasData reports whether the database is known to have data: it is recorded as initialised or installed, or a replica is up. If
// the database uses a member list, a member can be ready before bootstrap, so a majority of the declared replicas must be up.
func DatabaseHasData(t *Topology, states []ClusterState) bool {
	return LifecycleEvidence(t, states).Stage().IsInstalled()
}

// LifecycleEvidence returns what the clusters' objects show about the installation. The planner adds what it knows about the rest.
func LifecycleEvidence(t *Topology, states []ClusterState) (e lifecycle.Evidence) {
	for _, s := range states {
		if s.Stored.Database.ClusterID != "" || s.Stored.Database.Installed != "" {
			return lifecycle.Evidence{IsRecorded: true}
		}
		e.Ready += len(lists.Filter(s.MemberPods(), PodState.IsUp))
	}
	if t.UsesMemberList() {
		e.ReadyBeforeBootstrap = len(t.MemberReplicas()) / 2
	}
	return e
}

// HasStaticMembership reports whether the members are exactly the declared replicas, because each starts with a fixed list of all. A
// replica that was never created then counts as a member that is down.
func (t *Topology) HasStaticMembership() bool { return t.UsesMemberList() && !t.HasDynamicMembership() }

// IsClusterEmptied reports whether a cluster has lost all objects of the deployment: the database has data, and another cluster's state
// ConfigMap lists this cluster, but it has no state ConfigMap, StatefulSet, pod or PVC. Its declared replicas count as members that are
// down.
//
// A run writes a new cluster's own state ConfigMap first. If a new cluster still looks emptied, treating it so is safe.
func IsClusterEmptied(t *Topology, cluster string, states []ClusterState) bool {
	recorded, empty := false, false
	for _, s := range states {
		if s.Cluster == cluster {
			empty = s.IsEmpty()
			continue
		}
		recorded = recorded || s.Stored.Clusters[cluster] != ""
	}
	return recorded && empty && DatabaseHasData(t, states)
}
