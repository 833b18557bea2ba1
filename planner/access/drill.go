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
	b.addEndpointProbe()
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

// EndpointProbe returns the optional permissions that a drill needs to probe an endpoint that a NetworkPolicy isolates.
func EndpointProbe(s TargetCluster) []Requirement {
	b := &requirementsBuilder{cluster: s}
	b.addEndpointProbe()
	return b.sortedRequirements()
}

func (b *requirementsBuilder) addEndpointProbe() {
	if !b.cluster.Proxies {
		return
	}
	const reason = "to admit a drill's probe to the proxies"
	b.addVerbs(reason, true, networkingGroup, "networkpolicies", b.cluster.Namespace, "", "list", "create")
	for _, suffix := range []string{"-ingress", "-egress"} {
		b.addVerbs(reason, true, networkingGroup, "networkpolicies", b.cluster.Namespace,
			regions.DrillProbeName(b.cluster.Deployment)+suffix, "delete")
	}
}

func (b *requirementsBuilder) addRestoreDrillWithNamespace() {
	b.addRestoreDrill("")
	b.addVerbs("to create the drill's namespace", false, coreGroup, "namespaces", "", "", "create")
	b.addVerbs("to delete the drill's namespace", false, coreGroup, "namespaces", "",
		regions.RestoreDrillName(b.cluster.Deployment, b.cluster.Namespace), "get", "delete")
	b.addScratchCopies()
}

func (b *requirementsBuilder) addRestoreDrillInNamespace() {
	b.addRestoreDrill(b.cluster.Namespace)
	name := regions.RestoreDrillName(b.cluster.Deployment, b.cluster.Namespace)
	b.addNamespaced("to delete the drill's PVC", coreGroup, "persistentvolumeclaims", name, "delete")
	b.addNamespaced("to delete the drill's pod", coreGroup, "pods", name, "delete")
	b.addNamespaced("to give the drill's pod a copy of the profile's scripts", coreGroup, "configmaps", "", "create")
}

// addRestoreDrill adds what both modes need. The drill's pod runs in namespace, which is empty if it does not exist yet.
func (b *requirementsBuilder) addRestoreDrill(namespace string) {
	name := regions.RestoreDrillName(b.cluster.Deployment, b.cluster.Namespace)
	b.addSnapshotStateReads()
	b.addNamespaced("to compare the copy with the primary", coreGroup, "pods/exec", "", "get", "create")
	b.addNamespaced("to record the drill in the state ConfigMap", coreGroup, "configmaps", regions.StateConfigMapName(b.cluster.Deployment),
		"update")
	b.addVerbs("to run the drill's pod", false, coreGroup, "pods", namespace, "", "list", "create")
	b.addVerbs("to restore in the drill's pod", false, coreGroup, "pods/exec", namespace, name, "get", "create")
	b.addVerbs("to report why the drill's pod is pending", true, coreGroup, "events", namespace, "", "list")
	b.addVerbs("to create the drill's PVC", false, coreGroup, "persistentvolumeclaims", namespace, "", "create")
	b.addVerbs("to find the drill's PV", false, coreGroup, "persistentvolumeclaims", namespace, name, "get")
	b.addVerbs("to delete the drill's PV even if its StorageClass retains volumes", false, coreGroup, "persistentvolumes", "", "",
		"get", "patch")
}
