package kube

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Release gives up ManagerRollout's ownership of the partition. Unless another manager owns it too, it defaults to 0 (apps/v1
// RollingUpdateStatefulSetStrategy), and the controller rolls out template changes by itself. ManagerRollout keeps replicas at the given
// value, which would otherwise default to 1. resourceVersion is a precondition, as in SetRollout, and the new one is returned.
func (s statefulSets) Release(ctx context.Context, namespace, name string, replicas int, resourceVersion string) (string, error) {
	if replicas < 0 || resourceVersion == "" {
		return "", fmt.Errorf("cluster %s: StatefulSet/%s/%s: internal error: releasing the rolling-update partition requires the "+
			"observed replica count and resourceVersion, got %d replicas and %q. Report this bug in quorate", s.name, namespace, name,
			replicas, resourceVersion)
	}
	t, err := s.target(ctx, map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet",
		"metadata": map[string]any{"name": name, "namespace": namespace, "resourceVersion": resourceVersion},
		"spec":     map[string]any{"replicas": int64(replicas)},
	}, "")
	if err != nil {
		return "", err
	}
	after, err := s.patch(ctx, t, t.object, metav1.ApplyOptions{FieldManager: ManagerRollout, Force: true})
	if err != nil {
		return "", s.conflict(t.ref, err)
	}
	return after.GetResourceVersion(), nil
}
