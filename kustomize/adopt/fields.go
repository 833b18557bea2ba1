package adopt

import "quorate.dev/quorate/regions"

// at returns the value at a path, or nil.
func at(object any, path ...string) any {
	for _, key := range path {
		m, ok := object.(map[string]any)
		if !ok {
			return nil
		}
		object = m[key]
	}
	return object
}

func text(object any, path ...string) string {
	s, _ := at(object, path...).(string)
	return s
}

func fields(object any, path ...string) map[string]any {
	m, _ := at(object, path...).(map[string]any)
	return m
}

// items returns the objects in a list and skips other elements.
func items(object any, path ...string) []map[string]any {
	list, _ := at(object, path...).([]any)
	var out []map[string]any
	for _, item := range list {
		if m, ok := item.(map[string]any); ok {
			out = append(out, m)
		}
	}
	return out
}

func texts(object any, path ...string) []string {
	list, _ := at(object, path...).([]any)
	var out []string
	for _, item := range list {
		if s, ok := item.(string); ok {
			out = append(out, s)
		}
	}
	return out
}

// number accepts any numeric type that a JSON decoder produces.
func number(object any, otherwise int, path ...string) int {
	switch n := at(object, path...).(type) {
	case int64:
		return int(n)
	case float64:
		return int(n)
	case int:
		return n
	}
	return otherwise
}

func nameOf(object map[string]any) string { return text(object, "metadata", "name") }

func ofKind(objects []map[string]any, kind string) []map[string]any {
	var out []map[string]any
	for _, o := range objects {
		if regions.IsKind(o, kind) || text(o, "kind") == kind && text(o, "apiVersion") == "rbac.authorization.k8s.io/v1" {
			out = append(out, o)
		}
	}
	return out
}

func copied(v any) any {
	switch v := v.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, value := range v {
			out[key] = copied(value)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, value := range v {
			out[i] = copied(value)
		}
		return out
	}
	return v
}

// named returns nil if there is no match.
func named(objects []map[string]any, kind, name string) map[string]any {
	for _, o := range ofKind(objects, kind) {
		if nameOf(o) == name {
			return o
		}
	}
	return nil
}
