package kube

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/client-go/kubernetes/scheme"

	"quorate.dev/quorate/regions"
)

// managedObject tracks an object's managedFields with the API server's own code, but without a server.
type managedObject struct {
	t       *testing.T
	manager *managedfields.FieldManager
	live    runtime.Object
}

// newManagedObject returns an object that manager created.
func newManagedObject(t *testing.T, manager string, object *unstructured.Unstructured) *managedObject {
	t.Helper()
	kind := object.GroupVersionKind()
	fields, err := managedfields.NewDefaultFieldManager(builtinTypeConverter(), scheme.Scheme, noopDefaulter{}, scheme.Scheme, kind,
		kind.GroupVersion(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	empty, err := scheme.Scheme.New(kind)
	if err != nil {
		t.Fatal(err)
	}
	m := &managedObject{t: t, manager: fields, live: empty}
	m.updateAs(manager, object)
	return m
}

// updateAs replaces the whole object, like a PUT.
func (m *managedObject) updateAs(manager string, object *unstructured.Unstructured) {
	m.t.Helper()
	typed, err := scheme.Scheme.New(object.GroupVersionKind())
	if err != nil {
		m.t.Fatal(err)
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, typed); err != nil {
		m.t.Fatal(err)
	}
	after, err := m.manager.Update(m.live, typed, manager)
	if err != nil {
		m.t.Fatal(err)
	}
	m.live = after
}

// applyAs runs a server-side apply, and returns its conflicts.
func (m *managedObject) applyAs(manager string, object *unstructured.Unstructured, force bool) []regions.FieldConflict {
	m.t.Helper()
	after, err := m.manager.Apply(m.live, withoutServerFields(object), manager, force)
	if conflicts := parseFieldConflicts(err); len(conflicts) > 0 {
		return conflicts
	}
	if err != nil {
		m.t.Fatal(err)
	}
	m.live = after
	return nil
}

func (m *managedObject) toUnstructured() *unstructured.Unstructured {
	m.t.Helper()
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(m.live)
	if err != nil {
		m.t.Fatal(err)
	}
	return &unstructured.Unstructured{Object: content}
}

func (m *managedObject) setManagedFields(managed []metav1.ManagedFieldsEntry) {
	m.t.Helper()
	object := m.toUnstructured()
	object.SetManagedFields(managed)
	m.updateAs(ManagerQuorate, object)
}
