package kube

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// RolloutFields are the two fields with which a run steps a StatefulSet.
type RolloutFields struct {
	Replicas  int // spec.replicas
	Partition int // spec.updateStrategy.rollingUpdate.partition: ordinals below it keep their revision
}

// statefulSets writes StatefulSets, each with two field managers (see the package's documentation).
type statefulSets struct{ writer }

// InstallStatefulSet creates a StatefulSet without moving a single pod, and leaves its replicas and partition in the hands
// of ManagerRollout:
//
//  1. create it as ManagerQuorate with room for the pods that no StatefulSet owns (room), all held: 0 replicas where there are none
//     (a set for which nobody names replicas gets one pod at once, and ManagerRollout cannot create one: it applies no template);
//  2. take its replicas and the partition over as ManagerRollout;
//  3. apply it again as ManagerQuorate without both.
//
// It may be cut off anywhere and repeated. An existing set keeps its replicas, and a partition that holds its pods. If it
// is being deleted, that is an error.
func (s statefulSets) InstallStatefulSet(ctx context.Context, object map[string]any, partition int) error {
	t, err := s.statefulSet(ctx, object)
	if err != nil {
		return err
	}
	live, err := s.get(ctx, t)
	if err != nil {
		return err
	}
	switch {
	case live == nil:
		if err := s.create(ctx, t, partition); err != nil {
			return err
		}
	case live.GetDeletionTimestamp() != nil:
		return fmt.Errorf("cluster %s: %s is being deleted. Wait for the deletion to finish, then re-run the command", s.name, t.ref)
	}
	err = s.onLatest(ctx, t, func(live *unstructured.Unstructured) error {
		return s.splitManagers(ctx, t.ref, live, partition)
	})
	if err != nil {
		return err
	}
	_, err = s.ApplyStatefulSet(ctx, object)
	return err
}

func (s statefulSets) statefulSet(ctx context.Context, object map[string]any) (target, error) {
	t, err := s.target(ctx, object, "")
	if err == nil && !isStatefulSet(t.object) {
		err = fmt.Errorf("cluster %s: internal error: %s is not a StatefulSet. Report this bug in quorate", s.name, t.ref)
	}
	return t, err
}

// create is step 1 of InstallStatefulSet. As soon as the controller sees the set, it ends pods for which the set has no
// room, and replaces those that are not held: so both fields are in the one write that creates the set.
func (s statefulSets) create(ctx context.Context, t target, partition int) error {
	room, err := s.room(ctx, t)
	if err != nil {
		return err
	}
	first := t.object.DeepCopy()
	unstructured.RemoveNestedField(first.Object, partitionField()...)
	err = unstructured.SetNestedField(first.Object, int64(room), replicasField()...)
	if err == nil && room > 0 {
		err = unstructured.SetNestedField(first.Object, int64(max(room, partition)), partitionField()...)
	}
	if err != nil {
		return fmt.Errorf("cluster %s: %s: %w", s.name, t.ref, err)
	}
	_, err = s.apply(ctx, t, first, nil, metav1.ApplyOptions{FieldManager: ManagerQuorate})
	return err
}

// room returns how many replicas a new StatefulSet needs for the pods that would be its own and that nobody owns: one more
// than the highest ordinal.
func (s statefulSets) room(ctx context.Context, t target) (int, error) {
	var pods *corev1.PodList
	err := s.read(ctx, "list pods in namespace "+t.ref.Namespace, func(ctx context.Context) (err error) {
		pods, err = s.clientset.CoreV1().Pods(t.ref.Namespace).List(ctx, metav1.ListOptions{})
		return err
	})
	if err != nil {
		return 0, err
	}
	room := 0
	for i := range pods.Items {
		pod := &pods.Items[i]
		if id, ours := replicaOf(pod, []string{t.ref.Name}); ours && metav1.GetControllerOf(pod) == nil && pod.DeletionTimestamp == nil {
			room = max(room, id.Ordinal+1)
		}
	}
	return room, nil
}

