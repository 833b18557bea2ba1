package access

import "quorate.dev/quorate/regions"

// certificates adds the permissions to issue the replicas' certificates and to verify that the replicas present them.
func (b *needs) certificates() {
	if b.site.Secure || b.site.OwnCertificates {
		b.here("to check which certificate a replica presents", core, "pods/portforward", "", "get", "create")
	}
	if !b.site.Secure {
		return
	}
	name := regions.CertificatesName(b.site.Deployment)
	b.here("to store the replicas' public certificates (no private keys)", core, "configmaps", name, "create", "patch")
	if len(b.site.CertificatesIssued) > 0 && !b.site.CertificatesHandedOn {
		const why = "to check whether cert-manager renews the issuer's CA automatically"
		b.add(why, true, "cert-manager.io", "issuers", b.site.Namespace, "", "get")
		b.add(why, true, "cert-manager.io", "clusterissuers", "", "", "get")
		b.add(why, true, "cert-manager.io", "certificates", b.site.Namespace, "", "list")
		b.add(why, true, "cert-manager.io", "certificates", "cert-manager", "", "list")
	}
	for _, file := range b.site.CertificatesIssued {
		b.here("to read the certificates issued by cert-manager", core, "secrets", regions.IssuedName(b.site.Deployment, file), "get")
		if b.site.CertificatesHandedOn {
			b.here("to read the certificates issued by cert-manager", core, "secrets", regions.FilledName(b.site.Deployment, file), "get")
			b.here("to distribute the certificates issued by cert-manager", core, "secrets", regions.IssuedName(b.site.Deployment, file),
				"create", "patch")
		}
	}
	switch {
	case len(b.site.CertificatesIssued) > 0:
		b.here("to write the CA bundle that the replicas trust", core, "secrets", name, "create", "patch")
		return
	case b.site.BringsCertificates:
		b.here("to read the certificates that you provide", core, "secrets", name, "get")
		return
	}
	b.here("to manage the replicas' certificates", core, "secrets", name, "get", "create", "patch")
	// The CA's namespace does not exist yet when these permissions are granted, so it cannot contain a Role.
	ca := regions.CAName(b.site.Deployment)
	const why = "to access the CA's private key, which is stored in a separate namespace"
	b.add(why, false, core, "secrets", "", ca, "get")
	if b.site.KeepsCA {
		b.add(why, false, core, "namespaces", "", ca, "get", "create", "patch")
		b.add(why, false, core, "secrets", "", ca, "create", "patch")
	}
}
