package kube

import (
	"context"
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// lacking returns the StatefulSets that have fewer pods than they want.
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

// explain notes for each set why it lacks pods, if there is a reason for it.
func explain(sets []*regions.StatefulSetState, reasons map[string]string) {
	for _, set := range sets {
		set.CreateFailure = reasons[set.Name]
	}
}

// createFailures returns why StatefulSet controllers could not make pods, by StatefulSet. Only an event says so (such as a
// quota, or Pod Security). The state does without them: if events may not be listed, there are none.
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

// eventTime returns when an event last happened.
func eventTime(event corev1.Event) time.Time {
	if !event.LastTimestamp.IsZero() {
		return event.LastTimestamp.Time
	}
	return event.EventTime.Time
}

// knownFailures are the failures that a watch knows of. Events are not watched: there are many, and they only matter while
// pods are missing.
type knownFailures struct {
	mu      sync.Mutex
	wanted  bool
	reasons map[string]string
}

// add puts the failures into a state, and notes whether they are wanted.
func (k *knownFailures) add(state *regions.ClusterState) {
	k.mu.Lock()
	defer k.mu.Unlock()
	sets := lacking(state)
	k.wanted = len(sets) > 0
	explain(sets, k.reasons)
}

// renew asks for the failures again if they are wanted, and tells whether they changed.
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
