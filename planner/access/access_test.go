package access

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/regions"
)

func newObject(apiVersion, kind, namespace, name string) map[string]any {
	metadata := map[string]any{"name": name}
	if namespace != "" {
		metadata["namespace"] = namespace
	}
	return map[string]any{"apiVersion": apiVersion, "kind": kind, "metadata": metadata}
}

func newTestCluster() TargetCluster {
	role := newObject("rbac.authorization.k8s.io/v1", "Role", "bank", "reader")
	role["rules"] = []any{map[string]any{
		"apiGroups": []any{"example.com"}, "resources": []any{"things"}, "resourceNames": []any{"one"}, "verbs": []any{"watch"},
	}}
	return TargetCluster{Deployment: "bank", Namespace: "bank", Execs: true, ServesDNS: true, Objects: []map[string]any{
		newObject("v1", "Namespace", "", "bank"), newObject("apps/v1", "StatefulSet", "bank", "bank"),
		newObject("policy/v1", "PodDisruptionBudget", "bank", "bank"), newObject("networking.k8s.io/v1", "NetworkPolicy", "bank",
			"bank"), role,
	}}
}

func formatRequirements(required []Requirement) []string {
	var out []string
	for _, n := range required {
		out = append(out, n.String())
	}
	return out
}

func TestRequirementsPerMode(t *testing.T) {
	t.Parallel()
	created, owned, inClusterDNS := newTestCluster(), newTestCluster(), newTestCluster()
	created.CreatesNamespace = true
	owned.Owned = []regions.ObjectRef{
		{APIVersion: "v1", Kind: "Service", Namespace: "bank", Name: "old"}, {
			APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: "bank", Name: "old",
		},
	}
	inClusterDNS.Inside, inClusterDNS.ServesDNS, inClusterDNS.Execs = true, false, false
	withDNSRole := newTestCluster()
	dnsRole := newObject("rbac.authorization.k8s.io/v1", "Role", "bank", "keeper")
	dnsRole["rules"] = []any{
		map[string]any{
			"apiGroups": []any{""}, "resources": []any{"secrets"}, "resourceNames": []any{"quorate-dns-bank-credentials"},
			"verbs": []any{"get", "patch"},
		},
		map[string]any{
			"apiGroups": []any{""}, "resources": []any{"serviceaccounts/token"}, "resourceNames": []any{"quorate-dns-bank"},
			"verbs": []any{"create"},
		},
	}
	withDNSRole.Objects = append(withDNSRole.Objects, dnsRole)
	for name, test := range map[string]struct {
		mode          Mode
		cluster       TargetCluster
		with, without []string
	}{
		"apply": {Apply, newTestCluster(), []string{
			"get namespaces kube-system cluster-wide", "list configmaps cluster-wide",
			"patch statefulsets.apps bank in namespace bank", "create networkpolicies.networking.k8s.io bank in namespace bank",
			"delete poddisruptionbudgets.policy bank in namespace bank", "patch namespaces bank in namespace bank",
			"update leases.coordination.k8s.io quorate-bank in namespace bank", "create pods/exec in namespace bank",
			"watch things.example.com one in namespace bank", "delete pods in namespace bank",
			"watch endpointslices.discovery.k8s.io in namespace bank",
		}, []string{
			"delete statefulsets.apps bank in namespace bank", "create namespaces bank in namespace bank",
			"delete namespaces bank in namespace bank", "list storageclasses.storage.k8s.io cluster-wide",
			"get pods/portforward in namespace bank",
		}},
		"namespace to create": {Apply, created, []string{"create namespaces bank in namespace bank"}, nil},
		"objects to be removed": {
			Apply, owned, []string{"delete services old in namespace bank"}, []string{"delete statefulsets.apps old in namespace bank"},
		},
		"in-cluster DNS server": {Apply, inClusterDNS, []string{
			"create serviceaccounts/token quorate-dns-bank in namespace bank",
			"patch secrets quorate-dns-bank-credentials in namespace bank", "get pods/portforward in namespace bank",
		}, []string{"create pods/exec in namespace bank", "watch endpointslices.discovery.k8s.io in namespace bank"}},
		"plan": {
			Plan, newTestCluster(), []string{"patch statefulsets.apps bank in namespace bank"}, []string{
				"delete pods in namespace bank", "create leases.coordination.k8s.io in namespace bank",
				"delete poddisruptionbudgets.policy bank in namespace bank",
			},
		},
		"preflight": {
			Preflight, newTestCluster(), []string{
				"list storageclasses.storage.k8s.io cluster-wide", "list resourcequotas in namespace bank",
			}, []string{"get statefulsets.apps bank in namespace bank"},
		},
		"plan with an in-cluster DNS server": {
			Plan, withDNSRole, []string{"patch roles.rbac.authorization.k8s.io keeper in namespace bank"}, []string{
				"create serviceaccounts/token quorate-dns-bank in namespace bank",
				"patch secrets quorate-dns-bank-credentials in namespace bank",
			},
		},
		"apply with an in-cluster DNS server": {Apply, withDNSRole, []string{"patch secrets quorate-dns-bank-credentials in namespace " +
			"bank"}, nil},
		"dns stub": {DNSStub, newTestCluster(), []string{
			"update configmaps coredns in namespace kube-system", "update configmaps coredns-custom in namespace kube-system",
			"update configmaps kube-dns in namespace kube-system", "get services kube-dns in namespace kube-system",
		}, []string{"update configmaps in namespace kube-system", "patch statefulsets.apps bank in namespace bank"}},
		"dns serve": {
			DNSServe, newTestCluster(),
			[]string{"watch endpointslices.discovery.k8s.io in namespace bank"},
			[]string{"get statefulsets.apps bank in namespace bank"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := formatRequirements(Requirements(test.mode, test.cluster))
			for _, want := range test.with {
				if !slices.Contains(got, want) {
					t.Errorf("%q is missing from the required permissions: %q", want, got)
				}
			}
			for _, never := range test.without {
				if slices.Contains(got, never) {
					t.Errorf("%q should not be required", never)
				}
			}
		})
	}
}

