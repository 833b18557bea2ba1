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

// removals deletes the kinds that Delete protects.
type removals struct{ writer }

// EndStatefulSet deletes a StatefulSet and its pods, with the observed UID and resourceVersion as preconditions. Its PVCs remain unless
// persistentVolumeClaimRetentionPolicy says otherwise. A missing StatefulSet is not an error.
func (r removals) EndStatefulSet(ctx context.Context, namespace string, seen regions.StatefulSetState) error {
	return r.deleteSet(ctx, namespace, seen, metav1.DeletePropagationBackground)
}

// OrphanStatefulSet is like DeleteStatefulSet, but orphans the pods, PVCs and revisions. The StatefulSet is terminating until the garbage
// collector has removed their owner references.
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

// EraseClaim deletes a PVC and, depending on the reclaim policy, its PV.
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

// RemoveNamespace deletes a namespace that quorate created, if it contains only the objects that Kubernetes adds to every namespace.
// Otherwise it returns the reason why the namespace remains.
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

// contents returns the first few objects of any deletable kind in a namespace.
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
			// These are garbage-collected or expire.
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

// ofTheSystem recognises the objects that Kubernetes and OpenShift add to every namespace, and terminating objects of other kinds.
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

// ForgetLease deletes a Lease that has no holder.
//
// Deprecated: Use DeleteLease, which also deletes a Lease whose holder is dead.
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
