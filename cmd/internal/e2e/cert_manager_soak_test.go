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
func TestCertManagerSecretsMountedDirectly(t *testing.T) {
	t.Parallel()
	d := installWithCertManager(t, "mounted", "{name: ours, kind: Issuer}")
	var shown struct {
		Certificates struct {
			Warning string `json:"warning"`
		} `json:"certificates"`
	}
	if d.runForJSON(&shown, 0, "status"); shown.Certificates.Warning == "" {
		t.Error("no warning about a CA that renews automatically")
	}

	secret := regions.IssuedSecretName(d.settings.Name, "node")
	if err := d.sandbox.clients["use1"].CoreV1().Secrets(d.settings.Name).Delete(t.Context(), secret, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	d.mustApply()
	d.expectEmptyPlan()
	d.expectExit(0, "certs", "check")
	d.expectSteadyState()

	pods := d.podUIDs()
	for _, cluster := range clusterNames {
		d.sandbox.kubectl(t, strings.ReplaceAll(caIssuerManifests, "ours", "next"), "--context", cluster, "-n", d.settings.Name,
			"apply", "-f", "-")
	}
	// Enable distribution by quorate, switch to another CA, and disable distribution again.
	for _, issuer := range []string{
		"{name: ours, kind: Issuer}, handOn: enabled", "{name: next, kind: Issuer}, handOn: enabled", "{name: next, kind: Issuer}",
	} {
		d.writeTopology(func(s *topologySettings) { s.Issuer = issuer })
		d.mustApply()
		d.expectEmptyPlan()
		d.expectExit(0, "certs", "check")
	}
	if got := d.podUIDs(); !maps.Equal(got, pods) {
		t.Errorf("pods were replaced: %v, %v", pods, got)
	}
}
