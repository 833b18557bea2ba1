package subprocess

import "regexp"

// WithCANamespace prepends the namespace that an administrator must create for the output of `quorate rbac`, if it has a Role for the CA.
func WithCANamespace(roles string) string {
	found := regexp.MustCompile(`namespace: "(quorate-[-\w]+-ca)"`).FindStringSubmatch(roles)
	if found == nil {
		return roles
	}
	return "apiVersion: v1\nkind: Namespace\nmetadata: {name: " + found[1] + "}\n---\n" + roles
}
