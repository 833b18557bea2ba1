// Package replicas defines the conditions on a replica's pod that the planner, the engine and the database client must agree on.
package replicas

import (
	"quorate.dev/quorate/regions"
)

// IsStuck reports whether a pod is down and recreating it may fix that: its container cannot start, or it is not on its StatefulSet's
// current revision. A pod that is only starting is not stuck, because it may be serving by the time it is deleted. Either argument
// may be nil.
func IsStuck(set *regions.StatefulSetState, pod *regions.PodState) bool {
	if set == nil || pod == nil || pod.Up() || pod.Terminating {
		return false
	}
	return pod.Waiting != "" || pod.Revision != set.CurrentRevision
}
