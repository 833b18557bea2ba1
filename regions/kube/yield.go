package kube

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/regions"
)

// marks are the labels that say who deploys an object, and as part of what (Kubernetes, Recommended Labels). Argo CD and
// Helm find their objects by them, and quorate needs none of them on an object that exists.
var marks = []string{managedByLabel, "app.kubernetes.io/instance", "app.kubernetes.io/part-of"} //nolint:gochecknoglobals // constant

// ours returns what ManagerQuorate applies of an object: neither the fields that ManagerRollout steps nor those that are left to others.
// Quantities whose value does not change keep their live spelling.
func ours(object, live *unstructured.Unstructured) *unstructured.Unstructured {
	object = withoutRollout(object, live)
	if live != nil {
		object = &unstructured.Unstructured{Object: regions.WithQuantitiesOf(object.Object, live.Object)}
	}
	left := leftToOthers(object, live)
	if len(left) == 0 {
		return object
	}
	out := object.DeepCopy()
	for _, l := range left {
		unstructured.RemoveNestedField(out.Object, "metadata", l.field, l.key)
	}
	return out
}

// leftField is a label or an annotation that stays as somebody else set it.
type leftField struct {
	field, key string // such as labels, app.kubernetes.io/instance
	managers   []string
}

// leftToOthers returns the labels and annotations that other managers own at another value, and that are theirs: all those
// of a namespace, which has more users than the database, and the marks of any object.
func leftToOthers(object, live *unstructured.Unstructured) []leftField {
	if live == nil {
		return nil
	}
	var out []leftField
	for _, field := range []string{"labels", "annotations"} {
		wanted, _, _ := unstructured.NestedMap(object.Object, "metadata", field)
		present, _, _ := unstructured.NestedMap(live.Object, "metadata", field)
		for key, value := range wanted {
			if have, found := present[key]; !found || have == value || !isNamespace(object) && !slices.Contains(marks, key) {
				continue
			}
			managers := owners(live.GetManagedFields(), fieldpath.MakePathOrDie("metadata", field, key))
			managers = slices.DeleteFunc(managers, func(m string) bool { return m == ManagerQuorate })
			if len(managers) > 0 {
				out = append(out, leftField{field, key, managers})
			}
		}
	}
	return out
}

// leftFields returns those that somebody asked for in the overlay, for a comparison: nobody asks for a mark.
func leftFields(object, live *unstructured.Unstructured) []regions.FieldConflict {
	var out []regions.FieldConflict
	for _, l := range leftToOthers(object, live) {
		if slices.Contains(marks, l.key) {
			continue
		}
		path := fieldpath.MakePathOrDie("metadata", l.field, l.key)
		out = append(out, regions.FieldConflict{
			Manager: l.managers[0], Field: path.String(), Time: writtenAt(live.GetManagedFields(), path, l.managers[0]),
		})
	}
	sortByManager(out)
	return out
}

func isNamespace(object *unstructured.Unstructured) bool {
	return object.GetKind() == "Namespace" && object.GetAPIVersion() == "v1"
}
