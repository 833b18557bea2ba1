package kube

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"quorate.dev/quorate/regions"
)

// removals deletes from a cluster what Delete keeps.
type removals struct{ writer }

// EndStatefulSet deletes a StatefulSet as it was seen (UID and resourceVersion are preconditions). Its pods are deleted
// after it, each with its own grace period; its volume claims stay, unless its persistentVolumeClaimRetentionPolicy says
// otherwise. It is no error if the set is gone.
func (r removals) EndStatefulSet(ctx context.Context, namespace string, seen regions.StatefulSetState) error {
	return r.deleteSet(ctx, namespace, seen, metav1.DeletePropagationBackground)
}

// OrphanStatefulSet is EndStatefulSet that leaves its pods, claims and revisions. The set is being deleted until the garbage collector has
// taken it off the owners of all of them.
func (r removals) OrphanStatefulSet(ctx context.Context, namespace string, seen regions.StatefulSetState) error {
	return r.deleteSet(ctx, namespace, seen, metav1.DeletePropagationOrphan)
}

func (r removals) deleteSet(ctx context.Context, namespace string, seen regions.StatefulSetState, how metav1.DeletionPropagation) error {
	ref := regions.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: namespace, Name: seen.Name}
	uid := metav1.NewUIDPreconditions(seen.UID).UID
	err := r.request(ctx, "delete "+ref.String(), func(ctx context.Context) error {
		return r.clientset.AppsV1().StatefulSets(namespace).Delete(ctx, seen.Name, metav1.DeleteOptions{
			PropagationPolicy: &how, Preconditions: &metav1.Preconditions{UID: uid, ResourceVersion: &seen.ResourceVersion},
		})
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return r.conflict(ref, err)
}

// EraseClaim deletes a volume claim, and by its reclaim policy usually the volume.
func (r removals) EraseClaim(ctx context.Context, namespace, name string) error {
	t, err := r.locate(ctx, regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: namespace, Name: name})
	if err != nil {
		return err
	}
	return r.onLatest(ctx, t, func(live *unstructured.Unstructured) error {
		if live == nil || live.GetDeletionTimestamp() != nil {
			return nil
		}
		return r.deleteSeen(ctx, t, live)
	})
}

// RemoveNamespace deletes a namespace that quorate made, if nothing is left in it but what Kubernetes puts into every one.
// Otherwise it stays, and why says what is in the way.
func (r removals) RemoveNamespace(ctx context.Context, name string) (why string, err error) {
	t, err := r.locate(ctx, regions.ObjectRef{APIVersion: "v1", Kind: "Namespace", Name: name})
	if err != nil {
		return "", err
	}
	live, err := r.get(ctx, t)
	if err != nil || live == nil || live.GetDeletionTimestamp() != nil {
		return "", err
	}
	if others := slices.DeleteFunc(managersOf(live), func(m string) bool {
		return m == ManagerQuorate
	}); len(others) > 0 || len(live.GetManagedFields()) == 0 {
		return "the namespace has field managers other than quorate: " + cmp.Or(strings.Join(others, ", "), "unknown"), nil
	}
	left, err := r.contents(ctx, name)
	if len(left) > 0 {
		return "the namespace still contains " + strings.Join(left, ", "), err
	}
	if err != nil {
		return "", err
	}
	return "", r.deleteSeen(ctx, t, live)
}

// contents returns the first few objects that are found in a namespace, of every kind that can be deleted.
func (r removals) contents(ctx context.Context, namespace string) ([]string, error) {
	const shown = 3
	var lists []*metav1.APIResourceList
	err := r.read(ctx, "discover namespaced API resources", func(ctx context.Context) (err error) {
		lists, err = r.clientset.Discovery().ServerPreferredNamespacedResourcesWithContext(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	var left []string
	for _, list := range lists {
		version, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil {
			return nil, fmt.Errorf("cluster %s: %w", r.name, err)
		}
		for _, resource := range list.APIResources {
			// they go with others, or by themselves
			passing := slices.Contains([]string{"endpoints", "endpointslices", "events", "controllerrevisions"}, resource.Name)
			if passing || !slices.Contains(resource.Verbs, "delete") || !slices.Contains(resource.Verbs, "list") ||
				strings.Contains(resource.Name, "/") {
				continue
			}
			found, err := r.listed(ctx, version.WithResource(resource.Name), namespace)
			if err != nil {
				return nil, err
			}
			if left = append(left, found...); len(left) >= shown {
				return left[:shown], nil
			}
		}
	}
	return left, nil
}

// listed returns the objects of one kind that somebody would miss.
func (r removals) listed(ctx context.Context, kind schema.GroupVersionResource, namespace string) ([]string, error) {
	var list *unstructured.UnstructuredList
	err := r.read(ctx, "list "+kind.Resource+" in namespace "+namespace, func(ctx context.Context) (err error) {
		list, err = r.dynamic.Resource(kind).Namespace(namespace).List(ctx, metav1.ListOptions{})
		return err
	})
	if err != nil {
		return nil, err
	}
	var out []string
	for i := range list.Items {
		if item := &list.Items[i]; !ofTheSystem(item) {
			out = append(out, item.GetKind()+"/"+item.GetName())
		}
	}
	return out, nil
}

// ofTheSystem recognises what Kubernetes and OpenShift put into every namespace, and what is about to go.
func ofTheSystem(o *unstructured.Unstructured) bool {
	switch o.GetKind() {
	case "ConfigMap":
		return o.GetName() == "kube-root-ca.crt" || o.GetName() == "openshift-service-ca.crt"
	case "ServiceAccount":
		return slices.Contains([]string{"default", "builder", "deployer"}, o.GetName())
	case "Secret", "RoleBinding":
		_, ofAccount := o.GetAnnotations()["kubernetes.io/service-account.name"]
		return ofAccount || strings.HasPrefix(o.GetName(), "system:")
	}
	return o.GetDeletionTimestamp() != nil
}

// ForgetLease deletes a Lease that names no holder.
//
// Deprecated: EndLease also deletes one whose holder is dead.
func (r removals) ForgetLease(ctx context.Context, namespace, name string) error {
	t, err := r.locate(ctx, regions.ObjectRef{APIVersion: "coordination.k8s.io/v1", Kind: "Lease", Namespace: namespace, Name: name})
	if err != nil {
		return err
	}
	live, err := r.get(ctx, t)
	if err != nil || live == nil {
		return err
	}
	if holder, _, _ := unstructured.NestedString(live.Object, "spec", "holderIdentity"); holder != "" {
		return fmt.Errorf("cluster %s: %s is held by %s", r.name, t.ref, holder)
	}
	return r.deleteSeen(ctx, t, live)
}
