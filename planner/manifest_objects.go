package planner

import (
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// RefOf returns the reference of an object.
func RefOf(object map[string]any) regions.ObjectRef {
	metadata, _ := object["metadata"].(map[string]any)
	text := func(m map[string]any, key string) string { s, _ := m[key].(string); return s }
	return regions.ObjectRef{
		APIVersion: text(object, "apiVersion"), Kind: text(object, "kind"),
		Namespace: text(metadata, "namespace"), Name: text(metadata, "name"),
	}
}

// fieldText returns the value at a dotted path as one line, or "" if it is absent.
func fieldText(object map[string]any, path string) string {
	key, rest, nested := strings.Cut(path, ".")
	if nested {
		inner, _ := object[key].(map[string]any)
		return fieldText(inner, rest)
	}
	switch v := object[key].(type) {
	case nil:
		return ""
	case string:
		return v
	default:
		return compactJSON(v)
	}
}

// sameObjectNamespaceOptional also matches if only one of the references has a namespace.
func sameObjectNamespaceOptional(a, b regions.ObjectRef) bool {
	if a.Namespace == "" || b.Namespace == "" {
		a.Namespace, b.Namespace = "", ""
	}
	return sameObject(a, b)
}

// sameObject ignores the API version, since an object may be served under several.
func sameObject(a, b regions.ObjectRef) bool {
	return a.Kind == b.Kind && a.Namespace == b.Namespace && a.Name == b.Name && apiGroup(a) == apiGroup(b)
}

func apiGroup(ref regions.ObjectRef) string {
	g, _, found := strings.Cut(ref.APIVersion, "/")
	if !found {
		return ""
	}
	return g
}

// isNeverPruned exempts the namespaces of the schedules, which the prune step deletes only if that loses nothing.
func isNeverPruned(deployment string) func(regions.ObjectRef) bool {
	return func(ref regions.ObjectRef) bool { return mayHoldData(ref) && !schedules.IsNamespace(deployment, ref) }
}

// mayHoldData checks only the kind, because StatefulSets that are not pools have volumes too.
func mayHoldData(ref regions.ObjectRef) bool {
	switch ref.Kind {
	case "StatefulSet", "Namespace", "PersistentVolumeClaim", "PersistentVolume":
		return true
	}
	return false
}

func findStatefulSetObject(objects []regions.ObjectState, name string) *regions.ObjectState {
	for i := range objects {
		if objects[i].Ref.IsBuiltinKind("StatefulSet") && objects[i].Ref.Name == name {
			return &objects[i]
		}
	}
	return nil
}

// comparableLiveObject returns the live object in a form that can be compared with After. Without a dry run, After lacks the API server's
// defaults, so only its own fields are compared.
func comparableLiveObject(o regions.ObjectState) map[string]any {
	if o.Live == nil || o.ClientSide == "" && o.Rejected == "" {
		return o.Live
	}
	reduced, _ := restrictToFieldsOf(o.Live, o.After).(map[string]any)
	return reduced
}
