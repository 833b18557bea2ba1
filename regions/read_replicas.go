package regions

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
)

// Read replicas are a non-voting pool that the database does not depend on at all (docs/decisions/postgresql.md). Unlike the pools of
// spec.nonVotingPools, they are not members, so no step for a member waits for them or queries them.

// ReadPool returns the name of the read replicas' StatefulSet, even if the topology declares none. It is empty if the profile has no read
// replicas, or if an availability zone's StatefulSet has that name.
func (t *Topology) ReadPool() string {
	const suffix = "read"
	if facts := t.ProfileFacts(); !facts.HasReadReplicas() || t.Spec.Base != "" || t.HasStatefulSetPerZone() &&
		slices.ContainsFunc(t.OrderedClusters(), func(c Cluster) bool { return slices.Contains(c.Zones, suffix) }) {
		return ""
	}
	return t.Metadata.Name + "-" + suffix
}

// IsReadPool reports whether a pool holds read replicas.
func (t *Topology) IsReadPool(pool string) bool {
	return len(pool) > len(t.Metadata.Name) && pool == t.ReadPool() // the first condition avoids the profile lookup
}

// MemberReplicas returns the declared replicas that are not read replicas, in the order of Replicas.
func (t *Topology) MemberReplicas() []Replica {
	return slices.DeleteFunc(t.Replicas(), func(r Replica) bool { return t.IsReadPool(r.ID.Pool) })
}

// ReadReplicaResourcesOf returns the read replicas' requests and limits: those of the cluster, with spec.readReplicaResources.
func (t *Topology) ReadReplicaResourcesOf(c Cluster) Resources {
	all, own := t.ResourcesOf(c), t.Spec.ReadReplicaResources
	return Resources{Requests: mergeOverrides(all.Requests, own.Requests), Limits: mergeOverrides(all.Limits, own.Limits)}
}

// HasOnlyReadReplicas reports whether the cluster has read replicas and no member. It then has no vote in the deployment lock.
func (c Cluster) HasOnlyReadReplicas() bool { return c.ReadReplicas > 0 && c.Replicas == 0 }

// ReadOnlyClusters returns the names of the clusters that have only read replicas.
func (t *Topology) ReadOnlyClusters() []string {
	return lists.Map(lists.Filter(t.OrderedClusters(), Cluster.HasOnlyReadReplicas), func(c Cluster) string { return c.Name })
}

// IsReadReplica reports whether a replica of the cluster is a read replica.
func (s ClusterState) IsReadReplica(id ReplicaID) bool {
	return s.ReadPool != "" && id.Pool == s.ReadPool
}

// MemberPods returns the pods that are not read replicas. The caller must not modify the result.
func (s ClusterState) MemberPods() []PodState {
	if s.ReadPool == "" {
		return s.Pods
	}
	return lists.Filter(s.Pods, func(pod PodState) bool { return !s.IsReadReplica(pod.ID) })
}

// AllPods returns the pods of the members and the read replicas. The caller must not modify the result.
func (s ClusterState) AllPods() []PodState { return s.Pods }

// unusedReadVolumes returns the PVCs that a scale-down of the read replicas has left. A later scale-up may reuse them.
func (s ClusterState) unusedReadVolumes() (out []RetainedVolumeRef) {
	if s.ReadPool == "" {
		return nil
	}
	for _, c := range s.PVCs {
		pool, ordinal, _ := ParsePVCName(c.Name, []string{s.ReadPool})
		if id := (ReplicaID{Cluster: s.Cluster, Pool: pool, Ordinal: ordinal}); s.IsReadReplica(id) {
			if _, isUsed := ReplicaUsingPVC(s, c.Name); !isUsed {
				out = append(out, RetainedVolumeRef{Replica: id, PVC: c.Name, UID: c.UID})
			}
		}
	}
	return out
}

// SupportsNonVotingPools is false if the profile itself makes every replica a voter.
func (t *Topology) SupportsNonVotingPools() bool {
	return !t.ProfileFacts().HasBuiltinManifests() && !t.UsesMemberList()
}

// HasOnlyReadReplicas reports whether the region does not count towards the profile's layout.
func (r Region) HasOnlyReadReplicas() bool {
	return len(r.Clusters) > 0 && !slices.ContainsFunc(r.Clusters, func(c Cluster) bool { return !c.HasOnlyReadReplicas() })
}
