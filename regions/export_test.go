package regions

import "time"

// FindRollbackOf returns the rollback that reverted the StatefulSets with this digest, or nil if there is none or they were re-applied
// since.
func FindRollbackOf(states []ClusterState, stsDigest string, now time.Time) *KnownRun {
	return quorumOfAllHistories(states).FindRollbackOf(states, stsDigest, now)
}

// These are the functions of package load, which imports this one. TestMain sets them.
var (
	Parse         func(data []byte, file string) (*Topology, Problems)
	ParseRecorded ParseFunc
	RecordedText  func(data []byte) (string, error)
	ValidatePatch func(p Patch, text string) (problem, hint string)
)
