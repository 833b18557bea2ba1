package regions

import "time"

// FindRollbackOf returns the rollback that reverted the StatefulSets with this digest, or nil if there is none or they were re-applied
// since.
func FindRollbackOf(states []ClusterState, stsDigest string, now time.Time) *KnownRun {
	return quorumOfAllHistories(states).FindRollbackOf(states, stsDigest, now)
}
