package kube

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ReleasePartition gives up ManagerRollout's ownership of the partition. Unless another manager owns it too, it defaults to 0 (apps/v1
// RollingUpdateStatefulSetStrategy), and the controller rolls out template changes by itself. ManagerRollout keeps replicas at the given
// value, which would otherwise default to 1. resourceVersion is a precondition, as in SetRollout, and the new one is returned.
func (s statefulSetWriter) ReleasePartition(ctx context.Context, ns, name string, replicas int, resourceVersion string) (string, error) {
	if replicas < 0 || resourceVersion == "" {
		return "", fmt.Errorf("cluster %s: StatefulSet/%s/%s: internal error: releasing the rolling-update partition requires the "+
			"observed replica count and resourceVersion, got %d replicas and %q. Report this bug in quorate", s.name, ns, name,
			replicas, resourceVersion)
	}
	t, err := s.resolveObject(ctx, map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet",
		"metadata": map[string]any{"name": name, "namespace": ns, "resourceVersion": resourceVersion},
		"spec":     map[string]any{"replicas": int64(replicas)},
	}, "")
	if err != nil {
		return "", err
	}
	after, err := s.serverSideApply(ctx, t, t.object, metav1.ApplyOptions{FieldManager: ManagerRollout, Force: true})
	if err != nil {
		return "", s.classifyConflict(t.ref, err)
	}
	return after.GetResourceVersion(), nil
}
