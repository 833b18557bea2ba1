package kube

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func statefulSetWithContainerField(namespace, field string, value any) map[string]any {
	sts := newStatefulSetManifest(namespace, 0)
	pod := sts["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
	pod["containers"].([]any)[0].(map[string]any)[field] = value
	return sts
}

// An API server keeps a decimal quantity decimal, which would give the StatefulSet a new revision.
func TestEqualQuantityKeepsLiveNotation(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	withMemory := func(memory string) map[string]any {
		return statefulSetWithContainerField(namespace, "resources", map[string]any{"requests": map[string]any{"memory": memory}})
	}
	assert.NilError(t, c.InstallStatefulSet(t.Context(), withMemory("1.5Gi"), 0))
	before := mustCompareObject(t, c, namespace, withMemory("1610612736"))
	assert.DeepEqual(t, before.After["spec"], before.Live["spec"])
	_, err := c.ApplyStatefulSet(t.Context(), withMemory("1610612736"))
	assert.NilError(t, err)
	assert.DeepEqual(t, mustCompareObject(t, c, namespace, withMemory("1536Mi")).Live["spec"], before.Live["spec"])
}

func TestRejectedWriteOmitsLongValues(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	job := func(image string) map[string]any {
		pod := map[string]any{"restartPolicy": "Never", "containers": []any{map[string]any{"name": "a", "image": image}}}
		return map[string]any{
			"apiVersion": "batch/v1", "kind": "Job", "metadata": map[string]any{"name": "a", "namespace": namespace},
			"spec": map[string]any{"template": map[string]any{"spec": pod}},
		}
	}
	_, err := c.Apply(t.Context(), job("a:1"), ApplyOptions{Manager: ManagerQuorate})
	assert.NilError(t, err)
	_, err = c.Apply(t.Context(), job("a:2"), ApplyOptions{Manager: ManagerQuorate})
	assert.Assert(t, IsDenied(err) && strings.Contains(err.Error(), "spec.template: Invalid value: …: field is immutable"), err)
}

func TestHasClass(t *testing.T) {
	t.Parallel()
	c, _ := newSandboxNamespace(t)
	name := randomName()
	for kind, fields := range map[string]map[string]any{
		"PriorityClass":         {"apiVersion": "scheduling.k8s.io/v1", "value": int64(1)},
		"RuntimeClass":          {"apiVersion": "node.k8s.io/v1", "handler": "a"},
		"VolumeAttributesClass": {"apiVersion": "storage.k8s.io/v1", "driverName": "a", "parameters": map[string]any{"a": "b"}},
	} {
		exists, err := HasClass(t.Context(), c, kind, name)
		assert.Assert(t, err == nil && !exists, "%s: %v", kind, err)
		fields["kind"], fields["metadata"] = kind, map[string]any{"name": name}
		_, err = c.Apply(t.Context(), fields, ApplyOptions{Manager: ManagerQuorate})
		assert.NilError(t, err)
		exists, err = HasClass(t.Context(), c, kind, name)
		assert.Assert(t, err == nil && exists, "%s: %v", kind, err)
	}
}
