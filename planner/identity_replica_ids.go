package planner

import (
	"fmt"
	"slices"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// minPodIndexLabelVersion is the first Kubernetes version that labels a StatefulSet's pods with their ordinals by default (KEP-4017).
const minPodIndexLabelVersion = "v1.28"

// checkReplicaIdentity refuses to change a replica's ID, or to give it to another replica.
func checkReplicaIdentity(ps *planState, b *planBuilder) {
	if !ps.Topology.HasIdentity() {
		return
	}
	agreed, assigned := regions.RecordedReplicaIDs(ps.clusterStates), ps.Topology.ReplicaIDRanges()
	for _, s := range ps.clusters {
		refuseServerWithoutPodIndex(b, s)
		// Without a majority, a cluster's record counts only for its own replicas.
		isLocal := func(r regions.ReplicaIDRange) bool { return r.Cluster == s.name }
		recorded := regions.ReplicaIDRanges(lists.Filter(s.state.Stored.ReplicaIDs, isLocal)).With(agreed)
		for _, ids := range lists.Filter(assigned, isLocal) {
			refuseReplicaIDConflict(ps, b, ids, recorded)
		}
	}
}

func refuseReplicaIDConflict(ps *planState, b *planBuilder, ids regions.ReplicaIDRange, recorded regions.ReplicaIDRanges) {
	changed := slices.IndexFunc(recorded, func(r regions.ReplicaIDRange) bool { return r.IsSamePool(ids) && r.Base != ids.Base })
	reused := slices.IndexFunc(recorded, func(r regions.ReplicaIDRange) bool { return !r.IsSamePool(ids) && r.Overlaps(ids) })
	subject := fmt.Sprintf("StatefulSet %s/%s would have replica %s", ids.Cluster, ids.Pool, ids)
	refusal := Refusal{Cluster: ids.Cluster}
	switch {
	case changed >= 0:
		refusal.Code = "replica-id-changed"
		refusal.Message = fmt.Sprintf("%s, but it was deployed with %s. A replica's ID must never change", subject, recorded[changed])
		refusal.Hint = fmt.Sprintf("set %s back to %d", describeReplicaIDBase(ps.Topology, ids), recorded[changed].Base)
	case reused >= 0:
		owner := recorded[reused]
		refusal.Code = "replica-id-reused"
		refusal.Message = fmt.Sprintf("%s, but StatefulSet %s was deployed with %s. An ID stays reserved after its replica is removed, "+
			"because the database may still remember it", subject, texts.SafeValue(owner.Cluster+"/"+owner.Pool), owner)
		refusal.Hint = fmt.Sprintf("set %s to an unused base%s", describeReplicaIDBase(ps.Topology, ids),
			suggestReplicaIDBase(ps.Topology, ids, recorded))
		if slices.ContainsFunc(recorded, ids.IsSamePool) {
			refusal.Hint = fmt.Sprintf("keep at most %s in this StatefulSet, and add the others to another pool or cluster",
				formatReplicaCount(max(owner.Base-ids.Base, 0)))
		}
	default:
		return
	}
	if !ps.stage.IsInstalled() {
		refusal.Hint += ". To discard the unfinished installation and its IDs, run `quorate destroy --delete-data " +
			b.plan.Deployment + "`"
	}
	b.addRefusal(refusal)
}

func describeReplicaIDBase(t *regions.Topology, ids regions.ReplicaIDRange) string {
	if c, _ := t.ClusterByName(ids.Cluster); len(c.Pools) > 0 {
		return "replicaIDBases." + ids.Pool + " of cluster " + ids.Cluster
	}
	return "replicaIDBase of cluster " + ids.Cluster
}

// suggestReplicaIDBase returns a clause with a base above all used ones, or "" if the profile's range has none.
func suggestReplicaIDBase(t *regions.Topology, ids regions.ReplicaIDRange, recorded regions.ReplicaIDRanges) string {
	highest := 0
	for _, r := range recorded {
		highest = max(highest, r.Base+r.Count-1)
	}
	for _, c := range t.OrderedClusters() {
		for _, pool := range t.Pools(c) {
			id, _ := t.NumericID(regions.ReplicaID{Cluster: c.Name, Pool: pool.Name, Ordinal: max(pool.Replicas-1, 0)})
			highest = max(highest, id)
		}
	}
	base := (highest/regions.ReplicaIDBlockSize + 1) * regions.ReplicaIDBlockSize
	if base+ids.Count-1 > t.ProfileFacts().Identity.AllowedIDs().Max {
		return ""
	}
	return fmt.Sprintf(", such as %d", base)
}

func refuseServerWithoutPodIndex(b *planBuilder, s *targetCluster) {
	version := s.state.ServerVersion
	if !semver.IsValid(version) || semver.Compare(semver.MajorMinor(version), minPodIndexLabelVersion) >= 0 {
		return
	}
	b.addRefusal(Refusal{
		Code: "server-too-old", Cluster: s.name,
		Message: fmt.Sprintf("%s runs Kubernetes %s, but `identity: enabled` needs %s or newer (KEP-4017). Older versions do not label "+
			"pods with their ordinals, so no replica would start", s.name, version, minPodIndexLabelVersion),
		Hint: "upgrade the cluster",
	})
}

// hasOutdatedReplicaIDs reports whether an apply would change the replica IDs in the cluster's state ConfigMap.
func (ps *planState) hasOutdatedReplicaIDs(s *targetCluster) bool {
	recorded := s.state.Stored.ReplicaIDs
	return !slices.Equal(recorded, regions.UpdatedReplicaIDs(ps.Topology, recorded, ps.clusterStates))
}
