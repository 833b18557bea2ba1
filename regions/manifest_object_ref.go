package regions

import (
	"cmp"
	"strings"
)

// ObjectRef names one Kubernetes object.
type ObjectRef struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
}

// IsBuiltinKind reports whether the object has this kind in an API group without a dot. Custom resources can reuse kind names: OpenKruise
// has a StatefulSet, and Knative a Service.
func (r ObjectRef) IsBuiltinKind(kind string) bool {
	group, _, _ := strings.Cut(r.APIVersion, "/")
	return r.Kind == kind && !strings.Contains(group, ".")
}

// IsKind is ObjectRef.IsBuiltinKind for an unstructured object.
func IsKind(object map[string]any, kind string) bool {
	version, _ := object["apiVersion"].(string)
	has, _ := object["kind"].(string)
	return ObjectRef{APIVersion: version, Kind: has}.IsBuiltinKind(kind)
}

// String returns kind/name, with the namespace if there is one.
func (r ObjectRef) String() string {
	if r.Namespace == "" {
		return r.Kind + "/" + r.Name
	}
	return r.Kind + "/" + r.Namespace + "/" + r.Name
}

// Compare orders references by namespace, kind, name, API version.
func (r ObjectRef) Compare(other ObjectRef) int {
	return cmp.Or(
		cmp.Compare(r.Namespace, other.Namespace), cmp.Compare(r.Kind, other.Kind),
		cmp.Compare(r.Name, other.Name), cmp.Compare(r.APIVersion, other.APIVersion))
}
