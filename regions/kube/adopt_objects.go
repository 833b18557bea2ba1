package kube

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// NamespaceObjects holds the objects of a namespace that may belong to a database, regardless of who created them.
type NamespaceObjects struct {
	// Objects are the StatefulSets, Services, PDBs, ConfigMaps, ServiceAccounts, Roles, RoleBindings and HPAs, without managedFields.
	// Secrets are never read.
	Objects []map[string]any
	// Pods are the namespace's pods, in the same form.
	Pods []map[string]any
	// Zones maps node names to availability zones. It is empty if listing nodes is forbidden.
	Zones map[string]string
}

func adoptableResources() []schema.GroupVersionResource {
	rbac := schema.GroupVersion{Group: "rbac.authorization.k8s.io", Version: "v1"}
	core := schema.GroupVersion{Version: "v1"}
	return []schema.GroupVersionResource{
		{Group: "apps", Version: "v1", Resource: "statefulsets"},
		core.WithResource("services"), core.WithResource("configmaps"), core.WithResource("serviceaccounts"),
		{Group: "policy", Version: "v1", Resource: "poddisruptionbudgets"},
		rbac.WithResource("roles"), rbac.WithResource("rolebindings"),
		{Group: "autoscaling", Version: "v2", Resource: "horizontalpodautoscalers"},
	}
}

// ReadNamespaceObjects lists all relevant kinds in a namespace concurrently. The error is Unreachable, Forbidden, or several of them.
func (s clusterInspector) ReadNamespaceObjects(ctx context.Context, namespace string) (NamespaceObjects, error) {
	kinds := adoptableResources()
	parts := make([][]map[string]any, len(kinds))
	out := NamespaceObjects{Zones: map[string]string{}}
	tasks := []func() error{
		func() (err error) {
			out.Pods, err = s.listUnstructured(ctx, schema.GroupVersionResource{Version: "v1", Resource: "pods"}, namespace)
			return err
		},
		func() error { return s.readNodeZones(ctx, out.Zones) },
	}
	for i, kind := range kinds {
		tasks = append(tasks, func() (err error) {
			parts[i], err = s.listUnstructured(ctx, kind, namespace)
			return err
		})
	}
	err := runConcurrently(tasks...)
	out.Objects = slices.Concat(parts...)
	return out, err
}

// NetworkPolicies returns all NetworkPolicies of a namespace, or nil if listing them is forbidden.
func (s clusterInspector) NetworkPolicies(ctx context.Context, namespace string) ([]map[string]any, error) {
	kind := schema.GroupVersionResource{Group: "networking.k8s.io", Version: "v1", Resource: "networkpolicies"}
	found, err := s.listUnstructured(ctx, kind, namespace)
	if _, forbidden := errors.AsType[*Forbidden](err); forbidden {
		s.log.WarnContext(ctx, "NetworkPolicies were not checked: no permission to list them", "cluster", s.name, "namespace", namespace)
		return nil, nil
	}
	return found, err
}

// CronJobs returns the CronJobs of a namespace. The error is Unreachable or Forbidden.
func (s clusterInspector) CronJobs(ctx context.Context, namespace string) ([]map[string]any, error) {
	jobs, err := s.listUnstructured(ctx, schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "cronjobs"}, namespace)
	if apierrors.IsNotFound(err) { // the API is disabled, so there are none
		return nil, nil
	}
	return jobs, err
}

// listUnstructured lists one resource in a namespace, without managedFields.
func (s clusterInspector) listUnstructured(ctx context.Context, kind schema.GroupVersionResource, ns string) ([]map[string]any, error) {
	var list *unstructured.UnstructuredList
	err := s.doRead(ctx, "list "+kind.Resource+" in namespace "+ns, func(ctx context.Context) (err error) {
		list, err = s.dynamic.Resource(kind).Namespace(ns).List(ctx, metav1.ListOptions{})
		return err
	})
	if err != nil {
		return nil, err
	}
	var out []map[string]any
	for i := range list.Items {
		list.Items[i].SetManagedFields(nil)
		out = append(out, list.Items[i].Object)
	}
	return out, nil
}

// readNodeZones fills zones by node name. It adds nothing if listing nodes is forbidden.
func (s clusterInspector) readNodeZones(ctx context.Context, zones map[string]string) error {
	return s.doRead(ctx, "list nodes", func(ctx context.Context) error {
		nodes, err := s.clientset.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		switch {
		case err == nil:
		case isRBACDenial(err):
			return nil
		default:
			return err
		}
		for i := range nodes.Items {
			zones[nodes.Items[i].Name] = nodes.Items[i].Labels["topology.kubernetes.io/zone"]
		}
		return nil
	})
}
