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

// madeBy returns an object that manager created.
func madeBy(t *testing.T, manager string, object *unstructured.Unstructured) *managedObject {
	t.Helper()
	kind := object.GroupVersionKind()
	fields, err := managedfields.NewDefaultFieldManager(typeConverter(), scheme.Scheme, noDefaults{}, scheme.Scheme, kind,
		kind.GroupVersion(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	empty, err := scheme.Scheme.New(kind)
	if err != nil {
		t.Fatal(err)
	}
	m := &managedObject{t: t, manager: fields, live: empty}
	m.update(manager, object)
	return m
}

// update replaces the whole object, like a PUT.
func (m *managedObject) update(manager string, object *unstructured.Unstructured) {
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

// apply runs a server-side apply, and returns its conflicts.
func (m *managedObject) apply(manager string, object *unstructured.Unstructured, force bool) []regions.FieldConflict {
	m.t.Helper()
	after, err := m.manager.Apply(m.live, stripped(object), manager, force)
	if conflicts := fieldConflicts(err); len(conflicts) > 0 {
		return conflicts
	}
	if err != nil {
		m.t.Fatal(err)
	}
	m.live = after
	return nil
}

func (m *managedObject) seen() *unstructured.Unstructured {
	m.t.Helper()
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(m.live)
	if err != nil {
		m.t.Fatal(err)
	}
	return &unstructured.Unstructured{Object: content}
}

func (m *managedObject) manage(managed []metav1.ManagedFieldsEntry) {
	m.t.Helper()
	object := m.seen()
	object.SetManagedFields(managed)
	m.update(ManagerQuorate, object)
}
