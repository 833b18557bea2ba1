package kube

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// skipEscalationRejections turns rejections by RBAC's escalation check into client-side comparisons, because they say nothing about the
// object. Unless a user has the escalate or bind verb, the API server requires that they hold the permissions of a role, and that a
// binding's role exists (kubernetes.io, "Privilege escalation prevention").
//
// A new binding to a role outside the overlay stays rejected: the permission check before a run covers only the overlay's roles.
func skipEscalationRejections(states []regions.ObjectState) {
	for i := range states {
		s := &states[i]
		if s.Rejected == "" || !isRBACObject(s.Ref) {
			continue
		}
		role := findBoundRole(states, *s)
		switch {
		case role == nil && s.Live == nil && strings.HasSuffix(s.Ref.Kind, "Binding"):
		case strings.Contains(s.Rejected, "attempting to grant RBAC permissions not currently held"):
			s.Rejected, s.ClientSide = "", "no permission for a dry run: the object grants permissions that this user does not hold"
		case role != nil && role.Live == nil && strings.HasSuffix(s.Rejected, `" not found`):
			s.Rejected, s.ClientSide = "", role.Ref.Kind+" "+role.Ref.Name+" does not exist yet"
		}
	}
}

func isRBACObject(ref regions.ObjectRef) bool {
	return strings.HasPrefix(ref.APIVersion, rbacv1.GroupName+"/")
}

// findBoundRole returns the role that a binding refers to, or nil if it is not among the states.
func findBoundRole(states []regions.ObjectState, binding regions.ObjectState) *regions.ObjectState {
	ref, _, _ := unstructured.NestedStringMap(binding.After, "roleRef")
	at := slices.IndexFunc(states, func(s regions.ObjectState) bool {
		return isRBACObject(s.Ref) && s.Ref.Kind == ref["kind"] && s.Ref.Name == ref["name"] &&
			(s.Ref.Namespace == "" || s.Ref.Namespace == binding.Ref.Namespace)
	})
	if at < 0 {
		return nil
	}
	return &states[at]
}
