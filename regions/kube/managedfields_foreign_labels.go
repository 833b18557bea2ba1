package kube

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/regions"
)

// trackingLabels are the recommended labels by which Argo CD and Helm track their objects. quorate needs none of them on an existing
// object.
//
//nolint:gochecknoglobals // constant
var trackingLabels = []string{managedByLabel, "app.kubernetes.io/instance", "app.kubernetes.io/part-of"}

// fieldsToApply returns the object as ManagerQuorate applies it, without the fields of ManagerRollout and without foreign labels and
// annotations. Unchanged quantities keep their live notation, and a ServiceAccount its generated pull secret.
func fieldsToApply(object, live *unstructured.Unstructured) *unstructured.Unstructured {
	object = withoutRolloutFields(object, live)
	if live != nil {
		kept := regions.WithLivePVCMetadata(object.Object, live.Object)
		object = &unstructured.Unstructured{Object: regions.WithQuantitiesOf(kept, live.Object)}
		object = withGeneratedPullSecrets(object, live)
	}
	foreign := findForeignMetadata(object, live)
	if len(foreign) == 0 {
		return object
	}
	out := object.DeepCopy()
	for _, l := range foreign {
		unstructured.RemoveNestedField(out.Object, "metadata", l.field, l.key)
	}
	return out
}

// foreignMetadataKey is a label or annotation that keeps the value set by another manager.
type foreignMetadataKey struct {
	field, key string // for example "labels" and "app.kubernetes.io/instance"
	managers   []string
}

// findForeignMetadata returns the labels and annotations that other managers own with a different value and that quorate does not
// overwrite: all of those on a Namespace, which is shared, and on any object the tracking labels and the deletion protection.
func findForeignMetadata(object, live *unstructured.Unstructured) []foreignMetadataKey {
	if live == nil {
		return nil
	}
	var out []foreignMetadataKey
	for _, field := range []string{"labels", "annotations"} {
		wanted, _, _ := unstructured.NestedMap(object.Object, "metadata", field)
		current, _, _ := unstructured.NestedMap(live.Object, "metadata", field)
		for key, value := range wanted {
			yields := isNamespace(object) || slices.Contains(trackingLabels, key) || regions.DeletionProtection()[key] != ""
			if have, found := current[key]; !found || have == value || !yields {
				continue
			}
			managers := fieldOwners(live.GetManagedFields(), fieldpath.MakePathOrDie("metadata", field, key))
			managers = slices.DeleteFunc(managers, func(m string) bool { return m == ManagerQuorate })
			if len(managers) > 0 {
				out = append(out, foreignMetadataKey{field, key, managers})
			}
		}
	}
	return out
}

// foreignMetadataConflicts returns the foreign labels and annotations to report in a diff, unless quorate only has a default for them.
func foreignMetadataConflicts(object, live *unstructured.Unstructured) []regions.FieldConflict {
	var out []regions.FieldConflict
	for _, l := range findForeignMetadata(object, live) {
		protection, hasDefault := regions.DeletionProtection()[l.key]
		if slices.Contains(trackingLabels, l.key) || hasDefault && object.GetAnnotations()[l.key] == protection {
			continue
		}
		path := fieldpath.MakePathOrDie("metadata", l.field, l.key)
		out = append(out, regions.FieldConflict{
			Manager: l.managers[0], Field: path.String(), Time: fieldWriteTime(live.GetManagedFields(), path, l.managers[0]),
		})
	}
	sortConflictsByManager(out)
	return out
}

func isNamespace(object *unstructured.Unstructured) bool {
	return object.GetKind() == "Namespace" && object.GetAPIVersion() == "v1"
}
