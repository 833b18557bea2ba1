package access

import "quorate.dev/quorate/regions"

// leave adds the permissions that a run needs in a cluster that it removes. Apply and DestroyData together grant them, if their manifests
// were generated while the topology still listed the cluster.
func (b *needs) leave() {
	b.destroy()
	b.lock()
	b.forgotten()
	b.memberList("update")
	b.here("to create the deployment lock (RBAC cannot restrict create by name)", coordination, "leases", "", "create")
	if ca := regions.CAName(b.site.Deployment); b.site.Secure && !b.site.BringsCertificates {
		b.add("to check whether this cluster holds the CA's private key", false, core, "secrets", "", ca, "get")
		b.add("to delete the CA's private key, if this cluster holds it", true, core, "secrets", ca, ca, "delete")
	}
}
