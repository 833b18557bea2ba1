package kube

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/regions"
)

// foreignPodTemplateFields returns the fields of a StatefulSet's pod template that managers other than quorate own.
func foreignPodTemplateFields(managed []metav1.ManagedFieldsEntry) []regions.FieldConflict {
	template := fieldpath.MakePathOrDie("spec", "template")
	var fields []regions.FieldConflict
	for _, entry := range managed {
		set, ok := parseFieldSet(entry)
		if !ok || entry.Manager == ManagerQuorate || entry.Manager == ManagerRollout {
			continue
		}
		set.Leaves().Iterate(func(path fieldpath.Path) {
			if len(path) <= len(template) || !path[:len(template)].Equals(template) {
				return
			}
			field := regions.FieldConflict{Manager: entry.Manager, Field: path.String()}
			if entry.Time != nil {
				field.Time = entry.Time.Time
			}
			fields = append(fields, field)
		})
	}
	return fields
}
