package manifest

import (
	"encoding/json"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions/load"
)

const (
	// MaxAnnotationBytes limits the keys and values of an object's annotations (TotalAnnotationSizeLimitB in k8s.io/apimachinery).
	MaxAnnotationBytes = 256 << 10
	// maxStoredBytes is the default of etcd's --max-request-bytes.
	maxStoredBytes = 1536 << 10
)

// ClientSideApplyBytes returns the size of an object's annotations once `kubectl apply` has added its copy of the object to them.
func ClientSideApplyBytes(object map[string]any) int {
	own, metadata, applied := map[string]any{}, map[string]any{}, maps.Clone(object)
	maps.Copy(own, nestedMap(object, "metadata", "annotations"))
	delete(own, corev1.LastAppliedConfigAnnotation)
	maps.Copy(metadata, nestedMap(object, "metadata"))
	metadata["annotations"], applied["metadata"] = own, metadata
	text, _ := json.Marshal(applied) // it was decoded from JSON
	return annotationBytes(own) + len(corev1.LastAppliedConfigAnnotation) + len(text) + len("\n")
}

func annotationBytes(annotations map[string]any) (total int) {
	for key, value := range annotations {
		text, _ := value.(string)
		total += len(key) + len(text)
	}
	return total
}

// checkSize reports the most serious size limit that an object exceeds.
func checkSize(object map[string]any) []Finding {
	applied := ClientSideApplyBytes(object)
	if applied <= MaxAnnotationBytes { // the other limits are at least as high
		return nil
	}
	data := 0
	for _, f := range configFilesOf(object) {
		data += len(f.content)
	}
	annotations := max(annotationBytes(nestedMap(object, "metadata", "annotations")),
		annotationBytes(nestedMap(object, "spec", "template", "metadata", "annotations")))
	kind, _ := object["kind"].(string)
	finding := func(subject, format string, size, limit int, hint string) []Finding {
		return []Finding{{
			Code: load.CodeObjectTooLarge, Kind: kind, Name: objectName(object), Subject: subject, Advisory: true, Hint: hint,
			Message: fmt.Sprintf(format, size, limit),
		}}
	}
	switch {
	case data > corev1.MaxSecretSize:
		return finding("data", "its data has %d bytes, but the API server accepts at most %d", data, corev1.MaxSecretSize,
			"split it into several objects, or put the files into an image")
	case annotations > MaxAnnotationBytes:
		return finding("annotations", "its annotations have %d bytes, but the API server accepts at most %d", annotations,
			MaxAnnotationBytes, "move the large values to a ConfigMap")
	case data == 0 && applied > maxStoredBytes: // etcd stores the data without JSON's escaping
		return finding("object", "it has about %d bytes, but a cluster stores at most %d by default", applied, maxStoredBytes,
			"split it into several objects")
	}
	return finding("client-side apply", "client-side apply needs %d bytes of annotations, but the API server accepts at most %d, so "+
		"`kubectl apply` and Argo CD's default sync fail", applied, MaxAnnotationBytes,
		"split it into several objects, or use server-side apply: `quorate apply`, `kubectl apply --server-side`, or Argo CD's "+
			"ServerSideApply=true")
}
