package access

import "quorate.dev/quorate/regions"

// addDrill adds the permissions for a drill, which does not apply the overlay but creates self-expiring objects that block or isolate pods
// (regions/kube/drill_faults.go).
func (b *requirementsBuilder) addDrill() {
	b.addStateReads()
	b.addPVReads()
	b.addEndpointSliceWatch()
	b.addDisruptionPermissions()
	for _, o := range b.cluster.Objects {
		if p := apiResourceOf(objectRefOf(o)); p.kind == "ConfigMap" {
			b.addVerbs("to check the database's configuration before a \"full-restart\" drill", true, p.group, p.resource, p.namespace,
				p.name, "get")
		}
	}
	if b.cluster.Secure && !b.cluster.BringsCertificates && len(b.cluster.CertificatesIssued) == 0 { // its pods can mount it anyway
		b.addVerbs("to check that a recreated pod can mount its certificates", true, coreGroup, "secrets", b.cluster.Namespace,
			regions.CertificatesName(b.cluster.Deployment), "get")
	}
	name := regions.DrillObjectName(b.cluster.Deployment)
	b.addNamespaced("to create the Job that reverts a drill if quorate is interrupted (RBAC cannot restrict create by name)",
		batchGroup, "jobs", "",
		"create")
	b.addNamespaced("to manage the Job that reverts a drill if quorate is interrupted", batchGroup, "jobs", name, "get", "patch", "delete")
	b.addNamespaced("to create the ResourceQuota that blocks pod creation during a drill (RBAC cannot restrict create by name)", coreGroup,
		"resourcequotas", "", "create")
	b.addNamespaced("to delete the ResourceQuota that blocks pod creation during a drill", coreGroup, "resourcequotas", name, "delete")
	b.addNamespaced("to create the NetworkPolicy that isolates pods during a drill (RBAC cannot restrict create by name)", networkingGroup,
		"networkpolicies", "", "create")
	b.addNamespaced("to delete the NetworkPolicy that isolates pods during a drill", networkingGroup, "networkpolicies", name, "delete")
	b.addNamespaced("to find NetworkPolicies that would still allow the traffic", networkingGroup, "networkpolicies", "", "list")
	for _, r := range [][2]string{{coreGroup, "services"}, {discoveryGroup, "endpointslices"}} {
		b.addVerbs("to read the API server's addresses for the \"api-loss\" drill", true, r[0], r[1], "default", "kubernetes", "get")
	}
	b.addNamespaced("to test that a drill blocks pod creation, and to trigger pod recreation after the drill", coreGroup, "pods", "",
		"create")
	b.addNamespaced("to delete the pods that a drill targets", coreGroup, "pods", "", "get", "delete")
	b.addNamespaced("to mark each StatefulSet as locked by the current run, and to make its controller recreate pods immediately",
		appsGroup,
		"statefulsets", "", "get",
		"patch")
}
