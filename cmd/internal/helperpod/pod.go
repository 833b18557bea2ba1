package helperpod

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/kube"
)

// Client is the part of a kube.Cluster that helper pods need.
type Client interface {
	CreateHelperPod(ctx context.Context, pod *corev1.Pod) error
	ListHelperPods(ctx context.Context, namespace, deployment string) ([]corev1.Pod, error)
	DeleteHelperPod(ctx context.Context, pod *corev1.Pod) error
	DescribePendingEvents(ctx context.Context, pod *corev1.Pod) string
	Attach(ctx context.Context, request kube.ExecRequest, s kube.Streams) (code int, err error)
}

// annotationCreator is a random value that tells this process's pod from an earlier one with the same name.
const annotationCreator = "quorate.dev/helper-creator"

// annotationDoNotDisrupt keeps Karpenter from consolidating the node. Unlike the Cluster Autoscaler, it evicts pods without an owner.
const annotationDoNotDisrupt = "karpenter.sh/do-not-disrupt"

const (
	quotaLag      = 15 * time.Second
	pollInterval  = 500 * time.Millisecond
	deleteTimeout = 3 * time.Minute
	// startGrace is how long the container runtime may fail to create a container, because it may only be overloaded.
	startGrace = time.Minute
)

// Pod is a helper pod.
type Pod struct {
	// Object is the pod to create. It may be modified before Create.
	Object *corev1.Pod
	// DataDir is the data directory in WorkDir. On a PVC, a replica finds it at its usual path.
	DataDir string

	client        Client
	cluster       string
	sourceDataDir string
	// resources are the containers' resources, in the order in which Create tries them.
	resources []corev1.ResourceRequirements
	// replacesPod is set if a ResourceQuota may still count a pod that was just deleted.
	replacesPod bool
	// failingSince is when a container was first seen unable to start; zero while there is none.
	failingSince time.Time
}

// String names the pod in messages.
func (p *Pod) String() string {
	return fmt.Sprintf("helper pod %s/%s in cluster %s", p.Object.Namespace, p.Object.Name, p.cluster)
}

// Create creates the pod, and may be repeated. It first deletes a helper pod with the same name from another process, because that
// process's commands may still be running in it.
func (p *Pod) Create(ctx context.Context) error {
	p.Object.Annotations[annotationCreator] = cmp.Or(p.Object.Annotations[annotationCreator], rand.Text())
	live, err := p.find(ctx)
	if err != nil || p.isOwn(live) && live.DeletionTimestamp == nil {
		return err
	}
	if err := p.Delete(ctx); err != nil {
		return err
	}
	_ = poll(ctx, quotaLag, func() (string, error) { // err has the result
		if err = p.createAdmissible(ctx); p.replacesPod && exceedsQuota(err) {
			return "the ResourceQuota", nil
		}
		return "", nil
	})
	if exceedsQuota(err) {
		return fmt.Errorf("%w. A helper pod has the CPU and memory limits of a replica. Raise the ResourceQuota, then "+
			"re-run the command", err)
	}
	return err
}

func exceedsQuota(err error) bool {
	return err != nil && strings.Contains(err.Error(), "exceeded quota")
}

// createAdmissible makes the pod more like a replica until admission accepts it. A LimitRange or GKE Autopilot may deny its small
// requests, and a policy may deny pods that block consolidation. Their messages have no common format.
func (p *Pod) createAdmissible(ctx context.Context) (err error) {
	object := p.Object.DeepCopy()
	for range 2 {
		for _, resources := range p.resources {
			object.Spec.Containers[0].Resources = resources
			for i := range object.Spec.InitContainers {
				object.Spec.InitContainers[i].Resources = resources
			}
			err = p.client.CreateHelperPod(ctx, object)
			if !kube.IsDenied(err) || exceedsQuota(err) || errors.As(err, new(*kube.Forbidden)) {
				return err
			}
		}
		delete(object.Annotations, annotationDoNotDisrupt)
	}
	return err
}

func (p *Pod) isOwn(live *corev1.Pod) bool {
	return live != nil && live.Annotations[annotationCreator] == p.Object.Annotations[annotationCreator]
}

// find returns nil if the pod does not exist.
func (p *Pod) find(ctx context.Context) (*corev1.Pod, error) {
	pods, err := p.client.ListHelperPods(ctx, p.Object.Namespace, p.Object.Labels[kube.HelperLabel])
	if at := slices.IndexFunc(pods, func(live corev1.Pod) bool { return live.Name == p.Object.Name }); at >= 0 {
		return &pods[at], nil
	}
	return nil, err
}

// Delete deletes the pod, if it exists, and waits until it is gone.
func (p *Pod) Delete(ctx context.Context) error {
	return poll(ctx, deleteTimeout, func() (string, error) {
		live, err := p.find(ctx)
		if err != nil || live == nil {
			return "", err
		}
		return fmt.Sprintf("%s to terminate. Check its node %s, then re-run the command", p, texts.SafeValue(live.Spec.NodeName)),
			p.client.DeleteHelperPod(ctx, live)
	})
}

