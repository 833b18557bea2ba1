package kube

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// RolloutFields are the two StatefulSet fields that a run changes to control a rollout.
type RolloutFields struct {
	Replicas  int // spec.replicas
	Partition int // spec.updateStrategy.rollingUpdate.partition: ordinals below it keep their revision
}

// statefulSetWriter writes StatefulSets with two field managers; see the package documentation.
type statefulSetWriter struct{ objectWriter }

// InstallStatefulSet creates a StatefulSet without starting or restarting a pod, and makes ManagerRollout the owner of its replicas and
// partition. In order, it:
//
//   - creates the StatefulSet as ManagerQuorate with 0 replicas, or with enough replicas and a pinned partition to adopt orphaned pods
//     (omitted replicas would default to 1, and ManagerRollout applies no template, so it cannot create the object);
//   - takes ownership of replicas and partition as ManagerRollout;
//   - applies the StatefulSet again as ManagerQuorate without those fields.
//
// It can be interrupted at any point and repeated. An existing StatefulSet keeps its replicas and gets a pinned partition. A terminating
// one is an error.
func (s statefulSetWriter) InstallStatefulSet(ctx context.Context, object map[string]any, partition int) error {
	t, err := s.resolveStatefulSet(ctx, object)
	if err != nil {
		return err
	}
	live, err := s.getLiveObject(ctx, t)
	if err != nil {
		return err
	}
	switch {
	case live == nil:
		if err := s.createPinnedStatefulSet(ctx, t, partition); err != nil {
			return err
		}
	case live.GetDeletionTimestamp() != nil:
		return fmt.Errorf("cluster %s: %s is being deleted. Wait for the deletion to finish, then re-run the command", s.name, t.ref)
	}
	err = s.retryOnLatestVersion(ctx, t, func(live *unstructured.Unstructured) error {
		return s.transferRolloutFields(ctx, t.ref, live, partition)
	})
	if err != nil {
		return err
	}
	_, err = s.ApplyStatefulSet(ctx, object)
	return err
}

func (s statefulSetWriter) resolveStatefulSet(ctx context.Context, object map[string]any) (resolvedObject, error) {
	t, err := s.resolveObject(ctx, object, "")
	if err == nil && !isStatefulSet(t.object) {
		err = fmt.Errorf("cluster %s: internal error: %s is not a StatefulSet. Report this bug in quorate", s.name, t.ref)
	}
	return t, err
}

// createPinnedStatefulSet sets replicas and partition in the creating write. Otherwise the controller would immediately delete or restart
// the orphaned pods that it adopts.
func (s statefulSetWriter) createPinnedStatefulSet(ctx context.Context, t resolvedObject, partition int) error {
	replicas, err := s.replicasToAdoptOrphans(ctx, t)
	if err != nil {
		return err
	}
	first := t.object.DeepCopy()
	unstructured.RemoveNestedField(first.Object, partitionJSONKeys()...)
	err = unstructured.SetNestedField(first.Object, int64(replicas), replicasJSONKeys()...)
	if err == nil && replicas > 0 {
		err = unstructured.SetNestedField(first.Object, int64(max(replicas, partition)), partitionJSONKeys()...)
	}
	if err != nil {
		return fmt.Errorf("cluster %s: %s: %w", s.name, t.ref, err)
	}
	_, err = s.applyAndDetectChange(ctx, t, first, nil, metav1.ApplyOptions{FieldManager: ManagerQuorate})
	return err
}

// replicasToAdoptOrphans returns the highest ordinal of the StatefulSet's orphaned pods plus one, or 0 if there are none.
func (s statefulSetWriter) replicasToAdoptOrphans(ctx context.Context, t resolvedObject) (int, error) {
	pods, err := listObjects(ctx, s.connection, "pods", s.clientset.CoreV1().Pods, t.ref.Namespace)
	if err != nil {
		return 0, err
	}
	replicas := 0
	for i := range pods.Items {
		pod := &pods.Items[i]
		if id, ours := podReplicaID(pod, []string{t.ref.Name}); ours && metav1.GetControllerOf(pod) == nil && pod.DeletionTimestamp == nil {
			replicas = max(replicas, id.Ordinal+1)
		}
	}
	return replicas, nil
}

