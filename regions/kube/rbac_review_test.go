package kube

import (
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"

	"quorate.dev/quorate/regions"
)

func TestRuleAllows(t *testing.T) {
	t.Parallel()
	rule := func(groups, resources, verbs []string, names ...string) authorizationv1.ResourceRule {
		return authorizationv1.ResourceRule{APIGroups: groups, Resources: resources, Verbs: verbs, ResourceNames: names}
	}
	list := func(s ...string) []string { return s }
	exec := regions.Permission{Verb: "create", Resource: "pods/exec", Namespace: "n"}
	get := regions.Permission{Verb: "get", Group: "apps", Resource: "statefulsets", Namespace: "n", Name: "db"}
	for name, test := range map[string]struct {
		rule       authorizationv1.ResourceRule
		permission regions.Permission
		want       bool
	}{
		"all":                         {rule(list("*"), list("*"), list("*")), exec, true},
		"exactly":                     {rule(list("apps"), list("statefulsets"), list("list", "get"), "other", "db"), get, true},
		"another name":                {rule(list("apps"), list("statefulsets"), list("get"), "other"), get, false},
		"one name instead of all":     {rule(list(""), list("pods/exec"), list("create"), "db-0"), exec, false},
		"another verb":                {rule(list("apps"), list("statefulsets"), list("list")), get, false},
		"another group":               {rule(list(""), list("statefulsets"), list("get")), get, false},
		"the resource alone":          {rule(list(""), list("pods"), list("create")), exec, false},
		"subresource of any resource": {rule(list(""), list("*/exec"), list("create")), exec, true},
		"another subresource":         {rule(list(""), list("*/log"), list("create")), exec, false},
	} {
		if got := ruleAllows(test.rule, test.permission); got != test.want {
			t.Errorf("%s: %t, want %t", name, got, test.want)
		}
	}
}

// On a real API server, the administrator has every permission and a user without roles has none.
func TestMissingPermissions(t *testing.T) {
	t.Parallel()
	admin, namespace := newSandboxNamespace(t)
	permissions := []regions.Permission{
		{Verb: "list", Resource: "nodes"},
		{Verb: "create", Resource: "pods/exec", Namespace: namespace},
		{Verb: "patch", Group: "apps", Resource: "statefulsets", Namespace: namespace, Name: "db"},
	}
	if missing, err := admin.MissingPermissions(t.Context(), permissions); err != nil || len(missing) > 0 {
		t.Errorf("the administrator lacks %v, %v", missing, err)
	}
	r := loadSandboxKubeconfig(t)
	r.authInfo().Impersonate = namespace
	missing, err := r.openCluster(t, Options{}).MissingPermissions(t.Context(), permissions)
	if err != nil || len(missing) != len(permissions) {
		t.Errorf("a user without any role lacks %v, %v; want all", missing, err)
	}
}