// WaitUntilRunning waits until commands can run in the pod. It calls progress, which may be nil, whenever the result of Pending changes.
func (p *Pod) WaitUntilRunning(ctx context.Context, timeout time.Duration, progress func(pending string)) error {
	last := ""
	return poll(ctx, timeout, func() (string, error) {
		pending, err := p.Pending(ctx)
		if pending != last && pending != "" && progress != nil {
			progress(pending)
		}
		last = pending
		return pending, err
	})
}

// poll calls pending until it fails or returns "".
func poll(ctx context.Context, timeout time.Duration, pending func() (string, error)) error {
	deadline := time.NewTimer(timeout)
	defer deadline.Stop()
	for {
		awaited, err := pending()
		if err != nil || awaited == "" {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-deadline.C:
			return fmt.Errorf("timed out after %s waiting for %s", timeout, awaited)
		case <-time.After(pollInterval):
		}
	}
}

// Pending describes what the pod waits for, or returns "" once commands can run in it. It returns an error if the pod can never start.
func (p *Pod) Pending(ctx context.Context) (string, error) {
	live, err := p.find(ctx)
	if err == nil {
		err = p.failure(live)
	}
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(live.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		return s.Name == containerName && s.State.Running != nil
	}) {
		return "", nil
	}
	if reason := p.describePending(ctx, live); reason != "" {
		return fmt.Sprintf("%s to start (%s)", p, reason), nil
	}
	return p.String() + " to start", nil
}

// failure returns an error if no command can ever run in the pod.
func (p *Pod) failure(live *corev1.Pod) error {
	if !p.isOwn(live) || live.DeletionTimestamp != nil {
		return fmt.Errorf("%s was deleted. Re-run the command", p)
	}
	if live.Status.Reason == "Evicted" { // the containers' states do not say why
		return fmt.Errorf("%s was evicted (%s). Re-run the command", p, describe("", live.Status.Message))
	}
	return p.startFailure(live)
}

func (p *Pod) startFailure(live *corev1.Pod) error {
	const checkImage = "Set spec.helperImage to an image of this quorate version that the cluster can pull, then re-run the command"
	fatal := p.fatalWaitingReasons(live)
	for _, s := range slices.Concat(live.Status.InitContainerStatuses, live.Status.ContainerStatuses) {
		hint := checkImage
		if s.Name == containerName {
			hint = "Check spec.image, then re-run the command"
		}
		if w := s.State.Waiting; w != nil && slices.Contains(fatal, w.Reason) {
			return fmt.Errorf("%s cannot start (%s). %s", p, describe(w.Reason, w.Message), hint)
		}
		if t := s.State.Terminated; t != nil && (t.ExitCode != 0 || s.Name == containerName) {
			return fmt.Errorf("container %s of %s exited (%s). %s", texts.SafeValue(s.Name), p, describe(t.Reason, t.Message), hint)
		}
	}
	if live.Status.Phase == corev1.PodFailed || live.Status.Phase == corev1.PodSucceeded {
		return fmt.Errorf("%s has terminated (%s). Re-run the command", p, describe(live.Status.Reason, live.Status.Message))
	}
	return nil
}

// fatalWaitingReasons returns the reasons for which a container is no longer waited for.
func (p *Pod) fatalWaitingReasons(live *corev1.Pod) []string {
	reasons := []string{"InvalidImageName", "ErrImageNeverPull"}
	switch {
	case kube.FindStartFailure(live).Reason == "":
		p.failingSince = time.Time{}
	case p.failingSince.IsZero():
		p.failingSince = time.Now()
	case time.Since(p.failingSince) >= startGrace:
		reasons = append(reasons, "CreateContainerError", "RunContainerError")
	}
	return reasons
}

// describePending adds the Events of the pod and its PVCs to pendingReason.
func (p *Pod) describePending(ctx context.Context, live *corev1.Pod) string {
	return strings.Trim(pendingReason(live)+"; "+texts.SafeLine(p.client.DescribePendingEvents(ctx, live)), "; ")
}

func pendingReason(live *corev1.Pod) string {
	for _, c := range live.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return describe(c.Reason, c.Message)
		}
	}
	for _, s := range slices.Concat(live.Status.InitContainerStatuses, live.Status.ContainerStatuses) {
		if w := s.State.Waiting; w != nil && w.Reason != "PodInitializing" {
			return describe(w.Reason, w.Message)
		}
	}
	return ""
}

func describe(reason, message string) string {
	message, _ = cutExitMarker(message)
	return texts.SafeLine(strings.Trim(reason+": "+strings.TrimSpace(message), ": "))
}
