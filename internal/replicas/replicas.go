// Package replicas defines the pod conditions shared by the planner, the engine and the database client. Start with [IsStuck].
package replicas

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// StartupGrace is how long a running pod that is not ready counts as starting.
const StartupGrace = time.Minute

// IsStuck reports whether a pod is down and recreating it may fix that: its container cannot start, or it is not on its StatefulSet's
// current revision. A pod that is only starting is not stuck, because it may be serving by the time it is deleted. Either argument
// may be nil.
func IsStuck(set *regions.StatefulSetState, pod *regions.PodState) bool {
	if set == nil || pod == nil || pod.IsUp() || pod.Terminating {
		return false
	}
	return pod.Waiting != "" || pod.Revision != set.CurrentRevision
}

// IsCrashing reports whether a pod's database container cannot start or keeps exiting, even if it is running at this moment. A crashing
// sidecar does not count, because the member may still vote. pod may be nil.
func IsCrashing(pod *regions.PodState, now time.Time) bool {
	return pod != nil && !pod.Terminating &&
		(pod.Waiting != "" && pod.Container != regions.ContainerRunning || now.Before(pod.CrashExpectedBy))
}

// FirstUp returns the first of the candidates whose pod is up.
func FirstUp(state regions.ClusterState, candidates []regions.ReplicaID) (regions.ReplicaID, bool) {
	for _, id := range candidates {
		if pod := regions.FindPod(state, id); pod != nil && pod.IsUp() {
			return id, true
		}
	}
	return regions.ReplicaID{}, false
}

// WithPods returns the members that have a pod, in the order in which the pods are listed, without the excluded ones.
func WithPods(state regions.ClusterState, excluded ...regions.ReplicaID) []regions.ReplicaID {
	ids := make([]regions.ReplicaID, 0, len(state.Pods))
	for _, pod := range state.MemberPods() {
		if !slices.Contains(excluded, pod.ID) {
			ids = append(ids, pod.ID)
		}
	}
	return ids
}
