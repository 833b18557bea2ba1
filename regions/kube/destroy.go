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

// objectRemover deletes the kinds that Delete protects.
type objectRemover struct{ objectWriter }

// DeleteStatefulSet deletes a StatefulSet and its pods, with the observed UID and resourceVersion as preconditions. Its PVCs remain unless
// persistentVolumeClaimRetentionPolicy says otherwise. A missing StatefulSet is not an error.
func (r objectRemover) DeleteStatefulSet(ctx context.Context, namespace string, observed regions.StatefulSetState) error {
	return r.deleteStatefulSetWithPolicy(ctx, namespace, observed, metav1.DeletePropagationBackground)
}

// OrphanStatefulSet is like DeleteStatefulSet, but orphans the pods, PVCs and revisions. The StatefulSet is terminating until the garbage
// collector has removed their owner references.
func (r objectRemover) OrphanStatefulSet(ctx context.Context, namespace string, observed regions.StatefulSetState) error {
	return r.deleteStatefulSetWithPolicy(ctx, namespace, observed, metav1.DeletePropagationOrphan)
}

func (r objectRemover) deleteStatefulSetWithPolicy(ctx context.Context, namespace string, observed regions.StatefulSetState,
	policy metav1.DeletionPropagation,
) error {
	ref := regions.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: namespace, Name: observed.Name}
	uid := metav1.NewUIDPreconditions(observed.UID).UID
	err := r.doRequest(ctx, "delete "+ref.String(), func(ctx context.Context) error {
		return r.clientset.AppsV1().StatefulSets(namespace).Delete(ctx, observed.Name, metav1.DeleteOptions{
			PropagationPolicy: &policy, Preconditions: &metav1.Preconditions{UID: uid, ResourceVersion: &observed.ResourceVersion},
		})
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return r.classifyConflict(ref, err)
}

// DeletePVC deletes a PVC and, depending on the reclaim policy, its PV.
func (r objectRemover) DeletePVC(ctx context.Context, namespace, name string) error {
	t, err := r.resolveRef(ctx, regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: namespace, Name: name})
	if err != nil {
		return err
	}
	return r.retryOnLatestVersion(ctx, t, func(live *unstructured.Unstructured) error {
		if live == nil || live.GetDeletionTimestamp() != nil {
			return nil
		}
		return r.deleteIfUnchanged(ctx, t, live)
	})
}

// RemoveNamespace deletes a namespace that quorate created, if it contains only the objects that Kubernetes adds to every namespace.
// Otherwise it returns the reason why the namespace remains.
func (r objectRemover) RemoveNamespace(ctx context.Context, name string) (reason string, err error) {
	return r.removeNamespace(ctx, name, r.findRemainingObjects)
}

// RemoveScratchNamespace is RemoveNamespace for a namespace whose content is not worth keeping.
func (r objectRemover) RemoveScratchNamespace(ctx context.Context, name string) (reason string, err error) {
	return r.removeNamespace(ctx, name, func(context.Context, string) ([]string, error) { return nil, nil })
}

func (r objectRemover) removeNamespace(ctx context.Context, name string, findRemaining func(context.Context, string) ([]string, error)) (
	reason string, err error,
) {
	t, err := r.resolveRef(ctx, regions.ObjectRef{APIVersion: "v1", Kind: "Namespace", Name: name})
	if err != nil {
		return "", err
	}
	live, err := r.getLiveObject(ctx, t)
	if err != nil || live == nil || live.GetDeletionTimestamp() != nil {
		return "", err
	}
	if others := slices.DeleteFunc(fieldManagerNames(live), func(m string) bool {
		return m == ManagerQuorate
	}); (len(others) > 0 || len(live.GetManagedFields()) == 0) && !isFromAdministrator(live, t.ref) {
		return "the namespace has field managers other than quorate: " + cmp.Or(strings.Join(others, ", "), "unknown"), nil
	}
	remaining, err := findRemaining(ctx, name)
	if len(remaining) > 0 {
		return "the namespace still contains " + strings.Join(remaining, ", "), err
	}
	if err != nil {
		return "", err
	}
	return "", r.deleteIfUnchanged(ctx, t, live)
}

// findRemainingObjects returns the first few objects of any deletable kind in a namespace.
func (r objectRemover) findRemainingObjects(ctx context.Context, namespace string) ([]string, error) {
	const shown = 3
	var lists []*metav1.APIResourceList
	err := r.doRead(ctx, "discover namespaced API resources", func(ctx context.Context) (err error) {
		lists, err = r.clientset.Discovery().ServerPreferredNamespacedResourcesWithContext(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	var remaining []string
	for _, list := range lists {
		version, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil {
			return nil, fmt.Errorf("cluster %s: %w", r.name, err)
		}
		for _, resource := range list.APIResources {
			// These are garbage-collected or expire.
			derived := slices.Contains([]string{"endpoints", "endpointslices", "events", "controllerrevisions"}, resource.Name)
			if derived || !slices.Contains(resource.Verbs, "delete") || !slices.Contains(resource.Verbs, "list") ||
				strings.Contains(resource.Name, "/") {
				continue
			}
			found, err := r.listUserObjects(ctx, version.WithResource(resource.Name), namespace)
			if err != nil {
				return nil, err
			}
			if remaining = append(remaining, found...); len(remaining) >= shown {
				return remaining[:shown], nil
			}
		}
	}
	return remaining, nil
}

func (r objectRemover) listUserObjects(ctx context.Context, kind schema.GroupVersionResource, namespace string) ([]string, error) {
	var list *unstructured.UnstructuredList
	err := r.doRead(ctx, "list "+kind.Resource+" in namespace "+namespace, func(ctx context.Context) (err error) {
		list, err = r.dynamic.Resource(kind).Namespace(namespace).List(ctx, metav1.ListOptions{})
		return err
	})
	if err != nil {
		return nil, err
	}
	var out []string
	for i := range list.Items {
		if item := &list.Items[i]; !isSystemOrTerminating(item) {
			out = append(out, item.GetKind()+"/"+item.GetName())
		}
	}
	return out, nil
}

// isSystemOrTerminating recognises the objects that Kubernetes and OpenShift add to every namespace, and terminating objects of other
// kinds.
func isSystemOrTerminating(o *unstructured.Unstructured) bool {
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