// transferRolloutFields makes ManagerRollout the owner of replicas and partition, keeping the live replicas and pinning the partition.
func (s statefulSetWriter) transferRolloutFields(ctx context.Context, ref regions.ObjectRef, live *unstructured.Unstructured,
	partition int,
) error {
	switch {
	case live == nil:
		return s.notFoundError(ref)
	case isOwnedByRolloutManager(live):
		return nil
	}
	fields := readRolloutFields(live)
	fields.Partition = max(fields.Partition, fields.Replicas, partition)
	_, err := s.SetRollout(ctx, ref.Namespace, ref.Name, fields, live.GetResourceVersion())
	return err
}

// ApplyStatefulSet applies an existing StatefulSet as ManagerQuorate, without replicas and partition. It forces ownership-only conflicts.
// A value conflict is a Conflict, unless force names its manager.
//
// It fails if ManagerRollout does not own both fields, because replicas would default to 1, or if the partition is not pinned, because
// pods would restart. Both checks use the exact version that is overwritten.
func (s statefulSetWriter) ApplyStatefulSet(ctx context.Context, object map[string]any, force ...string) (Applied, error) {
	t, err := s.resolveStatefulSet(ctx, object)
	if err != nil {
		return Applied{}, err
	}
	var applied Applied
	err = s.retryOnLatestVersion(ctx, t, func(live *unstructured.Unstructured) error {
		switch {
		case live == nil:
			return s.notFoundError(t.ref)
		case !isOwnedByRolloutManager(live):
			return fmt.Errorf("cluster %s: cannot apply %s safely, because field manager %s does not own spec.replicas and the "+
				"rolling-update partition yet", s.name, t.ref, ManagerRollout)
		case !isPartitionPinned(live):
			return fmt.Errorf("cluster %s: cannot apply %s, because its pods would restart immediately. Its rolling-update partition is "+
				"below the replica count, and must be raised to the replica count first", s.name, t.ref)
		}
		applied, err = s.applyAndTakeOwnership(ctx, t, live, ApplyOptions{Manager: ManagerQuorate, TakeOver: true, Force: force})
		return err
	})
	return applied, err
}

// SetRollout force-applies replicas and partition as ManagerRollout, and returns the new resourceVersion. A non-empty resourceVersion is
// a precondition, and its failure is ErrObjectChanged. A retry after a lost response also returns ErrObjectChanged, and a new read then
// shows the write.
//
// It also applies updateStrategy.type, because an OnDelete StatefulSet rejects rollingUpdate. That only conflicts with an overlay that
// specifies OnDelete, which is intended.
func (s statefulSetWriter) SetRollout(ctx context.Context, ns, name string, want RolloutFields, resourceVersion string) (string, error) {
	if want.Replicas < 0 || want.Partition < 0 {
		return "", fmt.Errorf("cluster %s: StatefulSet/%s/%s: internal error: replicas (%d) and the rolling-update partition (%d) must "+
			"not be negative. Report this bug in quorate", s.name, ns, name, want.Replicas, want.Partition)
	}
	metadata := map[string]any{"name": name, "namespace": ns}
	if resourceVersion != "" {
		metadata["resourceVersion"] = resourceVersion
	}
	t, err := s.resolveObject(ctx, map[string]any{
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
	after, err := s.serverSideApply(ctx, t, t.object, metav1.ApplyOptions{FieldManager: ManagerRollout, Force: true})
	if apierrors.IsInvalid(err) { // applying this partial object to a missing StatefulSet fails validation
		if live, getErr := s.getLiveObject(ctx, t); getErr == nil && live == nil {
			return "", fmt.Errorf("%s no longer exists in cluster %s. Run `quorate apply` to recreate it", t.ref, s.name)
		}
	}
	if err != nil {
		return "", s.classifyConflict(t.ref, err)
	}
	return after.GetResourceVersion(), nil
}
