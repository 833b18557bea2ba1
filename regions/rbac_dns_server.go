package regions

// PerClusterDNSAccount returns the name of the ServiceAccount with which the DNS server of the holder cluster watches another cluster.
// Deployment and cluster names contain no dots, so the name is unique.
func PerClusterDNSAccount(deployment, holder string) string {
	return DNSServerName(deployment) + "." + holder
}

// PerClusterDNSAccountRBAC returns a holder's ServiceAccount and its RBAC in the watched cluster. They are created with the first token,
// and are not part of any overlay.
func PerClusterDNSAccountRBAC(deployment, namespace, holder string) []map[string]any {
	name := PerClusterDNSAccount(deployment, holder)
	account := newDNSServerObject("v1", "ServiceAccount", deployment, namespace, name)
	account["automountServiceAccountToken"] = false
	return append([]map[string]any{account}, roleAndBinding(deployment, namespace, name, name,
		policyRule("discovery.k8s.io", "endpointslices", "", "get", "list", "watch"),
		policyRule("", "configmaps", StateConfigMapName(deployment), "get", "list", "watch"),
		policyRule("", "serviceaccounts/token", name, "create"), // to renew the token before it expires
	)...)
}

// CredentialStatusRBAC returns the RBAC that lets the DNS server pods publish their credentials' expiry in a ConfigMap, for users who
// cannot read the Secret. The ConfigMap has the Secret's name.
func CredentialStatusRBAC(deployment, namespace string) []map[string]any {
	name := CredentialsSecretName(deployment)
	return roleAndBinding(deployment, namespace, name, DNSServerPodAccount(deployment), policyRule("", "configmaps", name, "create",
		"patch"))
}

func roleAndBinding(deployment, namespace, name, account string, rules ...any) []map[string]any {
	const rbac = "rbac.authorization.k8s.io"
	role := newDNSServerObject(rbac+"/v1", "Role", deployment, namespace, name)
	role["rules"] = rules
	binding := newDNSServerObject(rbac+"/v1", "RoleBinding", deployment, namespace, name)
	binding["roleRef"] = map[string]any{"apiGroup": rbac, "kind": "Role", "name": name}
	binding["subjects"] = []any{map[string]any{"kind": "ServiceAccount", "name": account, "namespace": namespace}}
	return []map[string]any{role, binding}
}

func policyRule(group, resource, name string, verbs ...any) map[string]any {
	out := map[string]any{"apiGroups": []any{group}, "resources": []any{resource}, "verbs": verbs}
	if name != "" {
		out["resourceNames"] = []any{name}
	}
	return out
}

func newDNSServerObject(apiVersion, kind, deployment, namespace, name string) map[string]any {
	return map[string]any{"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{
		"name": name, "namespace": namespace, "labels": map[string]any{
			"app.kubernetes.io/name": "quorate-dns", "app.kubernetes.io/instance": deployment,
			"app.kubernetes.io/component": DNSServerComponent, "app.kubernetes.io/managed-by": "quorate",
		},
	}}
}
