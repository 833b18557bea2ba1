package kube

import (
	"context"
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

func statefulSetsMissingPods(state *regions.ClusterState) []*regions.StatefulSetState {
	have := map[string]int{}
	for _, pod := range state.Pods {
		have[pod.ID.Pool]++
	}
	var out []*regions.StatefulSetState
	for i := range state.StatefulSets {
		if sts := &state.StatefulSets[i]; have[sts.Name] < sts.Replicas {
			out = append(out, sts)
		}
	}
	return out
}

func setCreateFailures(statefulSets []*regions.StatefulSetState, reasons map[string]string) {
	for _, sts := range statefulSets {
		sts.CreateFailure = reasons[sts.Name]
	}
}

// listCreateFailures returns the latest FailedCreate event of each StatefulSet, the only evidence of causes such as a quota or Pod
// Security. The result is empty if events cannot be listed.
func (w workloadReader) listCreateFailures(ctx context.Context, namespace string) map[string]string {
	newest, out := map[string]time.Time{}, map[string]string{}
	for _, event := range w.listEvents(ctx, namespace, "involvedObject.kind=StatefulSet,reason=FailedCreate") {
		name, at := event.InvolvedObject.Name, eventLastSeen(event)
		if !at.Before(newest[name]) {
			newest[name] = at
			out[name] = event.Message + " (last seen at " + at.UTC().Format(time.RFC3339) + ")"
		}
	}
	return out
}

func eventLastSeen(event corev1.Event) time.Time {
	if !event.LastTimestamp.IsZero() {
		return event.LastTimestamp.Time
	}
	return event.EventTime.Time
}

// createFailureCache caches FailedCreate events for a watch. Events are polled instead of watched, because they are numerous and only
// matter while pods are missing.
type createFailureCache struct {
	mu      sync.Mutex
	needed  bool
	reasons map[string]string
}

// addToState copies the cached failures into state, and records whether any StatefulSet is missing pods.
func (k *createFailureCache) addToState(state *regions.ClusterState) {
	k.mu.Lock()
	defer k.mu.Unlock()
	statefulSets := statefulSetsMissingPods(state)
	k.needed = len(statefulSets) > 0
	setCreateFailures(statefulSets, k.reasons)
}

// refresh fetches the failures if pods are missing, and reports whether they changed.
func (k *createFailureCache) refresh(ctx context.Context, fetch func(context.Context) map[string]string) bool {
	k.mu.Lock()
	needed := k.needed
	k.mu.Unlock()
	if !needed {
		return false
	}
	reasons := fetch(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	changed := !maps.Equal(k.reasons, reasons)
	k.reasons = reasons
	return changed
}
