package regions

import (
	"cmp"
	"strings"
)

// Permission is one action on an API server, in RBAC terms (rbac.authorization.k8s.io/v1, PolicyRule).
type Permission struct {
	Verb     string `json:"verb"`
	Group    string `json:"group"`    // the API group; empty for core
	Resource string `json:"resource"` // plural, with the subresource: pods/exec
	// Namespace is empty for cluster-wide actions and cluster-scoped objects. The authorizer treats a Namespace object as being in the
	// namespace of its own name.
	Namespace string `json:"namespace,omitempty"`
	// Name restricts the permission to one object; empty means any.
	Name string `json:"name,omitempty"`
}

// String returns a phrase such as "patch statefulsets.apps bank in namespace bank".
func (r Permission) String() string {
	var text strings.Builder
	text.WriteString(r.Verb + " " + r.Resource)
	if r.Group != "" {
		text.WriteString("." + r.Group)
	}
	if r.Name != "" {
		text.WriteString(" " + r.Name)
	}
	if r.Namespace != "" {
		return text.String() + " in namespace " + r.Namespace
	}
	return text.String() + " cluster-wide"
}

// Compare orders permissions by namespace, group, resource, name and verb.
func (r Permission) Compare(o Permission) int {
	return cmp.Or(cmp.Compare(r.Namespace, o.Namespace), cmp.Compare(r.Group, o.Group),
		cmp.Compare(r.Resource, o.Resource), cmp.Compare(r.Name, o.Name), cmp.Compare(r.Verb, o.Verb))
}
