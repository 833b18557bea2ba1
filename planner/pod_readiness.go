package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// ReadinessBlocker explains why a replica does not meet a condition yet, or returns "" if it does. The rules are stricter than those of
// kstatus: the controller must have observed the latest spec, PVCs must be bound, and a ready pod must also be available
// (minReadySeconds).
func ReadinessBlocker(state regions.ClusterState, id regions.ReplicaID, want Condition) string {
	return describeReadinessBlocker(state, id, want, texts.SafeValue)
}

// ReadinessBlockerVerbatim is like ReadinessBlocker, but leaves the cluster's messages unchanged, for machine-readable output.
func ReadinessBlockerVerbatim(state regions.ClusterState, id regions.ReplicaID, want Condition) string {
	return describeReadinessBlocker(state, id, want, func(text string) string { return text })
}

// describeReadinessBlocker passes text from the cluster through format.
func describeReadinessBlocker(state regions.ClusterState, id regions.ReplicaID, want Condition, format func(text string) string) string {
	sts := FindStatefulSet(state, id.Pool)
	if sts == nil {
		return fmt.Sprintf("%s: StatefulSet %s %s", id, id.Pool, describeAbsentStatefulSet(state, id))
	}
	if sts.ObservedGeneration < sts.Generation || sts.ObservedGeneration == 0 {
		return fmt.Sprintf("%s: the StatefulSet controller has not processed generation %d yet", id, sts.Generation)
	}
	if node := regions.FindLostNode(state, id); node != nil {
		return id.String() + ": " + node.String()
	}
	r := replicas.Of(state, id)
	if r.Process == replicas.Absent {
		return fmt.Sprintf("%s: pod does not exist yet%s%s", id, describeOrderedReadyWait(state, *sts, id), describeCreateFailure(*sts,
			format))
	}
	if reason := r.DescribeBlocker(want == ConditionReady, format); reason != "" {
		return fmt.Sprintf("%s: %s%s", id, reason, describePendingEvents(state, r, format))
	}
	if pvc := findUnboundPVC(state, id); pvc != "" {
		return fmt.Sprintf("%s: PVC %s is not bound", id, pvc)
	}
	if want == ConditionReady && sts.MinReadySeconds > 0 && sts.AvailableReplicas < countReadyPods(state, id.Pool) {
		return fmt.Sprintf("%s: pod is ready, but not yet available (minReadySeconds: %d)", id, sts.MinReadySeconds)
	}
	return ""
}

func describeAbsentStatefulSet(state regions.ClusterState, id regions.ReplicaID) string {
	switch pod := FindPod(state, id); {
	case slices.Contains(state.Terminating, id.Pool):
		return "is being deleted"
	case pod != nil && pod.Orphaned != nil && pod.Orphaned.Owner == "":
		return "is missing, and the pod is orphaned: run `quorate apply` to recreate the StatefulSet without restarting its pods"
	}
	return "does not exist"
}

// describeOrderedReadyWait names the replica that a missing pod waits for under podManagementPolicy OrderedReady, or returns "".
func describeOrderedReadyWait(state regions.ClusterState, sts regions.StatefulSetState, id regions.ReplicaID) string {
	if sts.Parallel {
		return ""
	}
	for ordinal := range id.Ordinal {
		before := regions.ReplicaID{Cluster: id.Cluster, Pool: id.Pool, Ordinal: ordinal}
		if !replicas.Of(state, before).IsUp() {
			return fmt.Sprintf("; it is created when %s is ready (podManagementPolicy OrderedReady)", before.Pod())
		}
	}
	return ""
}

func describeCreateFailure(sts regions.StatefulSetState, format func(string) string) string {
	if sts.CreateFailure == "" {
		return ""
	}
	return ": " + format(sts.CreateFailure)
}

// describePendingEvents returns the Events of a pod and its PVCs as a suffix, or "".
func describePendingEvents(state regions.ClusterState, r replicas.Replica, format func(string) string) string {
	text := ""
	if event := r.PendingEvent(); event != "" {
		text = "; " + format(event)
	}
	for _, c := range state.PVCs {
		if c.Event != "" && regions.IsPVCOfReplica(state, c, r.ID) {
			text += "; PVC " + c.Name + " is Pending: " + format(c.Event)
		}
	}
	return text
}

// PodWaitingReason returns the reason and message that Kubernetes reports for a waiting pod.
func PodWaitingReason(pod regions.PodState) string {
	return replicas.WaitingReason(pod, texts.SafeValue)
}

func findUnboundPVC(state regions.ClusterState, id regions.ReplicaID) string {
	for _, c := range state.PVCs {
		if regions.IsPVCOfReplica(state, c, id) && c.Phase != "Bound" {
			return c.Name
		}
	}
	return ""
}

func countReadyPods(state regions.ClusterState, pool string) int {
	n := 0
	for _, p := range state.AllPods() {
		if p.ID.Pool == pool && p.IsUp() {
			n++
		}
	}
	return n
}

// FindStatefulSet returns the pool's StatefulSet, or nil if there is none.
func FindStatefulSet(state regions.ClusterState, pool string) *regions.StatefulSetState {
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

// ExpectedReplicas returns the replicas that a cluster should have now: the live spec.replicas of every StatefulSet, plus orphaned pods.
func ExpectedReplicas(state regions.ClusterState) []regions.ReplicaID {
	n := 0
	for _, sts := range state.StatefulSets {
		n += sts.Replicas
	}
	out := make([]regions.ReplicaID, 0, n)
	for _, sts := range state.StatefulSets {
		for i := range sts.Replicas {
			out = append(out, regions.ReplicaID{Cluster: state.Cluster, Pool: sts.Name, Ordinal: i})
		}
	}
	for _, pod := range state.AllPods() {
		if pod.Orphaned != nil && FindStatefulSet(state, pod.ID.Pool) == nil && replicas.Of(state, pod.ID).IsLive() {
			out = append(out, pod.ID)
		}
	}
	return out
}

// ExpectedMembers is ExpectedReplicas without the read replicas.
func ExpectedMembers(state regions.ClusterState) []regions.ReplicaID {
	return slices.DeleteFunc(ExpectedReplicas(state), state.IsReadReplica)
}

// DownReplicas returns the expected members that are not ready, for any reason.
func DownReplicas(states []regions.ClusterState) map[regions.ReplicaID]bool {
	down := map[regions.ReplicaID]bool{}
	for _, state := range states {
		for _, id := range ExpectedMembers(state) {
			if !replicas.Of(state, id).IsUp() {
				down[id] = true
			}
		}
	}
	return down
}
