//go:build soak

package e2e

import (
	"maps"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// The pods mount the Secrets that cert-manager writes. All Secrets exist and every cluster trusts all CAs before the first replica
// starts. A renewed certificate is loaded without a restart.
func TestCertManagerMounted(t *testing.T) {
	t.Parallel()
	b := newManagedBank(t, "mounted", "{name: ours, kind: Issuer}")
	var shown struct {
		Certificates struct {
			Warning string `json:"warning"`
		} `json:"certificates"`
	}
	if b.document(&shown, 0, "status"); shown.Certificates.Warning == "" {
		t.Error("no warning about a CA that renews automatically")
	}

	secret := regions.IssuedName(b.settings.Name, "node")
	if err := b.sandbox.clients["use1"].CoreV1().Secrets(b.settings.Name).Delete(t.Context(), secret, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	b.apply()
	b.expectEmpty()
	b.expect(0, "certs", "check")
	b.expectSettled()

	pods := b.podUIDs()
	for _, cluster := range clusterNames {
		b.sandbox.kubectl(t, strings.ReplaceAll(authority, "ours", "next"), "--context", cluster, "-n", b.settings.Name, "apply", "-f", "-")
	}
	// Enable distribution by quorate, switch to another CA, and disable distribution again.
	for _, issuer := range []string{
		"{name: ours, kind: Issuer}, handOn: enabled", "{name: next, kind: Issuer}, handOn: enabled", "{name: next, kind: Issuer}",
	} {
		b.write(func(s *settings) { s.Issuer = issuer })
		b.apply()
		b.expectEmpty()
		b.expect(0, "certs", "check")
	}
	if got := b.podUIDs(); !maps.Equal(got, pods) {
		t.Errorf("pods were replaced: %v, %v", pods, got)
	}
}
