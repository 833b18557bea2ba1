package regions

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// hasClassAnnotation reports whether a PVC sets its StorageClass with the deprecated annotation, which overrides storageClassName.
func hasClassAnnotation(pvc map[string]any) bool {
	return nestedMap(pvc, "metadata", "annotations")[corev1.BetaStorageClassAnnotation] != nil
}

// claimClass returns the StorageClass of a PVC or volume claim template, or "" if it names none.
func claimClass(pvc map[string]any) string {
	class := nestedMap(pvc, "spec")["storageClassName"]
	if hasClassAnnotation(pvc) {
		class = nestedMap(pvc, "metadata", "annotations")[corev1.BetaStorageClassAnnotation]
	}
	name, _ := class.(string)
	return name
}

// withPVCClass returns a copy of a PVC with another StorageClass, in the field or annotation that it uses now.
func withPVCClass(pvc map[string]any, class string) map[string]any {
	if hasClassAnnotation(pvc) {
		if pvc = withNestedField(pvc, class, "metadata", "annotations", corev1.BetaStorageClassAnnotation); class != "" {
			return pvc
		}
	}
	return withNestedField(pvc, class, "spec", "storageClassName")
}

// PVCTemplatesOf returns the volumeClaimTemplates of a StatefulSet, by name.
func PVCTemplatesOf(sts map[string]any) map[string]map[string]any {
	out := map[string]map[string]any{}
	templates, _ := nestedMap(sts, "spec")["volumeClaimTemplates"].([]any)
	for i, v := range VolumeTemplatesOf(sts) {
		out[v.Name], _ = templates[i].(map[string]any)
	}
	return out
}

// WithLivePVCMetadata returns a StatefulSet whose volumeClaimTemplates have the order, labels and annotations of the live object's.
// The list is immutable, and Helm charts put their version into it, so these differences would otherwise block every upgrade. The size
// and the StorageClass do not change. It does not modify its inputs, and returns any other object unchanged.
func WithLivePVCMetadata(sts, live map[string]any) map[string]any {
	own, existing := PVCTemplatesOf(sts), PVCTemplatesOf(live)
	if !IsKind(sts, "StatefulSet") || len(existing) == 0 || len(own) == 0 || len(own) != len(VolumeTemplatesOf(sts)) {
		return sts
	}
	var templates []any
	for _, v := range slices.Concat(VolumeTemplatesOf(live), VolumeTemplatesOf(sts)) {
		pvc, pending := own[v.Name]
		if !pending {
			continue
		}
		if delete(own, v.Name); existing[v.Name] != nil {
			pvc = withMetadataOf(pvc, existing[v.Name])
		}
		templates = append(templates, pvc)
	}
	return withNestedField(sts, templates, "spec", "volumeClaimTemplates")
}

// withMetadataOf returns a copy of a volume claim template with the labels and annotations of another, and its own StorageClass.
func withMetadataOf(pvc, other map[string]any) map[string]any {
	copyField := func(to map[string]any, parent, key string) map[string]any {
		fields := map[string]any{}
		maps.Copy(fields, nestedMap(to, parent))
		if fields[key] = nestedMap(other, parent)[key]; fields[key] == nil {
			delete(fields, key)
		}
		return withNestedField(to, fields, parent)
	}
	out := copyField(copyField(pvc, "metadata", "labels"), "metadata", "annotations")
	if !hasClassAnnotation(pvc) && !hasClassAnnotation(other) {
		return out
	}
	out = copyField(out, "spec", "storageClassName")
	if class := claimClass(pvc); class != claimClass(out) {
		return withPVCClass(out, class)
	}
	return out
}
