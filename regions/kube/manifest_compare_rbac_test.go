package kube

import (
	"fmt"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// openAsRoleWriter returns a client that can write Roles and the given resources, but has neither the bind nor the escalate verb.
func openAsRoleWriter(t *testing.T, admin *Cluster, namespace string, resources ...string) *Cluster {
	t.Helper()
	name, api := metav1.ObjectMeta{Name: "writer"}, admin.clientset.RbacV1()
	_, err := api.Roles(namespace).Create(t.Context(), &rbacv1.Role{ObjectMeta: name, Rules: []rbacv1.PolicyRule{{
		APIGroups: []string{"*"}, Resources: append(resources, "roles", "rolebindings"),
		Verbs: []string{"get", "list", "watch", "create", "patch"},
	}}}, metav1.CreateOptions{})
	if err == nil {
		_, err = api.RoleBindings(namespace).Create(t.Context(), &rbacv1.RoleBinding{
			ObjectMeta: name, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: name.Name},
			Subjects: []rbacv1.Subject{{Kind: "User", Name: namespace}},
		}, metav1.CreateOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	r := loadSandboxKubeconfig(t)
	r.authInfo().Impersonate = namespace
	c := r.openCluster(t, Options{})
	eventually(t, "the role takes effect", func() bool {
		_, err := c.clientset.RbacV1().Roles(namespace).List(t.Context(), metav1.ListOptions{})
		return err == nil
	})
	return c
}

func TestCompareIsNotRejectedByEscalationCheck(t *testing.T) {
	t.Parallel()
	admin, namespace := newSandboxNamespace(t)
	c := openAsRoleWriter(t, admin, namespace, "configmaps")
	held, notHeld := regions.CredentialStatusRBAC("bank", namespace), regions.PerClusterDNSAccountRBAC("bank", namespace, "c1")[1:]
	expect := func(objects []map[string]any, want ...string) {
		t.Helper()
		states, err := c.Compare(t.Context(), newTestScope(namespace), objects)
		if err != nil {
			t.Fatal(err)
		}
		for i, s := range states {
			if (s.Rejected != "") != (want[i] == "rejected") || (s.ClientSide != "") != (want[i] == "client") {
				t.Errorf("%s: rejected %q, client side %q; want %s", s.Ref, s.Rejected, s.ClientSide, want[i])
			}
		}
	}
	expect(held, "server", "client")
	expect(held[1:], "rejected") // nothing would create the Role
	expect(notHeld, "client", "client")
	applyAsManager(t, admin, notHeld[0], ManagerQuorate, false)
	expect(notHeld[1:], "rejected")
	applyAsManager(t, admin, notHeld[1], ManagerQuorate, false)
	notHeld[1]["subjects"] = []any{}
	expect(notHeld[1:], "client")
}

func TestDNSServerAccountsNeedNoBindVerb(t *testing.T) {
	t.Parallel()
	admin, namespace := newSandboxNamespace(t)
	c := openAsRoleWriter(t, admin, namespace, "configmaps", "endpointslices", "serviceaccounts", "serviceaccounts/token")
	for i := range 5 { // concurrent requests would sometimes arrive in the right order
		objects := regions.PerClusterDNSAccountRBAC("bank", namespace, fmt.Sprint("c", i))
		if err := c.applyDNSServerObjects(t.Context(), newTestScope(namespace), objects); err != nil {
			t.Fatal(err)
		}
	}
}
