package session

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
)

// Existing operations must not need new permissions. testdata/rights has the roles of cluster use1 as printed at commit 15f7125, and for
// PostgreSQL with all features at 1fcec4ee.
func TestPreviouslyReleasedRolesStillSuffice(t *testing.T) {
	t.Parallel()
	for name, modeCount := range map[string]int{"builtin": 12, "cert-manager": 12, "postgres": 23} {
		topology := filepath.Join("testdata", "rights", name+".yaml")
		d, err := (&Session{File: topology, Env: func(string) string { return "" }}).LoadDeployment(t.Context())
		assert.NilError(t, err)
		cluster, _ := d.Topology.ClusterByName("use1")
		printed, err := os.ReadFile(filepath.Join("testdata", "rights", name+".roles.yaml"))
		assert.NilError(t, err)
		modes := strings.Split(string(printed), "# mode ")[1:]
		assert.Equal(t, len(modes), modeCount) // the other modes were added later
		for _, text := range modes {
			mode, documents, _ := strings.Cut(text, "\n")
			rules := parsePolicyRules(t, documents)
			target := d.PermissionContext(cluster)
			for _, variant := range []access.TargetCluster{target, withStateConfigMap(target)} {
				for _, need := range access.Requirements(access.Mode(mode), variant) {
					if !need.Optional && !isGranted(rules, need) {
						t.Errorf("%s, mode %s: %+v", name, mode, need)
					}
				}
			}
		}
	}
}

func withStateConfigMap(target access.TargetCluster) access.TargetCluster {
	target.Recorded = true
	return target
}

// parsePolicyRules returns the rules by namespace, with the cluster-wide rules under "".
func parsePolicyRules(t *testing.T, documents string) map[string][]rbacv1.PolicyRule {
	t.Helper()
	out := map[string][]rbacv1.PolicyRule{}
	for text := range strings.SplitSeq(documents, "---\n") {
		var role rbacv1.Role // a ClusterRole has the same fields
		assert.NilError(t, yaml.Unmarshal([]byte(text), &role))
		out[role.Namespace] = append(out[role.Namespace], role.Rules...)
	}
	return out
}

func isGranted(rules map[string][]rbacv1.PolicyRule, need access.Requirement) bool {
	return slices.ContainsFunc(slices.Concat(rules[""], rules[need.Namespace]), func(r rbacv1.PolicyRule) bool {
		return slices.Contains(r.APIGroups, need.Group) && slices.Contains(r.Resources, need.Resource) &&
			slices.Contains(r.Verbs, need.Verb) &&
			(len(r.ResourceNames) == 0 || slices.Contains(r.ResourceNames, need.Name))
	})
}

func TestStepPermissionsMapToRBACModes(t *testing.T) {
	t.Parallel()
	for _, kind := range planner.AllTraits() {
		if mode := access.Mode(kind.Rights); mode != "" && !slices.Contains(access.Modes(), mode) {
			t.Errorf("steps of kind %s need the permissions of mode %q, which does not exist", kind.Kind, mode)
		}
	}
}
