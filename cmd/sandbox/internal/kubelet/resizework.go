package kubelet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Annotations of a StorageClass say what its driver is like. Parameters would not do: they cannot change.
const (
	// annResize is resizeAtMount or resizeDetached. With any other value, mounted volumes grow.
	annResize      = "sandbox.quorate.dev/resize"
	resizeAtMount  = "at-mount" // the volume grows, its file system only when it is mounted anew
	resizeDetached = "detached" // the volume grows only while no pod has it, and its file system when it is mounted
	// annResizeFails names claims, with commas between, for whose volumes the driver answers with an error.
	annResizeFails = "sandbox.quorate.dev/resize-fails"
)

// annGrewUnder is on a volume: the UID of the pod that had it mounted when it last grew.
const annGrewUnder = "sandbox.quorate.dev/grew-under"

// resizeRecheck is how often a PVC that is being expanded is re-read.
const resizeRecheck = 500 * time.Millisecond

// external-resizer retries a failed expansion with exponential backoff (--retry-interval-start, --retry-interval-max). A new size triggers
// an attempt at once; deleting a pod does not.
const (
	resizerMinBackoff = time.Second
	resizerMaxBackoff = 5 * time.Minute
)

// resizeBackoff is the retry state of one PVC whose expansion has failed.
type resizeBackoff struct {
	size     string // that the failed attempt requested
	interval time.Duration
	until    time.Time
}

// The errors of the played driver, as gRPC prints them.
const (
	answerInUse  = "rpc error: code = FailedPrecondition desc = the volume is attached to a node"
	answerFailed = "rpc error: code = ResourceExhausted desc = the storage pool has no room"
)

// resize is one look at a claim that asks for more than it has. Each makes the next write that external-resizer (pkg/controller,
// expand_and_recover.go and resize_status.go) or the kubelet (operationexecutor/node_expander.go) would make; the watch brings the next.
type resize struct {
	w      *work
	claim  *corev1.PersistentVolumeClaim // a copy
	volume *corev1.PersistentVolume      // as read now
	driver map[string]string             // the annotations of its class
}

// resizeClaim plays both for a claim that is bound to a volume of the sandbox.
func (w *work) resizeClaim(ctx context.Context, key string, claim *corev1.PersistentVolumeClaim) error {
	if claim.Status.Phase != corev1.ClaimBound || claim.Status.Capacity.Storage().Cmp(*claim.Spec.Resources.Requests.Storage()) >= 0 {
		return nil
	}
	volume, err := w.client.CoreV1().PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("get the PV of PVC %s: %w", key, err)
	}
	if volume.Annotations[annProvisionedBy] != state.Provisioner {
		return nil
	}
	r := resize{w: w, claim: claim.DeepCopy(), volume: volume}
	if class, err := w.client.StorageV1().StorageClasses().Get(ctx, volume.Spec.StorageClassName, metav1.GetOptions{}); err == nil {
		r.driver = class.Annotations
	} else if !apierrors.IsNotFound(err) {
		return fmt.Errorf("get the StorageClass of PVC %s: %w", key, err)
	}
	w.claimQueue.AddAfter(key, resizeRecheck) // neither its class nor the end of its pod is watched for
	if err := r.next(ctx); err != nil && !apierrors.IsConflict(err) {
		return fmt.Errorf("resize PVC %s: %w", key, err)
	}
	return nil
}

func (r resize) next(ctx context.Context) error {
	status := &r.claim.Status
	asked := r.claim.Spec.Resources.Requests.Storage()
	switch stage := status.AllocatedResourceStatuses[corev1.ResourceStorage]; {
	case stage == corev1.PersistentVolumeClaimNodeResizePending:
		return r.onNode(ctx)
	case stage == corev1.PersistentVolumeClaimNodeResizeInProgress:
		status.Capacity, status.AllocatedResourceStatuses = r.volume.Spec.Capacity, nil
		r.clearConditions()
		return r.write(ctx)
	case stage == "" || status.AllocatedResources.Storage().Cmp(*asked) != 0:
		status.AllocatedResources = corev1.ResourceList{corev1.ResourceStorage: *asked}
		r.clearConditions()
		r.addCondition(corev1.PersistentVolumeClaimResizing, "")
		return r.enter(ctx, corev1.PersistentVolumeClaimControllerResizeInProgress)
	}
	return r.inController(ctx)
}

