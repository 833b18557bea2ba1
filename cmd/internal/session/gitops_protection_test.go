package session

import (
	"fmt"
	"testing"

	"gotest.tools/v3/assert"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
)

func TestDeletionProtectionKeepsTheUsersValues(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		"":                        "Delete=false,Prune=false",
		"ServerSideApply=true":    "ServerSideApply=true,Delete=false,Prune=false",
		"Validate=false, Prune=x": "Validate=false, Prune=x,Delete=false",
		"Delete=true,Prune=true":  "Delete=true,Prune=true",
	} {
		patch := fmt.Sprintf("{kind: Any, metadata: {name: any, annotations: {%s: '%s', %s: enabled}}}", regions.ArgoCDSyncOptions, options,
			regions.FluxPrune)
		d, err := buildDeployment(t, topologyWithPatches("etcd")+
			fmt.Sprintf("  patches: [{target: {kind: Namespace|StatefulSet}, patch: %q}]\n", patch))
		assert.NilError(t, err)
		for _, kind := range []string{"Namespace", "StatefulSet"} {
			object := unstructured.Unstructured{Object: manifest.FindObject(d.Desired["two"], kind, "db")}
			assert.DeepEqual(t, object.GetAnnotations(), map[string]string{regions.ArgoCDSyncOptions: want, regions.FluxPrune: "enabled"})
		}
	}
}

// A strategic merge patch would drop one of the variables, and so restart the pods.
func TestDeletionProtectionLeavesThePodTemplateAlone(t *testing.T) {
	t.Parallel()
	d, err := buildDeployment(t, topologyWithPatches("etcd", addEnvPatch("TWICE", "a")+addEnvPatch("TWICE", "b")+
		jsonPatchAdd(podSpecPath+"/terminationGracePeriodSeconds", "1000680000")))
	assert.NilError(t, err)
	sts := manifest.FindObject(d.Desired["one"], "StatefulSet", "db")
	assert.DeepEqual(t, (&unstructured.Unstructured{Object: sts}).GetAnnotations(), regions.DeletionProtection())
	pod, _, _ := unstructured.NestedMap(sts, "spec", "template", "spec")
	env := pod["containers"].([]any)[0].(map[string]any)["env"].([]any)
	want := []any{map[string]any{"name": "TWICE", "value": "a"}, map[string]any{"name": "TWICE", "value": "b"}}
	assert.DeepEqual(t, env[len(env)-2:], want)
	assert.Equal(t, pod["terminationGracePeriodSeconds"], int64(1000680000))
}
