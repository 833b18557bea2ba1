package kube

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// Delete deletes an object that is no longer in the overlay, with background propagation. It reads the object first and uses its UID and
// resourceVersion as preconditions; after a few failed attempts it returns an ObjectChangedError. An object that is missing, terminating
// or of a kind that is no longer served is not an error.
//
// It returns a NotManagedError if neither ManagerQuorate nor the DNS server manages any field of the object, and a ProtectedKindError for
// StatefulSets, PVCs, PVs and Namespaces.
func (w objectWriter) Delete(ctx context.Context, ref regions.ObjectRef) error {
	return w.DeleteForDeployment(ctx, ref, "")
}

// DeleteForDeployment is like Delete, but also returns a NotManagedError for an object that quorate created for another deployment.
func (w objectWriter) DeleteForDeployment(ctx context.Context, ref regions.ObjectRef, deployment string) error {
	switch ref.Kind {
	case "StatefulSet", "PersistentVolumeClaim", "PersistentVolume", "Namespace":
		return &ProtectedKindError{Cluster: w.name, Object: ref}
	}
	t, known, err := w.resolveInAnyVersion(ctx, ref)
	if err != nil || !known {
		return err
	}
	return w.retryOnLatestVersion(ctx, t, func(live *unstructured.Unstructured) error {
		if live == nil || live.GetDeletionTimestamp() != nil {
			return nil
		}
		managers := fieldManagerNames(live)
		if !slices.Contains(managers, ManagerQuorate) && !slices.Contains(managers, managerDNSServer) && !isFromAdministrator(live, ref) {
			return &NotManagedError{Cluster: w.name, Object: t.ref, Managers: managers}
		}
		if instance := labelledDeployment(live); deployment != "" && instance != "" && instance != deployment {
			return &NotManagedError{Cluster: w.name, Object: t.ref, Managers: []string{"deployment " + instance}}
		}
		return w.deleteIfUnchanged(ctx, t, live)
	})
}

// isFromAdministrator reports whether a user has applied the object from the output of `quorate rbac --mode schedules`.
func isFromAdministrator(live *unstructured.Unstructured, ref regions.ObjectRef) bool {
	deployment := labelledDeployment(live)
	return (schedules.NeedsAdministrator(deployment, ref) || schedules.IsNamespace(deployment, ref)) &&
		!slices.ContainsFunc(fieldManagerNames(live), isGitOpsManager)
}

// labelledDeployment returns the deployment that an object's labels name, or "". Argo CD's label tracking overwrites the instance label
// with the name of the Application, and so takes it from ManagerQuorate.
func labelledDeployment(live *unstructured.Unstructured) string {
	owners := fieldOwners(live.GetManagedFields(), fieldpath.MakePathOrDie("metadata", "labels", instanceLabel))
	overwritten := slices.ContainsFunc(owners, isGitOpsManager) && !slices.Contains(owners, ManagerQuorate)
	if overwritten || live.GetLabels()[managedByLabel] != ManagerQuorate {
		return ""
	}
	return live.GetLabels()[instanceLabel]
}

func (w objectWriter) deleteIfUnchanged(ctx context.Context, t resolvedObject, live *unstructured.Unstructured) error {
	background, uid, version := metav1.DeletePropagationBackground, live.GetUID(), live.GetResourceVersion()
	err := w.doRequest(ctx, "delete "+t.ref.String(), func(ctx context.Context) error {
		return t.client.Delete(ctx, t.ref.Name, metav1.DeleteOptions{
			PropagationPolicy: &background, Preconditions: &metav1.Preconditions{UID: &uid, ResourceVersion: &version},
		})
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return w.classifyConflict(t.ref, err)
}

// resolveInAnyVersion is like resolveRef, but falls back to another served version of the kind. known is false if the kind is no longer
// served, in which case no such object exists.
func (w objectWriter) resolveInAnyVersion(ctx context.Context, ref regions.ObjectRef) (t resolvedObject, known bool, err error) {
	t, err = w.resolveRef(ctx, ref)
	if !meta.IsNoMatchError(err) {
		return t, true, err
	}
	kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind)
	var mapping *meta.RESTMapping
	err = w.doRead(ctx, "discover "+kind.GroupKind().String(), func(ctx context.Context) (err error) {
		mapping, err = w.mapper.RESTMappingWithContext(ctx, kind.GroupKind())
		return err
	})
	switch {
	case meta.IsNoMatchError(err):
		return t, false, w.checkAPIGroupDiscoverable(ctx, ref.APIVersion)
	case err != nil:
		return t, false, err
	}
	ref.APIVersion = mapping.GroupVersionKind.GroupVersion().String()
	t, err = w.resolveRef(ctx, ref)
	return t, true, err
}

// checkAPIGroupDiscoverable returns an error if the group version's resources cannot be listed. Discovery silently skips groups whose
// aggregated API server is down.
func (w objectWriter) checkAPIGroupDiscoverable(ctx context.Context, apiVersion string) error {
	err := w.doRead(ctx, "discover "+apiVersion, func(ctx context.Context) error {
		_, err := w.clientset.Discovery().ServerResourcesForGroupVersionWithContext(ctx, apiVersion)
		return err
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
