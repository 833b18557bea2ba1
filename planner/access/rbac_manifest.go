package access

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// Subject is the identity that the permissions are granted to.
type Subject struct {
	Kind string // User, Group or ServiceAccount
	Name string
	// Namespace is set for a ServiceAccount.
	Namespace string
}

// ManifestForSubjects returns the roles of a mode, and a binding for each subject, so that granting them revokes no other subject's.
func ManifestForSubjects(mode Mode, s TargetCluster, required []Requirement, subjects []Subject) string {
	byNamespace := map[string][]Requirement{}
	for _, n := range required {
		byNamespace[n.Namespace] = append(byNamespace[n.Namespace], n)
	}
	name := fmt.Sprintf("quorate-%s-%s", s.Deployment, mode)
	var documents []string
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) {
		w := rbacWriter{mode: mode, name: name, namespace: namespace, deployment: s.Deployment}
		if mode == Init {
			w.name = "quorate-init"
		} else if namespace == "" {
			w.name = fmt.Sprintf("quorate-%s-%s-%s", s.Namespace, s.Deployment, mode) // unique in the cluster
		}
		documents = append(documents, w.renderRole(byNamespace[namespace]))
		for _, subject := range subjects {
			documents = append(documents, w.renderRoleBinding(subject))
		}
	}
	return strings.Join(documents, "---\n")
}

// rbacWriter renders the RBAC objects of one namespace, or the cluster-scoped ones if namespace is empty.
type rbacWriter struct {
	mode                        Mode
	name, namespace, deployment string
	text                        strings.Builder
}

func (w *rbacWriter) writeLine(format string, args ...any) {
	fmt.Fprintf(&w.text, format+"\n", args...)
}

func (w *rbacWriter) scopedKind(kind string) string {
	if w.namespace == "" {
		return "Cluster" + kind
	}
	return kind
}

func (w *rbacWriter) startObject(kind, name string) {
	w.text.Reset()
	w.writeLine("apiVersion: %s/v1\nkind: %s\nmetadata:\n  name: %q", rbacGroup, kind, name)
	if w.namespace != "" {
		w.writeLine("  namespace: %q", w.namespace)
	}
	w.writeLine("  labels: {app.kubernetes.io/name: quorate, app.kubernetes.io/instance: %q}", w.deployment)
}

func (w *rbacWriter) renderRole(required []Requirement) string {
	w.startObject(w.scopedKind("Role"), w.name)
	w.writeLine("rules:")
	for _, r := range mergeIntoRules(required) {
		w.writeLine("  # %s", r.reason)
		// Unquoted, an asterisk would be an alias in YAML.
		w.writeLine("  - apiGroups: [%q]\n    resources: [%s]", r.group, strings.Replace(r.resource, "*", `"*"`, 1))
		if len(r.names) > 0 {
			w.writeLine("    resourceNames: [%s]", joinQuoted(r.names))
		}
		w.writeLine("    verbs: [%s]", r.verbs)
	}
	return w.text.String()
}

func (w *rbacWriter) renderRoleBinding(s Subject) string {
	w.startObject(w.scopedKind("RoleBinding"), fmt.Sprintf("%s-%.5x", w.name, sha256.Sum256([]byte(s.Kind+"/"+s.Namespace+"/"+s.Name))))
	w.writeLine("roleRef: {apiGroup: %s, kind: %s, name: %q}", rbacGroup, w.scopedKind("Role"), w.name)
	w.writeLine("subjects:")
	if s.Kind == "ServiceAccount" {
		w.writeLine("  - {kind: ServiceAccount, name: %q, namespace: %q}", s.Name, s.Namespace)
	} else {
		w.writeLine("  - {apiGroup: %s, kind: %s, name: %q}", rbacGroup, s.Kind, s.Name)
	}
	return w.text.String()
}

type policyRule struct {
	group, resource, verbs, reason string
	names                          []string // sorted; empty: any
}

// mergeIntoRules merges the verbs for each object, and then the objects with the same verbs. The input must be sorted.
func mergeIntoRules(required []Requirement) []policyRule {
	type object struct{ group, resource, name string }
	verbs, reasons := map[object][]string{}, map[object][]string{}
	var order []object
	for _, n := range required {
		o := object{n.Group, n.Resource, n.Name}
		if verbs[o] == nil {
			order = append(order, o)
		}
		verbs[o] = append(verbs[o], n.Verb)
		if !slices.Contains(reasons[o], describeReason(n)) {
			reasons[o] = append(reasons[o], describeReason(n))
		}
	}
	var out []policyRule
	for _, o := range order {
		r := policyRule{group: o.group, resource: o.resource, verbs: strings.Join(verbs[o], ", "), reason: strings.Join(reasons[o], "; ")}
		last := len(out) - 1
		same := last >= 0 && o.name != "" && len(out[last].names) > 0 &&
			out[last].group == r.group && out[last].resource == r.resource && out[last].verbs == r.verbs && out[last].reason == r.reason
		switch {
		case same:
			out[last].names = append(out[last].names, o.name)
			continue
		case o.name != "":
			r.names = []string{o.name}
		}
		out = append(out, r)
	}
	slices.SortStableFunc(out, func(a, b policyRule) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.resource, b.resource))
	})
	return out
}

func describeReason(n Requirement) string {
	if n.Optional {
		return n.Why + " (optional)"
	}
	return n.Why
}

func joinQuoted(names []string) string {
	out := lists.Map(names, func(n string) string { return fmt.Sprintf("%q", n) })
	return strings.Join(out, ", ")
}
