package access

import "quorate.dev/quorate/regions"

// secret adds optional rights to read Secrets: the credentials of the name server and the certificates of the replicas, since a
// plan may have to issue new ones. With certificates of the user's own, a plan lists CronJobs instead.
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

// accounts adds what is created beside the overlay when a cluster gets its first token. The other rights of these accounts are
// also granted by the overlay's own Role.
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
