package access

import "quorate.dev/quorate/regions"

// addSecretReads adds optional permissions to read the DNS server credentials and the replicas' certificates, which a plan may have to
// reissue. With certificates from the user's manifests, it adds listing CronJobs.
func (b *requirementsBuilder) addSecretReads() {
	b.addGeneratedSecretAccess("get")
	b.addWebhookSecretAccess(true, "get")
	if b.cluster.Secure {
		b.addVerbs("to check that the certificates that the pods mount match the ones that quorate recorded", true, coreGroup, "secrets",
			b.cluster.Namespace,
			regions.CertificatesName(b.cluster.Deployment), "get")
	}
	if b.cluster.UsesUserCertificates {
		b.addVerbs("to detect CronJobs that rotate the certificates", true, batchGroup, "cronjobs", b.cluster.Namespace, "", "list")
	}
	if b.cluster.Inside {
		b.addVerbs("to check which DNS server credentials are due for renewal", true, coreGroup, "secrets", b.cluster.Namespace,
			regions.CredentialsSecretName(b.cluster.Deployment), "get")
	}
}

// addDNSServiceAccounts adds the permissions to create the per-cluster ServiceAccounts, which are not in the overlay. The permissions
// that these accounts hold are already covered by the overlay's Role.
func (b *requirementsBuilder) addDNSServiceAccounts() {
	const reason = "to create one ServiceAccount for each remote cluster's DNS server, so that credentials can be revoked per cluster; " +
		"without this permission the DNS servers share one ServiceAccount"
	created := regions.CredentialStatusRBAC(b.cluster.Deployment, b.cluster.Namespace)
	for _, other := range b.cluster.Others {
		created = append(created, regions.PerClusterDNSAccountRBAC(b.cluster.Deployment, b.cluster.Namespace, other)...)
		name := regions.PerClusterDNSAccount(b.cluster.Deployment, other)
		b.addVerbs(reason, true, coreGroup, "serviceaccounts/token", b.cluster.Namespace, name, "create")
		b.addVerbs("to revoke DNS server credentials (quorate dns credentials --revoke)", true, coreGroup, "serviceaccounts",
			b.cluster.Namespace,
			name, "get", "delete")
	}
	for _, object := range created {
		p := apiResourceOf(objectRefOf(object))
		b.addVerbs(reason, true, p.group, p.resource, p.namespace, p.name, "create", "patch")
	}
	b.addVerbs(reason, true, coreGroup, "configmaps", b.cluster.Namespace, regions.CredentialsSecretName(b.cluster.Deployment),
		"create", "patch")
}
