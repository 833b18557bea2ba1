package access

import "quorate.dev/quorate/regions"

// addCertificateManagement adds the permissions to issue the replicas' certificates and to verify that the replicas present them.
func (b *requirementsBuilder) addCertificateManagement() {
	if b.cluster.Secure || b.cluster.UsesUserCertificates {
		b.addNamespaced("to check which certificate a replica presents", coreGroup, "pods/portforward", "", "get", "create")
	}
	if !b.cluster.Secure {
		return
	}
	name := regions.CertificatesName(b.cluster.Deployment)
	b.addNamespaced("to store the replicas' public certificates (no private keys)", coreGroup, "configmaps", name, "create", "patch")
	if len(b.cluster.CertificatesIssued) > 0 && !b.cluster.CertificatesHandedOn {
		const reason = "to check whether cert-manager renews the issuer's CA automatically"
		b.addVerbs(reason, true, "cert-manager.io", "issuers", b.cluster.Namespace, "", "get")
		b.addVerbs(reason, true, "cert-manager.io", "clusterissuers", "", "", "get")
		b.addVerbs(reason, true, "cert-manager.io", "certificates", b.cluster.Namespace, "", "list")
		b.addVerbs(reason, true, "cert-manager.io", "certificates", "cert-manager", "", "list")
	}
	for _, file := range b.cluster.CertificatesIssued {
		b.addNamespaced("to read the certificates issued by cert-manager", coreGroup, "secrets",
			regions.IssuedSecretName(b.cluster.Deployment, file), "get")
		if b.cluster.CertificatesHandedOn {
			b.addNamespaced("to read the certificates issued by cert-manager", coreGroup, "secrets",
				regions.StagingSecretName(b.cluster.Deployment, file), "get")
			b.addNamespaced("to distribute the certificates issued by cert-manager", coreGroup, "secrets",
				regions.IssuedSecretName(b.cluster.Deployment, file),
				"create", "patch")
		}
	}
	switch {
	case len(b.cluster.CertificatesIssued) > 0:
		b.addNamespaced("to write the CA bundle that the replicas trust", coreGroup, "secrets", name, "create", "patch")
		return
	case b.cluster.BringsCertificates:
		b.addNamespaced("to read the certificates that you provide", coreGroup, "secrets", name, "get")
		return
	}
	b.addNamespaced("to manage the replicas' certificates", coreGroup, "secrets", name, "get", "create", "patch")
	// Any cluster may have a copy of the CA, but only some need its namespace, so reading it cannot depend on a Role.
	ca := regions.CASecretName(b.cluster.Deployment)
	const reason = "to access the CA's private key, which is stored in a separate namespace"
	b.addVerbs(reason, false, coreGroup, "secrets", "", ca, "get")
	if b.cluster.KeepsCA {
		b.addVerbs(reason, false, coreGroup, "namespaces", "", ca, "get", "patch")
		// In another namespace, a Secret of that name could receive the token of any ServiceAccount.
		b.addVerbs(reason, false, coreGroup, "secrets", ca, ca, "create", "patch")
	}
}
