package access

import "quorate.dev/quorate/regions"

func (b *requirementsBuilder) addDestroy() {
	b.addStateReads()
	if b.cluster.ServesDNS {
		b.addEndpointSliceWatch()
	}
	b.addCommonRunPermissions()
	b.addLoadBalancerAccess("delete")
	b.addScheduleNamespaceDeletion()
	const reason = "to delete the objects that quorate created"
	for _, ref := range b.cluster.Owned {
		if p := apiResourceOf(ref); !isNeverPruned(p.kind) {
			b.addVerbs(reason, false, p.group, p.resource, p.namespace, ref.Name, "get", "delete")
		}
	}
	for _, o := range b.cluster.Objects {
		if p := apiResourceOf(objectRefOf(o)); !isNeverPruned(p.kind) {
			b.addVerbs(reason, false, p.group, p.resource, p.namespace, p.name, "get", "delete")
		}
	}
	b.addNamespaced("to mark each StatefulSet as locked by the current run, and to delete the StatefulSet", appsGroup, "statefulsets",
		"", "get",
		"patch", "delete")
	if b.cluster.Inside {
		created := regions.CredentialStatusRBAC(b.cluster.Deployment, b.cluster.Namespace)
		for _, other := range b.cluster.Others {
			created = append(created, regions.PerClusterDNSAccountRBAC(b.cluster.Deployment, b.cluster.Namespace, other)...)
		}
		for _, object := range created {
			p := apiResourceOf(objectRefOf(object)) // an earlier run may have skipped this cluster
			b.addVerbs(reason, true, p.group, p.resource, p.namespace, p.name, "get", "delete")
		}
		for _, resource := range []string{"configmaps", "secrets"} {
			b.addNamespaced(reason, coreGroup, resource, regions.CredentialsSecretName(b.cluster.Deployment), "get", "delete")
		}
	}
}

// addDestroyData also adds the permissions to delete the data, and to check whether the namespaces are empty.
func (b *requirementsBuilder) addDestroyData() {
	b.addDestroy()
	b.addNamespaced("to delete the data volumes", coreGroup, "persistentvolumeclaims", "", "get", "delete")
	b.addPVListing()
	b.addStateDeletion()
	const empty = "to delete an empty namespace that quorate created; without this permission the namespace is kept"
	namespaces := []string{b.cluster.Namespace}
	if b.cluster.KeepsCA {
		ca := regions.CASecretName(b.cluster.Deployment)
		b.addVerbs("to delete the CA's private key", false, coreGroup, "secrets", ca, ca, "get", "delete")
		namespaces = append(namespaces, ca)
	}
	for _, namespace := range namespaces {
		b.addVerbs(empty, true, coreGroup, "namespaces", namespace, namespace, "get", "delete")
		b.addVerbs(empty, true, "*", "*", namespace, "", "list")
	}
}

// addStateDeletion adds the permissions to delete what a plain destroy keeps for a reinstallation, except the PVCs and the CA.
func (b *requirementsBuilder) addStateDeletion() {
	stateName, certificates := regions.StateConfigMapName(b.cluster.Deployment), regions.CertificatesName(b.cluster.Deployment)
	b.addNamespaced("to delete the state ConfigMap", coreGroup, "configmaps", stateName, "delete")
	b.addMemberListAccess("delete")
	b.addGeneratedSecretAccess("get", "delete")
	b.addConnectionSecretAccess("get", "delete")
	b.addNamespaced("to delete the deployment lock", coordinationGroup, "leases", stateName, "delete")
	b.addNamespaced("to delete the leader election Lease of `quorate dns sync`", coordinationGroup, "leases",
		regions.DNSSyncLeaseName(b.cluster.Deployment),
		"get", "delete")
	if b.cluster.Secure {
		b.addNamespaced("to delete the replicas' certificates", coreGroup, "secrets", certificates, "get", "delete")
		b.addNamespaced("to delete the replicas' public certificates", coreGroup, "configmaps", certificates, "delete")
	}
	for _, file := range b.cluster.CertificatesIssued {
		const reason = "to delete the certificates and private keys issued by cert-manager; without this permission their Secrets and " +
			"namespace are kept"
		b.addVerbs(reason, true, coreGroup, "secrets", b.cluster.Namespace, regions.IssuedSecretName(b.cluster.Deployment, file), "get",
			"delete")
		b.addVerbs(reason, true, coreGroup, "secrets", b.cluster.Namespace, regions.StagingSecretName(b.cluster.Deployment, file),
			"get", "delete")
	}
}
