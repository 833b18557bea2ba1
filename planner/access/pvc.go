package access

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// addVolumeRetention adds the permissions to rebind PVs to retained PVCs, and to delete those PVCs (regions/kube/pvc_retain.go).
func (b *requirementsBuilder) addVolumeRetention() {
	b.addNamespaced("to move a removed or replaced replica's PV to a retained PVC, and to delete retained PVCs", coreGroup,
		"persistentvolumeclaims", "",
		"get", "create", "delete")
	b.addVerbs("to retain a PV and bind it to the retained PVC (RBAC cannot restrict PVs by namespace)", false, coreGroup,
		"persistentvolumes", "", "", "get", "patch")
	b.addVerbs("to check that retained and new PVCs fit the ResourceQuota", true, coreGroup, "resourcequotas", b.cluster.Namespace, "",
		"list")
	b.addPVListing()
}

// addRestore adds the permissions to restore data onto staging PVCs and to bind their PVs to the replicas' PVC names
// (regions/kube/pod_helper.go and pvc_attach.go).
func (b *requirementsBuilder) addRestore() {
	b.addNamespaced("to run the helper pods that restore the data", coreGroup, "pods", "", "get", "create", "delete")
	b.addNamespaced("to record that a staging PVC was empty before its first use", coreGroup, "persistentvolumeclaims", "", "patch")
	b.addApply()
	b.addVolumeRetention()
	b.addNamespaced("to transfer snapshots to the helper pods", coreGroup, "pods/exec", "", "get", "create")
	b.addHelperNetworkPolicies(true) // optional, because only the snapshot of `recover --keep` needs them
	if !b.cluster.Inside {
		return
	}
	for _, other := range b.cluster.Others {
		for _, object := range regions.PerClusterDNSAccountRBAC(b.cluster.Deployment, b.cluster.Namespace, other) {
			p := apiResourceOf(objectRefOf(object))
			b.addVerbs("to revoke the access of a lost cluster's DNS server", true, p.group, p.resource, p.namespace, p.name,
				"get", "delete")
		}
	}
}

// addPVListing adds the optional search for retained PVs (regions/kube/pvc_retain_find.go).
func (b *requirementsBuilder) addPVListing() {
	b.addVerbs("to find retained PVs that have no PVC; without this permission only PVs listed in the state ConfigMap are found", true,
		coreGroup,
		"persistentvolumes", "", "", "list")
}

// addVolumeExpansion adds the permissions to expand PVCs and to change volumeClaimTemplates (regions/kube/pvc_expand.go). Mode Apply
// already allows recreating the StatefulSet and deleting pods.
func (b *requirementsBuilder) addVolumeExpansion() {
	b.addNamespaced("to expand a PVC, and to test the expansion with a dry run", coreGroup, "persistentvolumeclaims", "", "patch")
	b.addNamespaced("to check that the expanded PVCs fit the ResourceQuota", coreGroup, "resourcequotas", "", "list")
	b.addVerbs("to report the CSI driver's error when an expansion fails", true, coreGroup, "events", b.cluster.Namespace, "", "list")
	b.addVerbs("to check that a StorageClass exists", true, "storage.k8s.io", "storageclasses", "", "", "list")
	b.addVerbs("to test with a dry run that a StatefulSet can be recreated (RBAC cannot restrict create by name)", true, appsGroup,
		"statefulsets", b.cluster.Namespace, "", "create")
	for _, o := range b.cluster.Objects {
		if p := apiResourceOf(objectRefOf(o)); p.kind == "StatefulSet" && p.group == appsGroup {
			b.addVerbs("to recreate the StatefulSet without deleting its pods, because volumeClaimTemplates is immutable", false, appsGroup,
				p.resource, p.namespace, p.name,
				"delete")
		}
	}
}

// VolumeRequirements returns the subset of mode Volumes that a plan needs in one cluster: nothing, the permissions to delete PVCs, or
// everything if it modifies PVs.
func VolumeRequirements(s TargetCluster, modifiesPVCs, modifiesPVs bool) []Requirement {
	return slices.DeleteFunc(Requirements(Volumes, s), func(n Requirement) bool {
		return !modifiesPVs && (!modifiesPVCs || n.Namespace == "" || n.Verb == "create" || n.Optional)
	})
}

// LockPermission returns the permission to update the deployment lock, which every run needs.
func LockPermission(s TargetCluster) regions.Permission {
	lock := regions.StateConfigMapName(s.Deployment)
	return regions.Permission{Verb: "update", Group: coordinationGroup, Resource: "leases", Namespace: s.Namespace, Name: lock}
}

// LacksVolumePermissions reports whether credentials can run a plan but cannot retain volumes. It is false for credentials that cannot
// run a plan, because their plans are applied by someone whose permissions are unknown.
func LacksVolumePermissions(s TargetCluster, denied []regions.Permission) bool {
	return !slices.Contains(denied, LockPermission(s)) && len(MissingRequirements(Requirements(Volumes, s), denied)) > 0
}
