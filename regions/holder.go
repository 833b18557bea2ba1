package regions

import "strings"

// NameServerAccount returns the name of the ServiceAccount with which the DNS server of the holder cluster watches another cluster.
// Deployment and cluster names contain no dots, so the name is unique.
func NameServerAccount(deployment, holder string) string {
	return NameServerName(deployment) + "." + holder
}

// HolderOf returns the cluster whose DNS server uses this ServiceAccount exclusively. It returns false for other accounts, such as the
// legacy shared one.
func HolderOf(deployment, account string) (holder string, own bool) {
	return strings.CutPrefix(account, NameServerName(deployment)+".")
}

// HolderObjects returns a holder's ServiceAccount and its RBAC in the watched cluster. They are created with the first token, and are not
// part of any overlay.
func HolderObjects(deployment, namespace, holder string) []map[string]any {
	name := NameServerAccount(deployment, holder)
	account := nameServerObject("v1", "ServiceAccount", deployment, namespace, name)
	account["automountServiceAccountToken"] = false
	return append([]map[string]any{account}, granted(deployment, namespace, name, name,
		rule("discovery.k8s.io", "endpointslices", "", "get", "list", "watch"),
		rule("", "configmaps", RecordName(deployment), "get", "list", "watch"),
		rule("", "serviceaccounts/token", name, "create"), // to renew the token before it expires
	)...)
}

// PublisherObjects returns the RBAC that lets the DNS server pods publish their credentials' expiry in a ConfigMap, for users who cannot
// read the Secret. The ConfigMap has the Secret's name.
func PublisherObjects(deployment, namespace string) []map[string]any {
	name := CredentialsName(deployment)
	return granted(deployment, namespace, name, NameServerPodAccount(deployment), rule("", "configmaps", name, "create", "patch"))
}

func granted(deployment, namespace, name, account string, rules ...any) []map[string]any {
	const rbac = "rbac.authorization.k8s.io"
	role := nameServerObject(rbac+"/v1", "Role", deployment, namespace, name)
	role["rules"] = rules
	binding := nameServerObject(rbac+"/v1", "RoleBinding", deployment, namespace, name)
	binding["roleRef"] = map[string]any{"apiGroup": rbac, "kind": "Role", "name": name}
	binding["subjects"] = []any{map[string]any{"kind": "ServiceAccount", "name": account, "namespace": namespace}}
	return []map[string]any{role, binding}
}

func rule(group, resource, name string, verbs ...any) map[string]any {
	out := map[string]any{"apiGroups": []any{group}, "resources": []any{resource}, "verbs": verbs}
	if name != "" {
		out["resourceNames"] = []any{name}
	}
	return out
}

func nameServerObject(apiVersion, kind, deployment, namespace, name string) map[string]any {
	return map[string]any{"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{
		"name": name, "namespace": namespace, "labels": map[string]any{
			"app.kubernetes.io/name": "quorate-dns", "app.kubernetes.io/instance": deployment,
			"app.kubernetes.io/component": NameServerComponent, "app.kubernetes.io/managed-by": "quorate",
		},
	}}
}
