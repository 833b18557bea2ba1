package kube

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// permanentAfterRestarts is how often the kubelet must have retried a start before its failure counts as permanent.
const permanentAfterRestarts = 2

// runtimeTimeout matches the failure of an overloaded container runtime. The restart count may be from earlier crashes.
var runtimeTimeout = regexp.MustCompile(`context (canceled|deadline exceeded)|(?i)\btime(d )?out`)

// FindStartFailure returns why one of the pod's containers cannot be started. A failed image pull, a missing Secret and a process that
// exits are not such failures, because they often resolve themselves.
func FindStartFailure(pod *corev1.Pod) regions.StartFailure {
	for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		failure := func(reason, message string, permanent bool) regions.StartFailure {
			return regions.StartFailure{
				Reason: fmt.Sprintf("container %s (image %s): %s", s.Name, s.Image, joinNonEmpty(reason, message)), Permanent: permanent,
			}
		}
		waiting := cmp.Or(s.State.Waiting, &corev1.ContainerStateWaiting{})
		exit := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated, &corev1.ContainerStateTerminated{})
		switch {
		case s.State.Running != nil:
		case waiting.Reason == "InvalidImageName", waiting.Reason == "ErrImageNeverPull":
			return failure(waiting.Reason, waiting.Message, true)
		// With containerd, the cause is in the previous state while the kubelet backs off. ContainerCannotRun is Docker's reason.
		case (exit.Reason == "StartError" || exit.Reason == "ContainerCannotRun") &&
			slices.Contains([]string{"", "CrashLoopBackOff", "RunContainerError"}, waiting.Reason):
			return failure(exit.Reason, exit.Message, s.RestartCount >= permanentAfterRestarts && !runtimeTimeout.MatchString(exit.Message))
		case waiting.Reason == "CreateContainerError", waiting.Reason == "RunContainerError":
			return failure(waiting.Reason, waiting.Message, false)
		}
	}
	return regions.StartFailure{}
}

// addDeploymentProblems explains the Deployments of the DNS server, the webhook and the proxies, if they lack running pods.
func (o stateObserver) addDeploymentProblems(ctx context.Context, scope Scope, pods []*corev1.Pod, state *regions.ClusterState,
	proxies *appsv1.Deployment,
) {
	explain := func(d *regions.DNSServerState, component string) {
		pod := findStuckPod(d, lists.Filter(pods, func(p *corev1.Pod) bool {
			return p.Labels[componentLabel] == component && p.Labels[instanceLabel] == scope.Deployment
		}))
		if pod == nil {
			return
		}
		failure, event := FindStartFailure(pod), ""
		if !o.skipDiagnostics {
			event = o.workloads.describePendingEvents(ctx, pod)
		}
		if reason := cmp.Or(failure.Reason, joinReasons(joinNonEmpty(podWaitingReason(pod)), event)); reason != "" {
			d.Problem = regions.DeploymentProblem{Pod: pod.Name, UID: string(pod.UID), Reason: reason, StartFailure: failure}
		}
	}
	explain(state.DNSServer, regions.DNSServerComponent)
	if state.Webhook != nil {
		explain(&state.Webhook.Server, regions.EvictionWebhookComponent)
	}
	if p := state.Proxies; p != nil {
		d := toDNSServerState(proxies)
		explain(d, regions.ProxyComponent)
		p.Problem, p.Pending = d.Problem, d.Problem.AppendTo(p.Pending)
	}
}

func joinReasons(reasons ...string) string {
	return strings.Join(lists.Filter(reasons, func(reason string) bool { return reason != "" }), "; ")
}

// findStuckPod returns an unready pod of the Deployment's latest template, preferably one that cannot start, or nil. quorate may not read
// ReplicaSets, so it takes the newest pod's template as the latest one if the Deployment's count of updated pods agrees.
func findStuckPod(d *regions.DNSServerState, pods []*corev1.Pod) *corev1.Pod {
	pods = lists.Filter(pods, func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil && p.Status.Phase != corev1.PodFailed })
	if d == nil || !d.Seen || len(pods) == 0 || d.NotReadyReason() == "" {
		return nil
	}
	newest := slices.MaxFunc(pods, func(a, b *corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	const hash = appsv1.DefaultDeploymentUniqueLabelKey
	pods = lists.Filter(pods, func(p *corev1.Pod) bool { return p.Labels[hash] == newest.Labels[hash] })
	if len(pods) != d.Updated {
		return nil
	}
	if pods = slices.DeleteFunc(pods, isPodReady); len(pods) == 0 {
		return nil
	}
	return pods[max(0, slices.IndexFunc(pods, func(p *corev1.Pod) bool { return FindStartFailure(p).Reason != "" }))]
}

// replicaFailure returns why a Deployment's pods cannot be created, such as a ResourceQuota or an admission policy.
func replicaFailure(d *appsv1.Deployment) regions.DeploymentProblem {
	for _, c := range d.Status.Conditions {
		if c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue {
			return regions.DeploymentProblem{Reason: joinNonEmpty(c.Reason, c.Message)}
		}
	}
	return regions.DeploymentProblem{}
}
