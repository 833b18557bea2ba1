package regions

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
)

// OrphanedPod is a replica's pod that no StatefulSet owns, so it is not recreated when it terminates. Its StatefulSet was deleted with
// --cascade=orphan or released it, or a backup tool restored the pod first.
type OrphanedPod struct {
	// Owner is the pod's other owner, such as Job/copy, if any.
	Owner string
	// Lacks lists the labels of its StatefulSet's selector that the pod lacks, as sorted key=value pairs. It is empty if there is no
	// StatefulSet.
	Lacks []string
	// Labels are the pod's labels, and PVCs its PVCs, sorted. Both must match for a StatefulSet to adopt the pod.
	Labels map[string]string
	PVCs   []string
}

// IsServing reports whether the replica can be relied on. A pod that lost a selector label is no longer in its Service, and one with
// another owner is not quorate's.
func (l OrphanedPod) IsServing() bool { return l.Owner == "" && len(l.Lacks) == 0 }

// OrphanedPods returns the non-terminating pods of a pool whose StatefulSet does not exist, by ordinal.
func (s ClusterState) OrphanedPods(pool string) []PodState {
	if slices.ContainsFunc(s.StatefulSets, func(set StatefulSetState) bool { return set.Name == pool }) {
		return nil
	}
	out := lists.Filter(s.Pods, func(pod PodState) bool { return pod.ID.Pool == pool && pod.Orphaned != nil && !pod.Terminating })
	slices.SortFunc(out, func(a, b PodState) int { return a.ID.Compare(b.ID) })
	return out
}
