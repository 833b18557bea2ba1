package access

import "quorate.dev/quorate/regions"

// certificates adds what it takes to issue the replicas' certificates, and to see that the replicas show them.
func (b *needs) certificates() {
	if b.site.Secure || b.site.OwnCertificates {
		b.here("to see which certificate a replica shows", core, "pods/portforward", "", "get", "create")
	}
	if !b.site.Secure {
		return
	}
	name := regions.CertificatesName(b.site.Deployment)
	b.here("the certificates of the replicas, without their keys", core, "configmaps", name, "create", "patch")
	if len(b.site.CertificatesIssued) > 0 && !b.site.CertificatesHandedOn {
		const why = "whether cert-manager renews the issuer's authority by itself"
		b.add(why, true, "cert-manager.io", "issuers", b.site.Namespace, "", "get")
		b.add(why, true, "cert-manager.io", "clusterissuers", "", "", "get")
		b.add(why, true, "cert-manager.io", "certificates", b.site.Namespace, "", "list")
		b.add(why, true, "cert-manager.io", "certificates", "cert-manager", "", "list")
	}
	for _, file := range b.site.CertificatesIssued {
		b.here("the certificates that cert-manager issued", core, "secrets", regions.IssuedName(b.site.Deployment, file), "get")
		if b.site.CertificatesHandedOn {
			b.here("the certificates that cert-manager issued", core, "secrets", regions.FilledName(b.site.Deployment, file), "get")
			b.here("to hand on the certificates that cert-manager issued", core, "secrets", regions.IssuedName(b.site.Deployment, file),
				"create", "patch")
		}
	}
	switch {
	case len(b.site.CertificatesIssued) > 0:
		b.here("whom the replicas trust", core, "secrets", name, "create", "patch")
		return
	case b.site.BringsCertificates:
		b.here("the certificates that you brought", core, "secrets", name, "get")
		return
	}
	b.here("the certificates of the replicas", core, "secrets", name, "get", "create", "patch")
	// The namespace does not exist when these rights are granted, so there can be no Role in it.
	ca := regions.CAName(b.site.Deployment)
	const why = "the key that signs the certificates, in a namespace of its own"
	b.add(why, false, core, "secrets", "", ca, "get")
	if b.site.KeepsCA {
		b.add(why, false, core, "namespaces", "", ca, "get", "create", "patch")
		b.add(why, false, core, "secrets", "", ca, "create", "patch")
	}
}