// inController asks the driver for a larger volume. The conditions of former errors stay when it has grown.
func (r resize) inController(ctx context.Context) error {
	stored, _ := r.w.resizeBackoffs.Load(r.claim.UID)
	last, _ := stored.(resizeBackoff)
	now, asked := r.w.session.player.now(), r.claim.Spec.Resources.Requests.Storage().String()
	if last.size == asked && now.Before(last.until) {
		return nil
	}
	user, answer := r.user(), ""
	switch {
	case slices.Contains(strings.Split(r.driver[annResizeFails], ","), r.claim.Name):
		answer = answerFailed
	case r.driver[annResize] == resizeDetached && user != "":
		answer = answerInUse
	}
	if answer != "" {
		if err := r.fail(ctx, answer); err != nil {
			return err
		}
		interval := min(max(resizerMinBackoff, 2*last.interval), resizerMaxBackoff)
		r.w.resizeBackoffs.Store(r.claim.UID, resizeBackoff{asked, interval, now.Add(interval)})
		return nil
	}
	r.w.resizeBackoffs.Delete(r.claim.UID)
	if size := r.claim.Status.AllocatedResources; r.volume.Spec.Capacity.Storage().Cmp(*size.Storage()) < 0 {
		r.volume.Spec.Capacity, r.volume.Annotations[annGrewUnder] = size, user
		if _, err := r.w.client.CoreV1().PersistentVolumes().Update(ctx, r.volume, metav1.UpdateOptions{}); err != nil {
			return fmt.Errorf("expand the PV: %w", err)
		}
	}
	r.addCondition(corev1.PersistentVolumeClaimFileSystemResizePending,
		"Waiting for user to (re-)start a pod to finish file system resize of volume on node.")
	return r.enter(ctx, corev1.PersistentVolumeClaimNodeResizePending)
}

// onNode begins with the file system, if a pod has it mounted in a way that lets it grow.
func (r resize) onNode(ctx context.Context) error {
	user, how := r.user(), r.driver[annResize]
	if user == "" || (how == resizeAtMount || how == resizeDetached) && user == r.volume.Annotations[annGrewUnder] {
		return nil
	}
	return r.enter(ctx, corev1.PersistentVolumeClaimNodeResizeInProgress)
}

// user returns the UID of the pod that has the claim on a node; empty: none has.
func (r resize) user() string {
	pods, _ := r.w.podLister.Pods(r.claim.Namespace).List(labels.Everything()) // listers over a cache do not fail
	for _, pod := range pods {
		if pod.Spec.NodeName != "" && slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == r.claim.Name
		}) {
			return string(pod.UID)
		}
	}
	return ""
}

// fail tells of the driver's first error, by a condition and an Event.
func (r resize) fail(ctx context.Context, answer string) error {
	if !r.addCondition(corev1.PersistentVolumeClaimControllerResizeError, "failed to expand pvc with "+answer) {
		return nil
	}
	if err := r.write(ctx); err != nil {
		return err
	}
	now := metav1.NewTime(r.w.session.player.now())
	_, err := r.w.client.CoreV1().Events(r.claim.Namespace).Create(ctx, &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("%s.%x", r.claim.Name, now.UnixNano())},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: r.claim.Namespace, Name: r.claim.Name, UID: r.claim.UID,
		},
		Type: corev1.EventTypeWarning, Reason: "VolumeResizeFailed", FirstTimestamp: now, LastTimestamp: now, Count: 1,
		Message: fmt.Sprintf("resize volume %q by resizer %q failed: %s", r.volume.Name, state.Provisioner, answer),
		Source:  corev1.EventSource{Component: "external-resizer " + state.Provisioner},
	}, metav1.CreateOptions{})
	if err != nil {
		return fmt.Errorf("record an Event for the driver error: %w", err)
	}
	return nil
}

// addCondition reports whether the condition is new. One that is there keeps its time and its message.
func (r resize) addCondition(kind corev1.PersistentVolumeClaimConditionType, message string) bool {
	conditions := &r.claim.Status.Conditions
	if slices.ContainsFunc(*conditions, func(c corev1.PersistentVolumeClaimCondition) bool { return c.Type == kind }) {
		return false
	}
	*conditions = append(*conditions, corev1.PersistentVolumeClaimCondition{
		Type: kind, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(r.w.session.player.now()), Message: message,
	})
	return true
}

// clearConditions removes those that are about resizing.
func (r resize) clearConditions() {
	r.claim.Status.Conditions = slices.DeleteFunc(r.claim.Status.Conditions, func(c corev1.PersistentVolumeClaimCondition) bool {
		return strings.Contains(string(c.Type), "Resiz")
	})
}

func (r resize) enter(ctx context.Context, stage corev1.ClaimResourceStatus) error {
	r.claim.Status.AllocatedResourceStatuses = map[corev1.ResourceName]corev1.ClaimResourceStatus{corev1.ResourceStorage: stage}
	return r.write(ctx)
}

func (r resize) write(ctx context.Context) error {
	claims := r.w.client.CoreV1().PersistentVolumeClaims(r.claim.Namespace)
	if _, err := claims.UpdateStatus(ctx, r.claim, metav1.UpdateOptions{}); err != nil {
		return fmt.Errorf("update the PVC status: %w", err)
	}
	return nil
}