// It also checks that no mode lists a permission twice.
func TestReadOnlyModesNeedNoWrites(t *testing.T) {
	t.Parallel()
	for _, mode := range []Mode{ReadOnly, Preflight, DNSServe, Monitor} {
		for _, n := range Requirements(mode, newTestCluster()) {
			if !slices.Contains([]string{"get", "list", "watch"}, n.Verb) || strings.Contains(n.Resource, "/") {
				t.Errorf("%s needs to %s", mode, n)
			}
		}
	}
	for _, mode := range Modes() {
		required := formatRequirements(Requirements(mode, newTestCluster()))
		if len(slices.Compact(slices.Clone(required))) != len(required) {
			t.Errorf("%s: duplicate permission: %q", mode, required)
		}
	}
}

// The permission to create a Secret in kube-system is enough to obtain the token of any ServiceAccount there.
func TestOnlyScratchNamespaceModesWriteSecretsEverywhere(t *testing.T) {
	t.Parallel()
	cluster := newTestCluster()
	cluster.Secure, cluster.KeepsCA = true, true
	for _, mode := range Modes() {
		isScratch := slices.Contains([]string{"backup-verify", "restore-drill", "profile-test"}, string(mode))
		for _, n := range Requirements(mode, cluster) {
			isWrite := n.Resource == "secrets" && slices.Contains([]string{"create", "patch", "update"}, n.Verb)
			assert.Check(t, !isWrite || n.Namespace != "" || isScratch, "%s needs to %s", mode, n)
		}
	}
}

