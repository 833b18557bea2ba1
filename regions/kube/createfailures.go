package kube

import (
	"context"
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

func lacking(state *regions.ClusterState) []*regions.StatefulSetState {
	have := map[string]int{}
	for _, pod := range state.Pods {
		have[pod.ID.Pool]++
	}
	var out []*regions.StatefulSetState
	for i := range state.StatefulSets {
		if set := &state.StatefulSets[i]; have[set.Name] < set.Replicas {
			out = append(out, set)
		}
	}
	return out
}

func explain(sets []*regions.StatefulSetState, reasons map[string]string) {
	for _, set := range sets {
		set.CreateFailure = reasons[set.Name]
	}
}

// createFailures returns the latest FailedCreate event of each StatefulSet, the only evidence of causes such as a quota or Pod Security.
// The result is empty if events cannot be listed.
func (w workloads) createFailures(ctx context.Context, namespace string) map[string]string {
	newest, out := map[string]time.Time{}, map[string]string{}
	for _, event := range w.events(ctx, namespace, "involvedObject.kind=StatefulSet,reason=FailedCreate") {
		name, at := event.InvolvedObject.Name, eventTime(event)
		if !at.Before(newest[name]) {
			newest[name] = at
			out[name] = event.Message + " (last seen at " + at.UTC().Format(time.RFC3339) + ")"
		}
	}
	return out
}

func eventTime(event corev1.Event) time.Time {
	if !event.LastTimestamp.IsZero() {
		return event.LastTimestamp.Time
	}
	return event.EventTime.Time
}

// knownFailures caches FailedCreate events for a watch. Events are polled instead of watched, because they are numerous and only matter
// while pods are missing.
type knownFailures struct {
	mu      sync.Mutex
	wanted  bool
	reasons map[string]string
}

// add copies the cached failures into state, and records whether any StatefulSet is missing pods.
func (k *knownFailures) add(state *regions.ClusterState) {
	k.mu.Lock()
	defer k.mu.Unlock()
	sets := lacking(state)
	k.wanted = len(sets) > 0
	explain(sets, k.reasons)
}

// renew fetches the failures if pods are missing, and reports whether they changed.
func (k *knownFailures) renew(ctx context.Context, ask func(context.Context) map[string]string) bool {
	k.mu.Lock()
	wanted := k.wanted
	k.mu.Unlock()
	if !wanted {
		return false
	}
	reasons := ask(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	changed := !maps.Equal(k.reasons, reasons)
	k.reasons = reasons
	return changed
}
