package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

const (
	// TermAnnotation holds a Lease's [regions.Term] as JSON.
	TermAnnotation = "quorate.dev/term"
	// lockFieldManager is the field manager of only [regions.EpochAnnotation], so that no other apply removes it.
	lockFieldManager = "quorate-lock"
)

// parseLeaseTerm returns nil if the annotation is missing or corrupt. The state ConfigMap then decides, and the next run rewrites the
// annotation.
func parseLeaseTerm(lease *coordinationv1.Lease) *regions.Term {
	var term regions.Term
	if json.Unmarshal([]byte(lease.Annotations[TermAnnotation]), &term) != nil {
		return nil
	}
	return &term
}

func setLeaseTerm(lease *coordinationv1.Lease, term regions.Term) error {
	encoded, err := json.Marshal(term)
	if err == nil {
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, TermAnnotation, string(encoded))
	}
	return err
}

// FencedError reports that a newer run has fenced this one.
type FencedError struct {
	Cluster string
	Object  regions.ObjectRef
	Epoch   int // of the newer run
}

func (e *FencedError) Error() string {
	return fmt.Sprintf("cluster %s: this run can no longer change %s, because it has been taken over by a newer run of quorate (run "+
		"sequence number %d)", e.Cluster, e.Object, e.Epoch)
}

// FenceStatefulSet annotates a StatefulSet with a run's epoch. That restarts no pods but changes the resourceVersion, so pending
// conditional writes of older runs fail. A missing StatefulSet is not an error. It returns a FencedError if the StatefulSet has a newer
// epoch.
func (s statefulSetWriter) FenceStatefulSet(ctx context.Context, namespace, name string, epoch int) error {
	t, err := s.resolveObject(ctx, map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet",
		"metadata": map[string]any{
			"name": name, "namespace": namespace, "annotations": map[string]any{regions.EpochAnnotation: strconv.Itoa(epoch)},
		},
	}, "")
	if err != nil {
		return err
	}
	return s.retryOnLatestVersion(ctx, t, func(live *unstructured.Unstructured) error {
		if live == nil {
			return nil
		}
		if later := parseEpochAnnotation(live.GetAnnotations()); regions.IsLaterEpoch(later, epoch) {
			return &FencedError{Cluster: s.name, Object: t.ref, Epoch: later}
		}
		marked := t.object.DeepCopy()
		marked.SetResourceVersion(live.GetResourceVersion())
		if _, err := s.serverSideApply(ctx, t, marked, metav1.ApplyOptions{FieldManager: lockFieldManager, Force: true}); err != nil {
			return s.classifyConflict(t.ref, err)
		}
		return nil
	})
}

func statefulSetEpoch(sts *appsv1.StatefulSet) int { return parseEpochAnnotation(sts.Annotations) }

func parseEpochAnnotation(annotations map[string]string) int {
	epoch, err := strconv.Atoi(annotations[regions.EpochAnnotation])
	if err != nil {
		return 0
	}
	return epoch
}
