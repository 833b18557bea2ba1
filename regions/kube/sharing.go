package kube

import (
	"bytes"
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/regions"
)

// ourManagers are the names under which quorate applies fields.
func ourManagers() []string {
	return []string{ManagerQuorate, ManagerRollout, managerLock, managerNameServer}
}

// isOurs recognises the entries by which quorate owns what it applies.
func isOurs(e metav1.ManagedFieldsEntry) bool {
	return e.Operation == metav1.ManagedFieldsOperationApply && slices.Contains(ourManagers(), e.Manager)
}

// comesBack recognises the managers of Argo CD and Flux, which apply their files again and again, from the client's side or
// the server's: what they own will be put back, so a plan must see it.
func comesBack(manager string) bool { return regions.ToolOf(manager) != "" }

// appliedBy returns the one of these tools that has marked an object, or manages fields of it; empty: none.
func appliedBy(object metav1.Object) string {
	tool := regions.MarkedBy(object.GetLabels(), object.GetAnnotations())
	for _, entry := range object.GetManagedFields() {
		tool = cmp.Or(tool, regions.ToolOf(entry.Manager))
	}
	return tool
}

// givesUp tells whether an entry gives up the fields that have quorate's values, so that they are quorate's alone. It does
// if somebody wrote once: a person (kubectl apply, edit, replace, set), Helm, or a tool that restored a backup. Those who
// apply from the server's side under a name of their own mean to stay owners. What was written through a subresource
// (status, scale) is not applied by quorate.
func givesUp(e metav1.ManagedFieldsEntry) bool {
	switch {
	case e.Subresource != "" || isOurs(e) || comesBack(e.Manager):
		return false
	case e.Operation == metav1.ManagedFieldsOperationApply:
		return e.Manager == "kubectl" || e.Manager == "helm" // the names that both use if nobody chose one
	}
	return true
}

// ownFields returns the fields of an object that quorate owns through these of its managers.
func ownFields(managed []metav1.ManagedFieldsEntry, managers ...string) *fieldpath.Set {
	own := fieldpath.NewSet()
	for _, entry := range managed {
		if set, ok := fieldSet(entry); ok && isOurs(entry) && slices.Contains(managers, entry.Manager) {
			own = own.Union(set)
		}
	}
	return own
}

// sharedWith returns the managers that own some of the overlay's fields as well and are to give them up, sorted. A field
// with two owners has the value that both wrote: when one of them writes another value, the API server takes it from
// everybody else (KEP-555). Replicas and partition do not count, since a run sets them whoever owns them. A StatefulSet
// that was released is left to others.
func sharedWith(object *unstructured.Unstructured) []string {
	if object == nil || isNamespace(object) || isReleased(object) {
		return nil
	}
	own := ownFields(object.GetManagedFields(), ManagerQuorate)
	var out []string
	for _, entry := range object.GetManagedFields() {
		if set, ok := fieldSet(entry); ok && givesUp(entry) && !set.Leaves().Intersection(own).Empty() {
			out = append(out, entry.Manager)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// isReleased recognises a StatefulSet of which quorate keeps the number of replicas but has given up the partition, see Release.
func isReleased(object *unstructured.Unstructured) bool {
	managed := object.GetManagedFields()
	return isStatefulSet(object) && slices.Contains(owners(managed, replicasPath()), ManagerRollout) &&
		!slices.Contains(owners(managed, partitionPath()), ManagerRollout)
}

// sharedAt tells whether quorate owns a field together with a manager that is to give it up: that manager has set no other
// value than quorate has.
func sharedAt(managed []metav1.ManagedFieldsEntry, manager string, path fieldpath.Path) bool {
	if !ownFields(managed, ManagerQuorate).Has(path) {
		return false
	}
	return !slices.ContainsFunc(managed, func(e metav1.ManagedFieldsEntry) bool {
		set, ok := fieldSet(e)
		return ok && e.Manager == manager && set.Has(path) && !givesUp(e)
	})
}

// unshared returns the managed fields of an object after the chosen entries have given up what quorate owns, and the fields
// that are defaults, since nobody asked for those. Entries that own nothing any more are gone. It returns false if none of
// them shares a field with quorate.
func unshared(
	managed []metav1.ManagedFieldsEntry, chosen func(metav1.ManagedFieldsEntry) bool, isDefault func(fieldpath.Path) bool,
) ([]metav1.ManagedFieldsEntry, bool) {
	own := ownFields(managed, ourManagers()...)
	var out []metav1.ManagedFieldsEntry
	found := false
	for _, entry := range managed {
		set, ok := fieldSet(entry)
		if !ok || !chosen(entry) || set.Leaves().Intersection(own).Empty() {
			out = append(out, entry)
			continue
		}
		found = true
		left := without(set, func(path fieldpath.Path) bool { return own.Has(path) || isDefault(path) })
		if left.Empty() {
			continue
		}
		if raw, err := left.ToJSON(); err == nil {
			entry.FieldsV1 = &metav1.FieldsV1{}
			entry.FieldsV1.SetRawBytes(bytes.TrimSpace(raw))
		}
		out = append(out, entry)
	}
	return out, found
}

// without returns a set that lacks some of its leaves, and everything that contained nothing but them.
func without(set *fieldpath.Set, lacks func(fieldpath.Path) bool) *fieldpath.Set {
	left := fieldpath.NewSet()
	set.Leaves().Iterate(func(path fieldpath.Path) {
		if lacks(path) {
			return
		}
		for i := range path {
			if parent := path[:i+1]; set.Has(parent) {
				left.Insert(parent.Copy())
			}
		}
	})
	return left
}
