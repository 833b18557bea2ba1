package regions

import (
	"slices"
	"time"
)

// ClusterRebuild records a user's confirmation that a cluster was rebuilt: it has a new UID, but still belongs to the deployment.
// Clusters that were unreachable at the time still record a previous UID, which this entry supersedes.
type ClusterRebuild struct {
	UID          string    `json:"uid"`    // of the new cluster
	PreviousUIDs []string  `json:"former"` // the previous UIDs, sorted
	By           string    `json:"by"`     // the run that recorded it
	At           time.Time `json:"at"`
}

// ReplacesUID reports whether the rebuild explains why the live UID differs from the recorded one.
func (r ClusterRebuild) ReplacesUID(recorded, live string) bool {
	return r.UID == live && slices.Contains(r.PreviousUIDs, recorded)
}

// LatestClusterRebuild returns the newest rebuild of a cluster that the other clusters recorded, or the zero value. The cluster's own
// entry is ignored: a wrong cluster may once have been mistaken for this one.
func LatestClusterRebuild(cluster string, states []ClusterState) ClusterRebuild {
	var newest ClusterRebuild
	for _, s := range states {
		if rebuild := s.Stored.Rebuilt[cluster]; s.Cluster != cluster && rebuild.At.After(newest.At) {
			newest = rebuild
		}
	}
	return newest
}

// IsEmpty reports whether the cluster has no state ConfigMap, StatefulSet, pod or PVC of the deployment. A state ConfigMap does not count
// if its run crashed before creating anything.
func (s ClusterState) IsEmpty() bool {
	onlyStarted := len(s.Stored.Inventory)+len(s.Stored.Clusters) == 0
	return (!s.Stored.Exists || onlyStarted) && len(s.StatefulSets)+len(s.Pods)+len(s.PVCs) == 0
}

// ReplicasBeingRestored returns how many replicas of a pool are recorded as being restored, capped at the declared count.
func (r StateConfigMap) ReplicasBeingRestored(pool PoolSize) int {
	return min(r.Returning[pool.Name], pool.Replicas)
}