func TestManifestGrantsExactlyTheRequirements(t *testing.T) {
	t.Parallel()
	subjects := []Subject{{Kind: "User", Name: "it's: jane"}, {Kind: "ServiceAccount", Name: "deployer", Namespace: "ci"}}
	for i, mode := range Modes() {
		subject, required := subjects[i%len(subjects)], Requirements(mode, newTestCluster())
		var got []regions.Permission
		for document := range strings.SplitSeq(Manifest(mode, newTestCluster(), required, subject), "---\n") {
			var role rbacv1.ClusterRole // has the same fields as a Role
			var binding rbacv1.ClusterRoleBinding
			if strings.Contains(document, "RoleBinding\n") {
				if err := yaml.UnmarshalStrict([]byte(document), &binding); err != nil {
					t.Fatal(mode, err)
				}
				if s := binding.Subjects[0]; s.Name != subject.Name || s.Kind != subject.Kind || s.Namespace != subject.Namespace {
					t.Errorf("bound to %v, want %v", s, subject)
				}
				continue
			}
			if err := yaml.UnmarshalStrict([]byte(document), &role); err != nil {
				t.Fatal(mode, err)
			}
			got = append(got, permissionsGrantedBy(role.Namespace, role.Rules)...)
		}
		slices.SortFunc(got, regions.Permission.Compare)
		if want := PermissionsOf(required); !slices.Equal(got, want) {
			t.Errorf("%s: printed %v\nneeded %v", mode, got, want)
		}
	}
}

func TestSubjectsHaveSeparateBindings(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, subject := range []Subject{{Kind: "User", Name: "ci"}, {Kind: "Group", Name: "ci"}, {Kind: "User", Name: "jane"}} {
		for document := range strings.SplitSeq(Manifest(Apply, newTestCluster(), Requirements(Apply, newTestCluster()), subject), "---\n") {
			var binding rbacv1.RoleBinding
			assert.NilError(t, yaml.Unmarshal([]byte(document), &binding))
			if name := binding.Namespace + "/" + binding.Name; len(binding.Subjects) > 0 {
				assert.Check(t, !seen[name], "granting the role to %v replaces %s", subject, name)
				seen[name] = true
			}
		}
	}
	assert.Assert(t, len(seen) >= 3)
}

func permissionsGrantedBy(namespace string, rules []rbacv1.PolicyRule) []regions.Permission {
	var out []regions.Permission
	for _, r := range rules {
		for _, name := range resourceNamesOrAny(r.ResourceNames) {
			for _, verb := range r.Verbs {
				out = append(out, regions.Permission{
					Verb: verb, Group: r.APIGroups[0], Resource: r.Resources[0], Namespace: namespace, Name: name,
				})
			}
		}
	}
	return out
}

func TestMissingRequirementsOmitOptional(t *testing.T) {
	t.Parallel()
	required := Requirements(Apply, newTestCluster())
	missing := MissingRequirements(required, PermissionsOf(required))
	if len(missing) == 0 || len(missing) >= len(required) {
		t.Fatalf("%d of %d are missing", len(missing), len(required))
	}
	for _, n := range missing {
		if n.Resource == "nodes" || n.Resource == "persistentvolumes" || n.Resource == "poddisruptionbudgets/status" || n.Optional {
			t.Errorf("%s is optional", n)
		}
	}
}

func TestLoadBalancerRequirements(t *testing.T) {
	t.Parallel()
	verbs := func(mode Mode, cluster TargetCluster, resource string) string {
		var out []string
		for _, r := range Requirements(mode, cluster) {
			if r.Resource == resource && r.Namespace == cluster.Namespace {
				out = append(out, r.Verb)
			}
		}
		slices.Sort(out)
		return strings.Join(out, " ")
	}
	flat, balanced := newTestCluster(), newTestCluster()
	balanced.LoadBalancers, balanced.ProbesHairpin = true, true
	for mode, want := range map[Mode]string{
		ReadOnly: "list watch", DNSServe: "list watch", Drill: "list watch", Apply: "create delete get list update watch",
		Destroy: "delete list watch",
	} {
		if got, without := verbs(mode, balanced, "services"), verbs(mode, flat, "services"); got != want || without != "" {
			t.Errorf("%s needs %q on Services, and %q in a flat network", mode, got, without)
		}
	}
	if got := verbs(Apply, balanced, "jobs"); got != "create delete" {
		t.Errorf("the hairpin check gets %q on Jobs", got)
	}
}
