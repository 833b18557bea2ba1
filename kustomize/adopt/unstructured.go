package adopt

import "quorate.dev/quorate/regions"

// nestedField returns the value at a path, or nil.
func nestedField(object any, path ...string) any {
	for _, key := range path {
		m, ok := object.(map[string]any)
		if !ok {
			return nil
		}
		object = m[key]
	}
	return object
}

func nestedString(object any, path ...string) string {
	s, _ := nestedField(object, path...).(string)
	return s
}

func nestedMap(object any, path ...string) map[string]any {
	m, _ := nestedField(object, path...).(map[string]any)
	return m
}

// nestedObjects returns the objects in a list and skips other elements.
func nestedObjects(object any, path ...string) []map[string]any {
	list, _ := nestedField(object, path...).([]any)
	var out []map[string]any
	for _, item := range list {
		if m, ok := item.(map[string]any); ok {
			out = append(out, m)
		}
	}
	return out
}

func nestedStrings(object any, path ...string) []string {
	list, _ := nestedField(object, path...).([]any)
	var out []string
	for _, item := range list {
		if s, ok := item.(string); ok {
			out = append(out, s)
		}
	}
	return out
}

// nestedInt accepts any numeric type that a JSON decoder produces.
func nestedInt(object any, fallback int, path ...string) int {
	switch n := nestedField(object, path...).(type) {
	case int64:
		return int(n)
	case float64:
		return int(n)
	case int:
		return n
	}
	return fallback
}

func objectName(object map[string]any) string { return nestedString(object, "metadata", "name") }

func filterByKind(objects []map[string]any, kind string) []map[string]any {
	var out []map[string]any
	for _, o := range objects {
		if regions.IsKind(o, kind) || nestedString(o, "kind") == kind && nestedString(o, "apiVersion") == "rbac.authorization.k8s.io/v1" {
			out = append(out, o)
		}
	}
	return out
}

func deepCopyJSON(v any) any {
	switch v := v.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, value := range v {
			out[key] = deepCopyJSON(value)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, value := range v {
			out[i] = deepCopyJSON(value)
		}
		return out
	}
	return v
}

// findObject returns nil if there is no match.
func findObject(objects []map[string]any, kind, name string) map[string]any {
	for _, o := range filterByKind(objects, kind) {
		if objectName(o) == name {
			return o
		}
	}
	return nil
}
