package kube

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"gotest.tools/v3/assert"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

func mustDecodeObject(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := json.Unmarshal([]byte(text), object); err != nil {
		t.Fatal(err)
	}
	return object
}

// newArgoCDManagedObject returns an object with labels and an annotation owned by Argo CD, and one label owned by quorate.
func newArgoCDManagedObject(t *testing.T, api, kind string) *unstructured.Unstructured {
	t.Helper()
	return mustDecodeObject(t, fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":"bank",
 "labels":{"app.kubernetes.io/instance":"prod","app.kubernetes.io/managed-by":"Helm","tier":"gold","ours":"old"},"annotations":{"team":"a"},"managedFields":[
 {"manager":"argocd-controller","operation":"Update","apiVersion":%[1]q,"time":"2026-11-05T04:03:02Z","fieldsType":"FieldsV1","fieldsV1":{"f:metadata":{
  "f:labels":{"f:app.kubernetes.io/instance":{},"f:app.kubernetes.io/managed-by":{},"f:tier":{}},"f:annotations":{"f:team":{}}}}},
 {"manager":"quorate","operation":"Apply","apiVersion":%[1]q,"fieldsType":"FieldsV1","fieldsV1":{"f:metadata":{"f:labels":{"f:ours":{}}}}}]}}`, api, kind))
}

func TestForeignLabelsAreNotOverwritten(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		api, kind string
		applied   []string // the overlay's labels and annotations that quorate applies
		reported  []string // the foreign ones that the plan reports
	}{
		{"v1", "Namespace", []string{"new", "ours"}, []string{".metadata.annotations.team", ".metadata.labels.tier"}},
		{"v1", "Service", []string{"new", "ours", "team", "tier"}, nil},
	} {
		live := newArgoCDManagedObject(t, test.api, test.kind)
		object := mustDecodeObject(t,
			fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":"bank","labels":{"app.kubernetes.io/instance":"bank",
 "app.kubernetes.io/managed-by":"quorate","tier":"silver","ours":"new","new":"x"},"annotations":{"team":"b"}}}`, test.api, test.kind))
		var applied, reported []string
		got := fieldsToApply(object, live)
		for key := range got.GetLabels() {
			applied = append(applied, key)
		}
		for key := range got.GetAnnotations() {
			applied = append(applied, key)
		}
		slices.Sort(applied)
		for _, l := range foreignMetadataConflicts(object, live) {
			if reported = append(reported, l.Field); l.Manager != "argocd-controller" || l.Time.IsZero() {
				t.Errorf("%+v", l)
			}
		}
		if !slices.Equal(applied, test.applied) || !slices.Equal(reported, test.reported) {
			t.Errorf("%s: applied %v, left %v", test.kind, applied, reported)
		}
		if first := fieldsToApply(object, nil); len(first.GetLabels()) != 5 {
			t.Errorf("a new object has labels %v", first.GetLabels())
		}
	}
}

// This holds for a Namespace that Argo CD created, and for other objects.
func TestApplyKeepsArgoCDTrackingLabels(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	labelled := func(api, kind, name, objectNamespace, instance string) map[string]any {
		metadata := map[string]any{"name": name, "labels": map[string]any{"app.kubernetes.io/instance": instance}}
		if objectNamespace != "" {
			metadata["namespace"] = objectNamespace
		}
		return map[string]any{"apiVersion": api, "kind": kind, "metadata": metadata}
	}
	const argoManager = "argocd-controller"
	for _, object := range []func(string) map[string]any{
		func(instance string) map[string]any { return labelled("v1", "Namespace", namespace, "", instance) },
		func(instance string) map[string]any {
			return labelled("v1", "ServiceAccount", "bank", namespace, instance)
		},
	} {
		applyAsManager(t, c, object("prod"), argoManager, true)
		wanted := object("bank")
		state := mustCompareObject(t, c, namespace, wanted)
		if len(state.Conflicts)+len(state.Shared) > 0 || state.Rejected != "" || !equalObjects(state.Live, state.After) {
			t.Errorf("want no planned change: %+v", state)
		}
		var applied Applied
		var err error
		if state.Ref.Kind == "Namespace" {
			applied, err = c.EnsureNamespace(t.Context(), wanted)
		} else {
			applied, err = c.Apply(t.Context(), wanted, ApplyOptions{Manager: ManagerQuorate, Force: []string{argoManager}})
		}
		if err != nil || applied.ResourceVersion == "" {
			t.Errorf("%s: %+v, %v", state.Ref, applied, err)
		}
		resolved, err := c.resolveRef(t.Context(), state.Ref)
		if err != nil {
			t.Fatal(err)
		}
		if live, err := c.getLiveObject(t.Context(), resolved); err != nil || live.GetLabels()["app.kubernetes.io/instance"] != "prod" {
			t.Errorf("%s: %v, %v", state.Ref, live.GetLabels(), err)
		}
	}
}

func TestDeletionProtectionYieldsToOtherManagers(t *testing.T) {
	t.Parallel()
	const key = regions.ArgoCDSyncOptions
	for _, kind := range [][2]string{{"v1", "Namespace"}, {"apps/v1", "StatefulSet"}} {
		live := mustDecodeObject(t, fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":"bank","annotations":{%q:"Prune=confirm"},
 "managedFields":[{"manager":"argocd-controller","operation":"Apply","apiVersion":%[1]q,"fieldsType":"FieldsV1",
  "fieldsV1":{"f:metadata":{"f:annotations":{"f:%[3]s":{}}}}}]}}`, kind[0], kind[1], key))
		object := mustDecodeObject(t, fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":"bank"}}`, kind[0], kind[1]))
		object.SetAnnotations(regions.DeletionProtection())
		assert.DeepEqual(t, fieldsToApply(object, live).GetAnnotations(), map[string]string{regions.FluxPrune: "disabled"})
		assert.Equal(t, len(foreignMetadataConflicts(object, live)), 0)

		object.SetAnnotations(map[string]string{key: "Prune=confirm,Delete=false"}) // the user's value, completed by the rendering
		assert.Equal(t, len(fieldsToApply(object, live).GetAnnotations()), 0)
		assert.Equal(t, len(foreignMetadataConflicts(object, live)), 1)
	}
}
