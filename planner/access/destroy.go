package access

import "quorate.dev/quorate/regions"

func (b *needs) destroy() {
	b.state()
	if b.site.Serves {
		b.slices()
	}
	b.follow()
	const why = "to delete the objects that quorate created"
	for _, ref := range b.site.Owned {
		if p := placeOf(ref); !kept(p.kind) {
			b.add(why, false, p.group, p.resource, p.namespace, ref.Name, "get", "delete")
		}
	}
	for _, o := range b.site.Objects {
		if p := placeOf(refOf(o)); !kept(p.kind) {
			b.add(why, false, p.group, p.resource, p.namespace, p.name, "get", "delete")
		}
	}
	b.here("to mark each StatefulSet as locked by the current run, and to delete the StatefulSet", apps, "statefulsets", "", "get",
		"patch", "delete")
	if b.site.Inside {
		made := regions.PublisherObjects(b.site.Deployment, b.site.Namespace)
		for _, other := range b.site.Others {
			made = append(made, regions.HolderObjects(b.site.Deployment, b.site.Namespace, other)...)
		}
		for _, object := range made {
			p := placeOf(refOf(object)) // an earlier run may have skipped this cluster
			b.add(why, true, p.group, p.resource, p.namespace, p.name, "get", "delete")
		}
		for _, resource := range []string{"configmaps", "secrets"} {
			b.here(why, core, resource, regions.CredentialsName(b.site.Deployment), "get", "delete")
		}
	}
}

// destroyData also adds the permissions to delete the data, and to check whether the namespaces are empty.
func (b *needs) destroyData() {
	b.destroy()
	b.here("to delete the data volumes", core, "persistentvolumeclaims", "", "get", "delete")
	b.listVolumes()
	b.forgotten()
	const empty = "to delete an empty namespace that quorate created; without this permission the namespace is kept"
	namespaces := []string{b.site.Namespace}
	if b.site.KeepsCA {
		ca := regions.CAName(b.site.Deployment)
		b.add("to delete the CA's private key", false, core, "secrets", ca, ca, "get", "delete")
		namespaces = append(namespaces, ca)
	}
	for _, namespace := range namespaces {
		b.add(empty, true, core, "namespaces", namespace, namespace, "get", "delete")
		b.add(empty, true, "*", "*", namespace, "", "list")
	}
}

// forgotten adds the permissions to delete what a plain destroy keeps for a reinstallation, except the PVCs and the CA.
func (b *needs) forgotten() {
	record, certificates := regions.RecordName(b.site.Deployment), regions.CertificatesName(b.site.Deployment)
	b.here("to delete the state ConfigMap", core, "configmaps", record, "delete")
	b.memberList("delete")
	b.here("to delete the deployment lock", coordination, "leases", record, "delete")
	b.here("to delete the leader election Lease of `quorate dns sync`", coordination, "leases", regions.WriterName(b.site.Deployment),
		"get", "delete")
	if b.site.Secure {
		b.here("to delete the replicas' certificates", core, "secrets", certificates, "get", "delete")
		b.here("to delete the replicas' public certificates", core, "configmaps", certificates, "delete")
	}
	for _, file := range b.site.CertificatesIssued {
		const why = "to delete the certificates and private keys issued by cert-manager; without this permission their Secrets and " +
			"namespace are kept"
		b.add(why, true, core, "secrets", b.site.Namespace, regions.IssuedName(b.site.Deployment, file), "get", "delete")
		b.add(why, true, core, "secrets", b.site.Namespace, regions.FilledName(b.site.Deployment, file), "get", "delete")
	}
}
