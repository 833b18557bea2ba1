package access

import "quorate.dev/quorate/regions"

// secret adds optional permissions to read the DNS server credentials and the replicas' certificates, which a plan may have to reissue.
// With certificates from the user's manifests, it adds listing CronJobs.
func (b *needs) secret() {
	if b.site.Secure {
		b.add("to check that the certificates that the pods mount match the ones that quorate recorded", true, core, "secrets",
			b.site.Namespace,
			regions.CertificatesName(b.site.Deployment), "get")
	}
	if b.site.OwnCertificates {
		b.add("to detect CronJobs that rotate the certificates", true, batch, "cronjobs", b.site.Namespace, "", "list")
	}
	if b.site.Inside {
		b.add("to check which DNS server credentials are due for renewal", true, core, "secrets", b.site.Namespace,
			regions.CredentialsName(b.site.Deployment), "get")
	}
}

// accounts adds the permissions to create the per-cluster ServiceAccounts, which are not in the overlay. The permissions that these
// accounts hold are already covered by the overlay's Role.
func (b *needs) accounts() {
	const why = "to create one ServiceAccount for each remote cluster's DNS server, so that credentials can be revoked per cluster; " +
		"without this permission the DNS servers share one ServiceAccount"
	made := regions.PublisherObjects(b.site.Deployment, b.site.Namespace)
	for _, other := range b.site.Others {
		made = append(made, regions.HolderObjects(b.site.Deployment, b.site.Namespace, other)...)
		name := regions.NameServerAccount(b.site.Deployment, other)
		b.add(why, true, core, "serviceaccounts/token", b.site.Namespace, name, "create")
		b.add("to revoke DNS server credentials (quorate dns credentials --revoke)", true, core, "serviceaccounts", b.site.Namespace,
			name, "get", "delete")
	}
	for _, object := range made {
		p := placeOf(refOf(object))
		b.add(why, true, p.group, p.resource, p.namespace, p.name, "create", "patch")
	}
	b.add(why, true, core, "configmaps", b.site.Namespace, regions.CredentialsName(b.site.Deployment), "create", "patch")
}
