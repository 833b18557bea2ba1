package kube

import (
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// typeConverter holds the merge schema of the built-in kinds. It is loaded lazily, because that is slow and only client-side comparisons
// need it.
var typeConverter = sync.OnceValue(func() managedfields.TypeConverter { //nolint:gochecknoglobals // constant
	return applyconfigurations.NewTypeConverter(scheme.Scheme)
})

// merged predicts the result of an apply as ManagerQuorate without the API server. live is nil for a new object. Fields of other managers
// are kept, fields that quorate stops applying become null, and values are normalised. The result lacks webhook mutations and the
// defaults inside atomic lists and maps. Custom resources are returned as written.
func merged(object, live *unstructured.Unstructured) *unstructured.Unstructured {
	if live == nil {
		return normalised(object)
	}
	after, err := applied(ours(object, live), live)
	if err != nil {
		return withRolloutOf(normalised(ours(object, live)), live)
	}
	return withRolloutOf(after, live)
}

// applied runs a forced apply with apimachinery's field manager.
func applied(object, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	kind := object.GroupVersionKind()
	before, err := scheme.Scheme.New(kind)
	if err != nil {
		return nil, err
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(live.Object, before); err != nil {
		return nil, err
	}
	manager, err := managedfields.NewDefaultFieldManager(typeConverter(), scheme.Scheme, noDefaults{}, scheme.Scheme, kind,
		kind.GroupVersion(), "", nil)
	if err != nil {
		return nil, err
	}
	after, err := manager.Apply(before, object, ManagerQuorate, true)
	if err != nil {
		return nil, err
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(after)
	if err != nil {
		return nil, err
	}
	for _, entry := range live.GetManagedFields() {
		if set, ok := fieldSet(entry); ok && entry.Manager == ManagerQuorate {
			set.Leaves().Iterate(func(path fieldpath.Path) { showRemoved(path, live.Object, content) })
		}
	}
	return &unstructured.Unstructured{Object: content}, nil
}

// showRemoved sets a removed field, or its removed parent, to null, because a field that is merely absent could be defaulted by the
// server. Removed list items need no marker.
func showRemoved(path fieldpath.Path, live, after map[string]any) {
	for i, element := range path {
		if element.FieldName == nil {
			continue
		}
		was, _ := valueAt(path[:i+1], live)
		parent, found := valueAt(path[:i], after)
		fields, ok := parent.(map[string]any)
		if was == nil || !found || !ok {
			return
		}
		if _, stays := fields[*element.FieldName]; !stays {
			fields[*element.FieldName] = nil
			return
		}
	}
}

// noDefaults sets no defaults, because only the API server has those of the built-in kinds.
type noDefaults struct{}

// Default implements runtime.ObjectDefaulter.
func (noDefaults) Default(runtime.Object) {}
