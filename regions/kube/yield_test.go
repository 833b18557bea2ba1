package kube

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func decode(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := json.Unmarshal([]byte(text), object); err != nil {
		t.Fatal(err)
	}
	return object
}

// liveAs returns an object with labels and an annotation owned by Argo CD, and one label owned by quorate.
func liveAs(t *testing.T, api, kind string) *unstructured.Unstructured {
	t.Helper()
	return decode(t, fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":"bank",
 "labels":{"app.kubernetes.io/instance":"prod","app.kubernetes.io/managed-by":"Helm","tier":"gold","ours":"old"},"annotations":{"team":"a"},"managedFields":[
 {"manager":"argocd-controller","operation":"Update","apiVersion":%[1]q,"time":"2026-11-05T04:03:02Z","fieldsType":"FieldsV1","fieldsV1":{"f:metadata":{
  "f:labels":{"f:app.kubernetes.io/instance":{},"f:app.kubernetes.io/managed-by":{},"f:tier":{}},"f:annotations":{"f:team":{}}}}},
 {"manager":"quorate","operation":"Apply","apiVersion":%[1]q,"fieldsType":"FieldsV1","fieldsV1":{"f:metadata":{"f:labels":{"f:ours":{}}}}}]}}`, api, kind))
}

func TestLeftToOthers(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		api, kind string
		applied   []string // the overlay's labels and annotations that quorate applies
		left      []string // the foreign ones that the plan reports
	}{
		{"v1", "Namespace", []string{"new", "ours"}, []string{".metadata.annotations.team", ".metadata.labels.tier"}},
		{"v1", "Service", []string{"new", "ours", "team", "tier"}, nil},
	} {
		live := liveAs(t, test.api, test.kind)
		object := decode(t, fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":"bank","labels":{"app.kubernetes.io/instance":"bank",
 "app.kubernetes.io/managed-by":"quorate","tier":"silver","ours":"new","new":"x"},"annotations":{"team":"b"}}}`, test.api, test.kind))
		var applied, left []string
		got := ours(object, live)
		for key := range got.GetLabels() {
			applied = append(applied, key)
		}
		for key := range got.GetAnnotations() {
			applied = append(applied, key)
		}
		slices.Sort(applied)
		for _, l := range leftFields(object, live) {
			if left = append(left, l.Field); l.Manager != "argocd-controller" || l.Time.IsZero() {
				t.Errorf("%+v", l)
			}
		}
		if !slices.Equal(applied, test.applied) || !slices.Equal(left, test.left) {
			t.Errorf("%s: applied %v, left %v", test.kind, applied, left)
		}
		if first := ours(object, nil); len(first.GetLabels()) != 5 {
			t.Errorf("a new object has labels %v", first.GetLabels())
		}
	}
}

// This holds for a Namespace that Argo CD created, and for other objects.
func TestBesideArgoCD(t *testing.T) {
	t.Parallel()
	c, namespace := sandboxCluster(t)
	labelled := func(api, kind, name, in, instance string) map[string]any {
		metadata := map[string]any{"name": name, "labels": map[string]any{"app.kubernetes.io/instance": instance}}
		if in != "" {
			metadata["namespace"] = in
		}
		return map[string]any{"apiVersion": api, "kind": kind, "metadata": metadata}
	}
	const theirs = "argocd-controller"
	for _, object := range []func(string) map[string]any{
		func(instance string) map[string]any { return labelled("v1", "Namespace", namespace, "", instance) },
		func(instance string) map[string]any {
			return labelled("v1", "ServiceAccount", "bank", namespace, instance)
		},
	} {
		applyAs(t, c, object("prod"), theirs, true)
		wanted := object("bank")
		state := compareOne(t, c, namespace, wanted)
		if len(state.Conflicts)+len(state.Shared) > 0 || state.Rejected != "" || !equalObjects(state.Live, state.After) {
			t.Errorf("want no planned change: %+v", state)
		}
		var applied Applied
		var err error
		if state.Ref.Kind == "Namespace" {
			applied, err = c.EnsureNamespace(t.Context(), wanted)
		} else {
			applied, err = c.Apply(t.Context(), wanted, ApplyOptions{Manager: ManagerQuorate, Force: []string{theirs}})
		}
		if err != nil || applied.ResourceVersion == "" {
			t.Errorf("%s: %+v, %v", state.Ref, applied, err)
		}
		at, err := c.locate(t.Context(), state.Ref)
		if err != nil {
			t.Fatal(err)
		}
		if live, err := c.get(t.Context(), at); err != nil || live.GetLabels()["app.kubernetes.io/instance"] != "prod" {
			t.Errorf("%s: %v, %v", state.Ref, live.GetLabels(), err)
		}
	}
}
