package access

import "quorate.dev/quorate/regions"

// addClusterRemoval adds the permissions that a run needs in a cluster that it removes. Apply and DestroyData together grant them, if
// their manifests were generated while the topology still listed the cluster.
func (b *requirementsBuilder) addClusterRemoval() {
	b.addDestroy()
	b.addDisruptionPermissions()
	b.addStateDeletion()
	b.addMemberListAccess("update")
	b.addNamespaced("to create the deployment lock (RBAC cannot restrict create by name)", coordinationGroup, "leases", "", "create")
	if ca := regions.CASecretName(b.cluster.Deployment); b.cluster.Secure && !b.cluster.BringsCertificates {
		b.addVerbs("to check whether this cluster holds the CA's private key", false, coreGroup, "secrets", "", ca, "get")
		b.addVerbs("to delete the CA's private key, if this cluster holds it", true, coreGroup, "secrets", ca, ca, "delete")
	}
}
