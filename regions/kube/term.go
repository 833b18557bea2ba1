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
	// managerLock is the field manager of only [regions.EpochAnnotation], so that no other apply removes it.
	managerLock = "quorate-lock"
)

// termOf returns nil if the annotation is missing or corrupt. The state ConfigMap then decides, and the next run rewrites the annotation.
func termOf(lease *coordinationv1.Lease) *regions.Term {
	var term regions.Term
	if json.Unmarshal([]byte(lease.Annotations[TermAnnotation]), &term) != nil {
		return nil
	}
	return &term
}

func setTerm(lease *coordinationv1.Lease, term regions.Term) error {
	encoded, err := json.Marshal(term)
	if err == nil {
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, TermAnnotation, string(encoded))
	}
	return err
}

// Overtaken reports that a newer run has fenced this one.
type Overtaken struct {
	Cluster string
	Object  regions.ObjectRef
	Epoch   int // of the newer run
}

func (e *Overtaken) Error() string {
	return fmt.Sprintf("cluster %s: this run can no longer change %s, because it has been taken over by a newer run of quorate (run "+
		"sequence number %d)", e.Cluster, e.Object, e.Epoch)
}

// MarkStatefulSet annotates a StatefulSet with a run's epoch. That restarts no pods but changes the resourceVersion, so pending
// conditional writes of older runs fail. A missing StatefulSet is not an error. It returns a FencedError if the StatefulSet has a newer
// epoch.
func (s statefulSets) MarkStatefulSet(ctx context.Context, namespace, name string, epoch int) error {
	t, err := s.target(ctx, map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet",
		"metadata": map[string]any{
			"name": name, "namespace": namespace, "annotations": map[string]any{regions.EpochAnnotation: strconv.Itoa(epoch)},
		},
	}, "")
	if err != nil {
		return err
	}
	return s.onLatest(ctx, t, func(live *unstructured.Unstructured) error {
		if live == nil {
			return nil
		}
		if later := epochIn(live.GetAnnotations()); regions.LaterEpoch(later, epoch) {
			return &Overtaken{Cluster: s.name, Object: t.ref, Epoch: later}
		}
		marked := t.object.DeepCopy()
		marked.SetResourceVersion(live.GetResourceVersion())
		if _, err := s.patch(ctx, t, marked, metav1.ApplyOptions{FieldManager: managerLock, Force: true}); err != nil {
			return s.conflict(t.ref, err)
		}
		return nil
	})
}

func epochOf(set *appsv1.StatefulSet) int { return epochIn(set.Annotations) }

func epochIn(annotations map[string]string) int {
	epoch, err := strconv.Atoi(annotations[regions.EpochAnnotation])
	if err != nil {
		return 0
	}
	return epoch
}