// splitManagers gives replicas and partition to ManagerRollout if it lacks them, at the live replicas and at a partition
// that holds every pod there is.
func (s statefulSets) splitManagers(ctx context.Context, ref regions.ObjectRef, live *unstructured.Unstructured, partition int) error {
	switch {
	case live == nil:
		return s.absent(ref)
	case rolloutOwned(live):
		return nil
	}
	fields := liveRollout(live)
	fields.Partition = max(fields.Partition, fields.Replicas, partition)
	_, err := s.SetRollout(ctx, ref.Namespace, ref.Name, fields, live.GetResourceVersion())
	return err
}

// ApplyStatefulSet applies an existing StatefulSet as ManagerQuorate without its replicas and partition. Conflicts that are
// only about ownership are forced. Others are a Conflict, unless force names their manager: then its value is overwritten.
// It refuses to change a set in which ManagerRollout does not own both fields (an apply without them would fall back to one
// pod) or whose partition would let the controller replace pods unasked, and checks both against exactly the state that it
// writes over.
func (s statefulSets) ApplyStatefulSet(ctx context.Context, object map[string]any, force ...string) (Applied, error) {
	t, err := s.statefulSet(ctx, object)
	if err != nil {
		return Applied{}, err
	}
	var applied Applied
	err = s.onLatest(ctx, t, func(live *unstructured.Unstructured) error {
		switch {
		case live == nil:
			return s.absent(t.ref)
		case !rolloutOwned(live):
			return fmt.Errorf("cluster %s: cannot apply %s safely, because field manager %s does not own spec.replicas and the "+
				"rolling-update partition yet", s.name, t.ref, ManagerRollout)
		case !heldBack(live):
			return fmt.Errorf("cluster %s: cannot apply %s, because its pods would restart immediately. Its rolling-update partition is "+
				"below the replica count, and must be raised to the replica count first", s.name, t.ref)
		}
		applied, err = s.takeOver(ctx, t, live, ApplyOptions{Manager: ManagerQuorate, TakeOver: true, Force: force})
		return err
	})
	return applied, err
}

// SetRollout applies replicas and partition as ManagerRollout, takes both from everybody else who owns them, and returns
// the new resourceVersion. A non-empty resourceVersion is a precondition: the error is ErrChanged if the set has changed
// since. (It also is if a request was repeated because the first answer was lost; observing again shows the write.)
//
// updateStrategy.type is applied along with the partition: an OnDelete set refuses rollingUpdate without it. Owning it does
// no harm to an overlay that says RollingUpdate or nothing; one that says OnDelete conflicts, as it should.
func (s statefulSets) SetRollout(ctx context.Context, namespace, name string, want RolloutFields, resourceVersion string) (string, error) {
	if want.Replicas < 0 || want.Partition < 0 {
		return "", fmt.Errorf("cluster %s: StatefulSet/%s/%s: internal error: replicas (%d) and the rolling-update partition (%d) must "+
			"not be negative. Report this bug in quorate", s.name, namespace, name, want.Replicas, want.Partition)
	}
	metadata := map[string]any{"name": name, "namespace": namespace}
	if resourceVersion != "" {
		metadata["resourceVersion"] = resourceVersion
	}
	t, err := s.target(ctx, map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata,
		"spec": map[string]any{
			"replicas": int64(want.Replicas),
			"updateStrategy": map[string]any{
				"type": "RollingUpdate", "rollingUpdate": map[string]any{"partition": int64(want.Partition)},
			},
		},
	}, "")
	if err != nil {
		return "", err
	}
	after, err := s.patch(ctx, t, t.object, metav1.ApplyOptions{FieldManager: ManagerRollout, Force: true})
	if apierrors.IsInvalid(err) { // two fields make no StatefulSet: an absent one is refused as invalid
		if live, getErr := s.get(ctx, t); getErr == nil && live == nil {
			return "", fmt.Errorf("%s no longer exists in cluster %s. Run `quorate apply` to recreate it", t.ref, s.name)
		}
	}
	if err != nil {
		return "", s.conflict(t.ref, err)
	}
	return after.GetResourceVersion(), nil
}
