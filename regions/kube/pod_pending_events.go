package kube

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Field selectors for the Events that explain a pending pod or PVC.
const (
	podWarningEvents = "involvedObject.kind=Pod,type=Warning"
	pvcEvents        = "involvedObject.kind=PersistentVolumeClaim"
)

// DescribePendingEvents returns the latest Events that explain why a pod and its PVCs are pending. It returns "" if there are none, or if
// they cannot be listed. The text is untrusted.
func (h helperPodClient) DescribePendingEvents(ctx context.Context, pod *corev1.Pod) string {
	return workloadReader(h).describePendingEvents(ctx, pod)
}

func (w workloadReader) describePendingEvents(ctx context.Context, pod *corev1.Pod) string {
	if pod.Status.Phase != corev1.PodPending {
		return ""
	}
	state := toPodState(pod, regions.ReplicaID{}, "", nil)
	reasons := []string{podEvent(state, w.listEvents(ctx, pod.Namespace, podWarningEvents))}
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim == nil || pod.Spec.NodeName != "" { // a pod is only scheduled once its PVCs are bound
			continue
		}
		name := v.PersistentVolumeClaim.ClaimName
		events := lists.Filter(w.listEvents(ctx, pod.Namespace, pvcEvents+",involvedObject.name="+name), func(e corev1.Event) bool {
			return !eventLastSeen(e).Before(state.Created) // an earlier PVC may have had the same name
		})
		if event := provisioningEvent(events); event != "" {
			reasons = append(reasons, "PVC "+name+": "+event)
		}
	}
	return joinReasons(reasons...)
}

// podEvent returns the latest warning that adds to what a pending pod's status says.
func podEvent(pod regions.PodState, events []corev1.Event) string {
	if pod.Phase != string(corev1.PodPending) || pod.Terminating || pod.Node != "" && pod.Waiting != "" {
		return ""
	}
	return latestEvent(events, func(e corev1.Event) bool {
		// The Events of probes and hooks have their output, which is as sensitive as a log.
		hasOutput := e.Reason == "Unhealthy" || e.Reason == "ProbeWarning" || strings.HasSuffix(e.Reason, "Hook")
		isRedundant := e.Reason == "FailedScheduling" && (pod.Node != "" || e.Message == pod.WaitingMessage)
		return string(e.InvolvedObject.UID) == pod.UID && e.Type == corev1.EventTypeWarning && !hasOutput && !isRedundant
	})
}

// provisioningEvent returns the latest warning among a PVC's Events. A missing provisioner reports no warning: the only trace is a normal
// Event that names it.
func provisioningEvent(events []corev1.Event) string {
	return cmp.Or(latestEvent(events, func(e corev1.Event) bool { return e.Type == corev1.EventTypeWarning }),
		latestEvent(events, func(e corev1.Event) bool { return e.Reason == "ExternalProvisioning" }))
}

func latestEvent(events []corev1.Event, matches func(corev1.Event) bool) string {
	if events = lists.Filter(events, matches); len(events) == 0 {
		return ""
	}
	newest := slices.MaxFunc(events, func(a, b corev1.Event) int { return eventLastSeen(a).Compare(eventLastSeen(b)) })
	return joinNonEmpty(newest.Reason, quoteIfCommand(strings.TrimSpace(newest.Message)))
}

var commandPattern = regexp.MustCompile("(`|[:|] )quorate |kubectl (--context|config) ")

// quoteIfCommand quotes the message of an Event if it has a command, which would otherwise be completed like one that quorate suggests.
func quoteIfCommand(message string) string {
	if commandPattern.MatchString(message) {
		return strconv.Quote(message)
	}
	return message
}
