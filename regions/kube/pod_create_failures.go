package kube

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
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

// createFailureEvents selects the only evidence of causes such as a quota or Pod Security.
const createFailureEvents = "involvedObject.kind=StatefulSet,reason=FailedCreate"

// neededEvents returns the field selectors of the Events that would explain the state's missing pods, pending pods and pending PVCs.
func neededEvents(state *regions.ClusterState) (selectors []string) {
	if len(statefulSetsMissingPods(state)) > 0 {
		selectors = append(selectors, createFailureEvents)
	}
	if slices.ContainsFunc(state.Pods, func(p regions.PodState) bool { return p.Phase == string(corev1.PodPending) }) {
		selectors = append(selectors, podWarningEvents)
	}
	if slices.ContainsFunc(state.PVCs, func(c regions.PVCState) bool { return c.Phase == string(corev1.ClaimPending) }) {
		selectors = append(selectors, pvcEvents)
	}
	return selectors
}

// listSelectedEvents omits the Events that cannot be listed.
func (w workloadReader) listSelectedEvents(ctx context.Context, namespace string, selectors []string) []corev1.Event {
	found := make([][]corev1.Event, len(selectors))
	var group sync.WaitGroup
	for i, selector := range selectors {
		group.Go(func() { found[i] = w.listEvents(ctx, namespace, selector) })
	}
	group.Wait()
	return slices.Concat(found...)
}

// addEvents explains the state's missing pods, pending pods and pending PVCs.
func addEvents(state *regions.ClusterState, events []corev1.Event) {
	for _, sts := range statefulSetsMissingPods(state) {
		var newest time.Time
		for _, e := range events {
			if at := eventLastSeen(e); e.InvolvedObject.Kind == "StatefulSet" && e.InvolvedObject.Name == sts.Name && !at.Before(newest) {
				newest, sts.CreateFailure = at, quoteIfCommand(e.Message)+" (last seen at "+at.UTC().Format(time.RFC3339)+")"
			}
		}
	}
	for i, pod := range state.Pods {
		state.Pods[i].Event = podEvent(pod, events)
	}
	for i, pvc := range state.PVCs {
		if pvc.Phase == string(corev1.ClaimPending) {
			own := lists.Filter(events, func(e corev1.Event) bool { return string(e.InvolvedObject.UID) == pvc.UID })
			state.PVCs[i].Event = provisioningEvent(own)
		}
	}
}

func eventLastSeen(event corev1.Event) time.Time {
	if event.Series != nil {
		return event.Series.LastObservedTime.Time
	}
	if !event.LastTimestamp.IsZero() {
		return event.LastTimestamp.Time
	}
	return event.EventTime.Time
}

// eventCache caches the Events for a watch. They are polled instead of watched, because they are numerous and only matter while a pod is
// missing or pending.
type eventCache struct {
	mu        sync.Mutex
	selectors []string
	events    []corev1.Event
}

// addToState copies the cached Events into state, and records which ones it needs.
func (k *eventCache) addToState(state *regions.ClusterState) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.selectors = neededEvents(state)
	addEvents(state, k.events)
}

// refresh fetches the needed Events, and reports whether they changed.
func (k *eventCache) refresh(ctx context.Context, w workloadReader, namespace string) bool {
	k.mu.Lock()
	selectors := k.selectors
	k.mu.Unlock()
	if len(selectors) == 0 {
		return false
	}
	events := w.listSelectedEvents(ctx, namespace, selectors)
	k.mu.Lock()
	defer k.mu.Unlock()
	changed := !slices.EqualFunc(k.events, events, func(a, b corev1.Event) bool { return a.ResourceVersion == b.ResourceVersion })
	k.events = events
	return changed
}
