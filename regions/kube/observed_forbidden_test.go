package kube

import (
	"context"
	"slices"
	"testing"

	"quorate.dev/quorate/regions"
)

// The user can read everything in the namespace, but no nodes and no other namespace's ConfigMaps.
func TestObserveReportsForbiddenResources(t *testing.T) {
	t.Parallel()
	admin, namespace := newSandboxNamespace(t)
	const rbac = "rbac.authorization.k8s.io"
	binding := func(kind, roleKind string, metadata map[string]any) map[string]any {
		return map[string]any{
			"apiVersion": rbac + "/v1", "kind": kind, "metadata": metadata,
			"roleRef":  map[string]any{"apiGroup": rbac, "kind": roleKind, "name": namespace},
			"subjects": []any{map[string]any{"kind": "User", "name": namespace, "apiGroup": rbac}},
		}
	}
	role := func(kind string, metadata map[string]any, groups, resources []any) map[string]any {
		return map[string]any{
			"apiVersion": rbac + "/v1", "kind": kind, "metadata": metadata,
			"rules": []any{map[string]any{"apiGroups": groups, "resources": resources, "verbs": []any{"get", "list"}}},
		}
	}
	clusterScoped, namespaced := map[string]any{"name": namespace}, map[string]any{"name": namespace, "namespace": namespace}
	for _, object := range []map[string]any{
		role("ClusterRole", clusterScoped, []any{""}, []any{"namespaces"}),
		binding("ClusterRoleBinding", "ClusterRole", clusterScoped),
		role("Role", namespaced, []any{"", "apps", "coordination.k8s.io"}, []any{"*"}),
		binding("RoleBinding", "Role", namespaced),
	} {
		if _, err := admin.Apply(t.Context(), object, ApplyOptions{Manager: ManagerQuorate}); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		for _, kind := range []string{"ClusterRole", "ClusterRoleBinding"} {
			ref := regions.ObjectRef{APIVersion: rbac + "/v1", Kind: kind, Name: namespace}
			if err := admin.Delete(context.WithoutCancel(t.Context()), ref); err != nil {
				t.Error(err)
			}
		}
	})
	r := loadSandboxKubeconfig(t)
	r.authInfo().Impersonate = namespace
	restricted := r.openCluster(t, Options{})
	var state regions.ClusterState
	var err error
	eventually(t, "the roles take effect", func() bool {
		state, err = restricted.Observe(t.Context(), newTestScope(namespace))
		return err == nil
	})
	if want := []string{"nodes", regions.UnreadOtherNamespaces}; !slices.Equal(state.Forbidden, want) {
		t.Errorf("not checked: %q, want %q", state.Forbidden, want)
	}
	if state, err = admin.Observe(t.Context(), newTestScope(namespace)); err != nil || len(state.Forbidden) != 0 {
		t.Errorf("not checked despite full permissions: %q, %v", state.Forbidden, err)
	}
}
