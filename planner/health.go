package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Blocker explains why a replica does not meet a condition yet, or returns "" if it does. The rules are stricter than those of kstatus:
// the controller must have observed the latest spec, PVCs must be bound, and a ready pod must also be available (minReadySeconds).
func Blocker(state regions.ClusterState, id regions.ReplicaID, want Condition) string {
	return blocker(state, id, want, regions.InLine)
}

// BlockerVerbatim is like ReadinessBlocker, but leaves the cluster's messages unchanged, for machine-readable output.
func BlockerVerbatim(state regions.ClusterState, id regions.ReplicaID, want Condition) string {
	return blocker(state, id, want, func(words string) string { return words })
}

// blocker passes text from the cluster through format.
func blocker(state regions.ClusterState, id regions.ReplicaID, want Condition, told func(words string) string) string {
	set := FindSet(state, id.Pool)
	if set == nil {
		return fmt.Sprintf("%s: StatefulSet %s %s", id, id.Pool, absence(state, id))
	}
	if set.ObservedGeneration < set.Generation || set.ObservedGeneration == 0 {
		return fmt.Sprintf("%s: the StatefulSet controller has not processed generation %d yet", id, set.Generation)
	}
	pod := FindPod(state, id)
	if pod == nil {
		return fmt.Sprintf("%s: pod does not exist yet%s%s", id, turn(state, *set, id), failure(*set, told))
	}
	if reason := podBlocker(*pod, want, told); reason != "" {
		return fmt.Sprintf("%s: %s", id, reason)
	}
	if claim := unboundClaim(state, id); claim != "" {
		return fmt.Sprintf("%s: PVC %s is not bound", id, claim)
	}
	if want == ConditionReady && set.MinReadySeconds > 0 && set.AvailableReplicas < countUp(state, id.Pool) {
		return fmt.Sprintf("%s: pod is ready, but not yet available (minReadySeconds: %d)", id, set.MinReadySeconds)
	}
	return ""
}

func absence(state regions.ClusterState, id regions.ReplicaID) string {
	switch pod := FindPod(state, id); {
	case slices.Contains(state.Ending, id.Pool):
		return "is being deleted"
	case pod != nil && pod.Loose != nil && pod.Loose.Owner == "":
		return "is missing, and the pod is orphaned: run `quorate apply` to recreate the StatefulSet without restarting its pods"
	}
	return "does not exist"
}

// turn names the replica that a missing pod waits for under podManagementPolicy OrderedReady, or returns "".
func turn(state regions.ClusterState, set regions.StatefulSetState, id regions.ReplicaID) string {
	if set.Parallel {
		return ""
	}
	for ordinal := range id.Ordinal {
		before := regions.ReplicaID{Cluster: id.Cluster, Pool: id.Pool, Ordinal: ordinal}
		if pod := FindPod(state, before); pod == nil || !pod.Up() {
			return fmt.Sprintf("; it is created when %s is ready (podManagementPolicy OrderedReady)", before.Pod())
		}
	}
	return ""
}

func failure(set regions.StatefulSetState, told func(string) string) string {
	if set.CreateFailure == "" {
		return ""
	}
	return ": " + told(set.CreateFailure)
}

func podBlocker(pod regions.PodState, want Condition, told func(string) string) string {
	switch {
	case pod.Terminating:
		return "the old pod is terminating"
	case pod.Loose != nil && pod.Loose.Owner != "":
		return "pod is owned by " + told(pod.Loose.Owner)
	case pod.Loose != nil && len(pod.Loose.Lacks) > 0:
		return "pod is missing label " + strings.Join(pod.Loose.Lacks, ", ") + ", which its StatefulSet and Service select on"
	case pod.Waiting != "":
		return waitsFor(pod, told)
	case pod.Phase != "Running":
		return "pod is " + told(pod.Phase)
	case len(pod.IPs) == 0:
		return "pod has no IP address yet"
	case want == ConditionReady && !pod.Ready:
		return "pod is running but not ready"
	}
	return ""
}

// WaitsFor returns the reason and message that Kubernetes reports for a waiting pod.
func WaitsFor(pod regions.PodState) string { return waitsFor(pod, regions.InLine) }

func waitsFor(pod regions.PodState, told func(string) string) string {
	if pod.WaitingMessage == "" {
		return told(pod.Waiting)
	}
	return told(pod.Waiting) + ": " + told(pod.WaitingMessage)
}

func unboundClaim(state regions.ClusterState, id regions.ReplicaID) string {
	for _, c := range state.Claims {
		if regions.ClaimOf(state, c, id) && c.Phase != "Bound" {
			return c.Name
		}
	}
	return ""
}

func countUp(state regions.ClusterState, pool string) int {
	n := 0
	for _, p := range state.Pods {
		if p.ID.Pool == pool && p.Up() {
			n++
		}
	}
	return n
}

// FindSet returns the pool's StatefulSet, or nil if there is none.
func FindSet(state regions.ClusterState, pool string) *regions.StatefulSetState {
	for i := range state.StatefulSets {
		if state.StatefulSets[i].Name == pool {
			return &state.StatefulSets[i]
		}
	}
	return nil
}

// FindPod returns the replica's pod, or nil if there is none.
func FindPod(state regions.ClusterState, id regions.ReplicaID) *regions.PodState {
	return regions.FindPod(state, id)
}

// Expected returns the replicas that a cluster should have now: the live spec.replicas of every StatefulSet, plus orphaned pods.
func Expected(state regions.ClusterState) []regions.ReplicaID {
	n := 0
	for _, set := range state.StatefulSets {
		n += set.Replicas
	}
	out := make([]regions.ReplicaID, 0, n)
	for _, set := range state.StatefulSets {
		for i := range set.Replicas {
			out = append(out, regions.ReplicaID{Cluster: state.Cluster, Pool: set.Name, Ordinal: i})
		}
	}
	for _, pod := range state.Pods {
		if pod.Loose != nil && !pod.Terminating && FindSet(state, pod.ID.Pool) == nil {
			out = append(out, pod.ID)
		}
	}
	return out
}

// Down returns the expected replicas that are not ready, for any reason.
func Down(states []regions.ClusterState) map[regions.ReplicaID]bool {
	down := map[regions.ReplicaID]bool{}
	for _, state := range states {
		for _, id := range Expected(state) {
			if pod := FindPod(state, id); pod == nil || !pod.Up() {
				down[id] = true
			}
		}
	}
	return down
}
