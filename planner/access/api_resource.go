package access

import (
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"quorate.dev/quorate/regions"
)

// apiResource identifies an object in the terms that RBAC uses.
type apiResource struct{ kind, group, resource, namespace, name string }

// apiResourceOf derives the resource from the kind by Kubernetes naming conventions, because API discovery may be unavailable.
func apiResourceOf(ref regions.ObjectRef) apiResource {
	kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind)
	resource, _ := meta.UnsafeGuessKindToResource(kind)
	p := apiResource{kind: ref.Kind, group: kind.Group, resource: resource.Resource, namespace: ref.Namespace, name: ref.Name}
	if ref.Kind == "Namespace" && kind.Group == coreGroup {
		p.namespace = ref.Name
	}
	return p
}

func objectRefOf(object map[string]any) regions.ObjectRef {
	text := func(m map[string]any, key string) string { s, _ := m[key].(string); return s }
	metadata, _ := object["metadata"].(map[string]any)
	return regions.ObjectRef{
		APIVersion: text(object, "apiVersion"), Kind: text(object, "kind"),
		Namespace: text(metadata, "namespace"), Name: text(metadata, "name"),
	}
}
