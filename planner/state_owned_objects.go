package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

// OwnedObjects returns the inventory objects that belong to the deployment and may be deleted. The inventory is untrusted: anyone with
// write access to one namespace can add any object to it.
func OwnedObjects(refs []regions.ObjectRef, deployment, namespace string, desired []map[string]any) []regions.ObjectRef {
	return slices.DeleteFunc(slices.Clone(refs), func(ref regions.ObjectRef) bool { return !isOwned(ref, deployment, namespace, desired) })
}

// isOwned reports whether the object is in the deployment's namespace, or in the overlay, or in a namespace that the overlay uses.
func isOwned(ref regions.ObjectRef, deployment, namespace string, desired []map[string]any) bool {
	if ref.Namespace == namespace || ref.IsBuiltinKind("Namespace") && ref.Name == namespace ||
		drains.IsClusterScopedObject(ref, namespace) || schedules.IsObject(deployment, ref) {
		return true
	}
	return slices.ContainsFunc(desired, func(object map[string]any) bool {
		own := RefOf(object)
		return sameObject(own, ref) || ref.Namespace != "" && own.Namespace == ref.Namespace
	})
}

func (s *targetCluster) ownedObjects(deployment string, refs []regions.ObjectRef) []regions.ObjectRef {
	return OwnedObjects(refs, deployment, s.spec.Namespace, s.desired)
}

// noteUnownedInventory notes inventory objects that quorate does not delete, because they are outside the deployment's namespaces.
func noteUnownedInventory(b *planBuilder, s *targetCluster, refs []regions.ObjectRef) {
	for _, ref := range refs {
		if isOwned(ref, b.plan.Deployment, s.spec.Namespace, s.desired) {
			continue
		}
		where := "is cluster-scoped"
		if ref.Namespace != "" {
			where = "is in namespace " + ref.Namespace
		}
		b.addNote(fmt.Sprintf("%s: %s is listed in the state ConfigMap but is not in the overlay. quorate does not delete the object, "+
			"because it %s. If the object is unused, delete it manually. The next run that makes changes removes the entry from the "+
			"state ConfigMap", s.name, ref, where))
	}
}
