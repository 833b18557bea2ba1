package access

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// keptDisks adds the permissions to rebind PVs to retained PVCs, and to delete those PVCs (regions/kube/pvc_retain.go).
func (b *needs) keptDisks() {
	b.here("to move a removed or replaced replica's PV to a retained PVC, and to delete retained PVCs", core, "persistentvolumeclaims", "",
		"get", "create", "delete")
	b.add("to retain a PV and bind it to the retained PVC (RBAC cannot restrict PVs by namespace)", false, core,
		"persistentvolumes", "", "", "get", "patch")
	b.add("to check that retained and new PVCs fit the ResourceQuota", true, core, "resourcequotas", b.site.Namespace, "", "list")
	b.listVolumes()
}

// listVolumes adds the optional search for retained PVs (regions/kube/pvc_retain_find.go).
func (b *needs) listVolumes() {
	b.add("to find retained PVs that have no PVC; without this permission only PVs listed in the state ConfigMap are found", true, core,
		"persistentvolumes", "", "", "list")
}

// resize adds the permissions to expand PVCs and to change volumeClaimTemplates (regions/kube/pvc_expand.go). Mode Apply already allows
// recreating the StatefulSet and deleting pods.
func (b *needs) resize() {
	b.here("to expand a PVC, and to test the expansion with a dry run", core, "persistentvolumeclaims", "", "patch")
	b.here("to check that the expanded PVCs fit the ResourceQuota", core, "resourcequotas", "", "list")
	b.add("to report the CSI driver's error when an expansion fails", true, core, "events", b.site.Namespace, "", "list")
	b.add("to check that a StorageClass exists", true, "storage.k8s.io", "storageclasses", "", "", "list")
	for _, o := range b.site.Objects {
		if p := placeOf(refOf(o)); p.kind == "StatefulSet" && p.group == apps {
			b.add("to recreate the StatefulSet without deleting its pods, because volumeClaimTemplates is immutable", false, apps,
				p.resource, p.namespace, p.name,
				"delete")
		}
	}
}

// ForDisks returns the subset of mode Volumes that a plan needs in one cluster: nothing, the permissions to delete PVCs, or everything if
// it modifies PVs.
func ForDisks(s Site, claims, volumes bool) []Need {
	return slices.DeleteFunc(Needs(Volumes, s), func(n Need) bool {
		return !volumes && (!claims || n.Namespace == "" || n.Verb == "create" || n.Optional)
	})
}

// Locking returns the permission to update the deployment lock, which every run needs.
func Locking(s Site) regions.Right {
	lock := regions.RecordName(s.Deployment)
	return regions.Right{Verb: "update", Group: coordination, Resource: "leases", Namespace: s.Namespace, Name: lock}
}

// DeniesVolumes reports whether credentials can run a plan but cannot retain volumes. It is false for credentials that cannot run a plan,
// because their plans are applied by someone whose permissions are unknown.
func DeniesVolumes(s Site, lacking []regions.Right) bool {
	return !slices.Contains(lacking, Locking(s)) && len(Missing(Needs(Volumes, s), lacking)) > 0
}
