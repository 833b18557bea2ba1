package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// chartStatefulSet returns a StatefulSet as two versions of a Helm chart render it. Version 2 has other labels, lists the volume claim
// templates in reverse, and sets the StorageClass in the field instead of the annotation.
func chartStatefulSet(namespace, version string) map[string]any {
	sts := newStatefulSetManifest(namespace, 1)
	data, logs := regions.PVCTemplatesOf(sts)["data"], regions.PVCTemplatesOf(newStatefulSetManifest(namespace, 1))["data"]
	metadata, spec := map[string]any{"name": "data", "labels": map[string]any{"chart": version}}, sts["spec"].(map[string]any)
	data["metadata"], logs["metadata"] = metadata, map[string]any{"name": "logs"}
	spec["replicas"], spec["updateStrategy"] = int64(1), map[string]any{"rollingUpdate": map[string]any{"partition": int64(0)}}
	if version == "1" {
		metadata["annotations"] = map[string]any{corev1.BetaStorageClassAnnotation: "slow"}
		spec["volumeClaimTemplates"] = []any{data, logs}
	} else {
		data["spec"].(map[string]any)["storageClassName"] = "slow"
		spec["volumeClaimTemplates"] = []any{logs, data}
	}
	return sts
}

func TestApplySendsLiveClaimMetadata(t *testing.T) {
	t.Parallel()
	live, desired := chartStatefulSet("db", "1"), chartStatefulSet("db", "2")
	delete(desired["spec"].(map[string]any), "template") // it has Go ints, which cannot be deep-copied
	sent := fieldsToApply(&unstructured.Unstructured{Object: desired}, &unstructured.Unstructured{Object: live})
	spec := sent.Object["spec"].(map[string]any)
	assert.DeepEqual(t, spec["volumeClaimTemplates"], live["spec"].(map[string]any)["volumeClaimTemplates"])
	assert.DeepEqual(t, spec["updateStrategy"], map[string]any{})
}

func TestAPIServerAcceptsNewChartVersion(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	assert.NilError(t, c.InstallStatefulSet(t.Context(), chartStatefulSet(namespace, "1"), 1))
	before := mustObserveStatefulSet(t, c, namespace)
	assertRolloutFields(t, before, 0, 1)
	assert.Equal(t, before.Volumes[0].Class, "slow")

	states, err := c.Compare(t.Context(), newTestScope(namespace), []map[string]any{chartStatefulSet(namespace, "2")})
	assert.NilError(t, err)
	assert.Equal(t, states[0].Rejected, "")
	assert.DeepEqual(t, states[0].After["spec"], states[0].Live["spec"])
	_, err = c.ApplyStatefulSet(t.Context(), chartStatefulSet(namespace, "2"))
	assert.NilError(t, err)
	assert.Equal(t, mustObserveStatefulSet(t, c, namespace).Generation, before.Generation)
}
