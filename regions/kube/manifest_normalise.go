package kube

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// normaliseValues rewrites the values of a built-in kind, such as quantities, in the API server's canonical form, without adding or
// removing fields. Other kinds are returned unchanged.
func normaliseValues(object *unstructured.Unstructured) *unstructured.Unstructured {
	typed, err := scheme.Scheme.New(object.GroupVersionKind())
	if err != nil {
		return object
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, typed); err != nil {
		return object
	}
	canonicalForm, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	if err != nil {
		return object
	}
	out := object.DeepCopy()
	copyCanonicalValues(out.Object, canonicalForm)
	return out
}

// copyCanonicalValues overwrites the values that exist in both maps.
func copyCanonicalValues(into, from map[string]any) {
	for key, value := range into {
		if other, ok := from[key]; ok {
			into[key] = canonicalValue(value, other)
		}
	}
}

func canonicalValue(value, other any) any {
	switch v := value.(type) {
	case map[string]any:
		if o, ok := other.(map[string]any); ok {
			copyCanonicalValues(v, o)
		}
		return v
	case []any:
		o, ok := other.([]any)
		for i := range v {
			if ok && len(o) == len(v) {
				v[i] = canonicalValue(v[i], o[i])
			}
		}
		return v
	}
	return other
}
