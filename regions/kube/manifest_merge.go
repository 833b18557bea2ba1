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

// builtinTypeConverter holds the merge schema of the built-in kinds. It is loaded lazily, because that is slow and only client-side
// comparisons need it.
var builtinTypeConverter = sync.OnceValue(func() managedfields.TypeConverter { //nolint:gochecknoglobals // constant
	return applyconfigurations.NewTypeConverter(scheme.Scheme)
})

// mergeClientSide predicts the result of an apply as ManagerQuorate without the API server. live is nil for a new object. Fields of other
// managers are kept, fields that quorate stops applying become null, and values are normalised. The result lacks webhook mutations and
// the defaults inside atomic lists and maps. Custom resources are returned as written.
func mergeClientSide(object, live *unstructured.Unstructured) *unstructured.Unstructured {
	if live == nil {
		return normaliseValues(object)
	}
	after, err := simulateServerSideApply(fieldsToApply(object, live), live)
	if err != nil {
		return withLiveRolloutFields(normaliseValues(fieldsToApply(object, live)), live)
	}
	return withLiveRolloutFields(after, live)
}

// simulateServerSideApply applies as ManagerQuorate, and marks the fields that this removes.
func simulateServerSideApply(object, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	content, err := applyWithFieldManager(object, live, ManagerQuorate)
	if err != nil {
		return nil, err
	}
	for _, entry := range live.GetManagedFields() {
		if set, ok := parseFieldSet(entry); ok && entry.Manager == ManagerQuorate {
			set.Leaves().Iterate(func(path fieldpath.Path) { markRemovedFieldAsNull(path, live.Object, content) })
		}
	}
	return &unstructured.Unstructured{Object: content}, nil
}

// applyWithFieldManager runs a forced apply with apimachinery's field manager.
func applyWithFieldManager(object, live *unstructured.Unstructured, name string) (map[string]any, error) {
	kind := object.GroupVersionKind()
	before, err := scheme.Scheme.New(kind)
	if err != nil {
		return nil, err
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(live.Object, before); err != nil {
		return nil, err
	}
	manager, err := managedfields.NewDefaultFieldManager(builtinTypeConverter(), scheme.Scheme, noopDefaulter{}, scheme.Scheme, kind,
		kind.GroupVersion(), "", nil)
	if err != nil {
		return nil, err
	}
	after, err := manager.Apply(before, object, name, true)
	if err != nil {
		return nil, err
	}
	return runtime.DefaultUnstructuredConverter.ToUnstructured(after)
}

// markRemovedFieldAsNull sets a removed field, or its removed parent, to null, because a field that is merely absent could be defaulted
// by the server. Removed list items need no marker.
func markRemovedFieldAsNull(path fieldpath.Path, live, after map[string]any) {
	for i, element := range path {
		if element.FieldName == nil {
			continue
		}
		was, _ := valueAtPath(path[:i+1], live)
		parent, found := valueAtPath(path[:i], after)
		fields, ok := parent.(map[string]any)
		if was == nil || !found || !ok {
			return
		}
		if _, exists := fields[*element.FieldName]; !exists {
			fields[*element.FieldName] = nil
			return
		}
	}
}

// noopDefaulter sets no defaults, because only the API server has those of the built-in kinds.
type noopDefaulter struct{}

// Default implements runtime.ObjectDefaulter.
func (noopDefaulter) Default(runtime.Object) {}
