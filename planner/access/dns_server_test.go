package access

import (
	"slices"
	"strings"
	"testing"
)

// Read-only modes need no Secrets, and the permissions for per-cluster ServiceAccounts are optional.
func TestInClusterDNSServerPermissions(t *testing.T) {
	t.Parallel()
	s := newTestCluster()
	s.Inside, s.ServesDNS, s.Others = true, false, []string{"use1", "usw1"}
	for _, mode := range Modes() {
		required := Requirements(mode, s)
		secrets := slices.ContainsFunc(required, func(n Requirement) bool { return n.Resource == "secrets" })
		if want := slices.Contains([]Mode{Plan, Apply, Restore, Destroy, DestroyData, ProfileTest}, mode); secrets != want {
			t.Errorf("%s needs Secrets: %t", mode, secrets)
		}
		for _, n := range required {
			if strings.Contains(n.Name, ".use1") && (!slices.Contains([]Mode{Apply, Restore, Destroy, DestroyData}, mode) || !n.Optional) {
				t.Errorf("%s needs to %s, optional: %t", mode, n, n.Optional)
			}
		}
	}
	got := formatRequirements(Requirements(Apply, s))
	for _, want := range []string{
		"create serviceaccounts/token quorate-dns-bank.use1 in namespace bank",
		"patch rolebindings.rbac.authorization.k8s.io quorate-dns-bank.usw1 in namespace bank",
		"delete serviceaccounts quorate-dns-bank.use1 in namespace bank",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("%q is missing from the required permissions: %q", want, got)
		}
	}
}
