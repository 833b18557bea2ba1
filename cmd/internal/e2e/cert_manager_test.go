package e2e

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/regions"
)

// Real cert-manager controllers issue the certificates from a different CA in each cluster, and renew each CA with a new key, as they do
// by default. The replicas keep their certificates until a user with only the printed permissions distributes the new ones, and then load
// them without a restart. Destroying the deployment deletes all its keys.
func TestCertManagerRenewalIsDistributed(t *testing.T) {
	t.Parallel()
	d := installWithCertManager(t, "managed", "{name: ours, kind: Issuer}, handOn: enabled")

	mounted, issued := regions.IssuedSecretName("managed", "node"), regions.StagingSecretName("managed", "node")
	before, pods := d.certificateFromSecret("use1", mounted), d.podUIDs()
	d.forceCertManagerRenewal("ours", "ours")
	d.forceCertManagerRenewal(mounted, issued)
	d.forceCertManagerRenewal(regions.IssuedSecretName("managed", "client.root"), regions.StagingSecretName("managed", "client.root"))
	if job := d.runRenewalJob("use1"); job.Code != 12 || !strings.Contains(job.Stderr, "ca-change-needs-approval") {
		t.Errorf("a Job must refuse a new CA: %+v", job)
	}
	if d.certificateFromSecret("use1", mounted) != before {
		t.Error("the replicas got a certificate from a CA that is not trusted yet")
	}
	var checked struct {
		Waiting []struct {
			Cluster string `json:"cluster"`
		} `json:"waiting"`
	}
	d.runForJSON(&checked, 0, "certs", "check")
	if len(checked.Waiting) != len(clusterNames) {
		t.Errorf("pending certificates: %+v", checked.Waiting)
	}
	d.grantRBACMode("apply", "rights-renew")
	operator := *d
	operator.sandbox = &sandboxHandle{name: d.sandbox.name, kubeconfig: d.writeKubeconfigAs("rights-renew"), clients: d.sandbox.clients}
	operator.expectExit(0, "certs", "renew", "--auto-approve")
	if got := d.certificateFromSecret("use1", mounted); got == before || got != d.certificateFromSecret("use1", issued) {
		t.Error("the replicas did not get the certificates that cert-manager issued")
	}
	d.forceCertManagerRenewal(mounted, issued)
	if job := d.runRenewalJob("usw1"); job.Code != 0 ||
		d.certificateFromSecret("use1", mounted) != d.certificateFromSecret("use1", issued) {
		t.Errorf("a Job did not distribute the certificates of the same CA: %+v", job)
	}
	d.expectEmptyPlan()
	d.expectExit(0, "certs", "check")
	d.expectSteadyState()
	if got := d.podUIDs(); !maps.Equal(got, pods) {
		t.Errorf("pods were replaced: %v, %v", pods, got)
	}

	if err := d.sandbox.clients["use1"].CoreV1().Secrets("managed").Delete(t.Context(), mounted, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	d.expectExit(1, "certs", "check") // a restarted replica would wait for the Secret
	if output := d.expectExit(0, "status").stdout; !strings.Contains(output, mounted+" is missing") {
		t.Errorf("status does not report it:\n%s", output)
	}
	d.expectExit(0, "certs", "renew", "--auto-approve")
	d.expectExit(0, "certs", "check")

	d.expectExit(0, "destroy", "--delete-data", "managed", "--auto-approve")
	for _, cluster := range clusterNames {
		secrets, err := d.sandbox.clients[cluster].CoreV1().Secrets("managed").List(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range secrets.Items {
			if s.Name != "ours" {
				t.Errorf("%s still has Secret %s", cluster, s.Name)
			}
		}
	}
}

func installWithCertManager(t *testing.T, name, issuer string) *testDeployment {
	t.Helper()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), name)
	d.writeTopology(func(s *topologySettings) {
		s.TLS, s.Issuer, s.Soak, s.CanarySoak, s.Spec = "cert-manager", issuer, "100ms", "100ms", renewalSpec
	})
	d.startCertManager()
	d.mustApply()
	d.expectEmptyPlan()
	d.expectExit(0, "certs", "check")
	return d
}

func (d *testDeployment) certificateFromSecret(cluster, secret string) string {
	d.t.Helper()
	found, err := d.sandbox.clients[cluster].CoreV1().Secrets(d.settings.Name).Get(d.t.Context(), secret, metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	return string(found.Data[corev1.TLSCertKey])
}

func (d *testDeployment) podUIDs() map[types.UID]bool {
	d.t.Helper()
	out := map[types.UID]bool{}
	for _, cluster := range clusterNames {
		pods, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).List(d.t.Context(), metav1.ListOptions{})
		if err != nil {
			d.t.Fatal(err)
		}
		for _, pod := range pods.Items {
			out[pod.UID] = true
		}
	}
	return out
}

// forceCertManagerRenewal renews a Certificate in every cluster, as `cmctl renew` does, and waits for its Secret to change.
func (d *testDeployment) forceCertManagerRenewal(certificate, secret string) {
	d.t.Helper()
	before := map[string]string{}
	patch := fmt.Sprintf(`{"status":{"conditions":[{"type":"Issuing","status":"True","reason":"ManuallyTriggered","message":"by hand","lastTransitionTime":%q}]}}`, time.Now().UTC().Format(time.RFC3339))
	for _, cluster := range clusterNames {
		before[cluster] = d.certificateFromSecret(cluster, secret)
		d.sandbox.kubectl(d.t, "", "--context", cluster, "-n", d.settings.Name, "patch", "certificate", certificate, "--subresource=status",
			"--type=merge", "-p", patch)
	}
	for _, cluster := range clusterNames {
		eventually(d.t, "Certificate "+certificate+" of "+cluster+" is renewed", func() string {
			if d.certificateFromSecret(cluster, secret) == before[cluster] {
				return "the same certificate"
			}
			return ""
		})
	}
}

// caIssuerManifests defines a self-signed CA that cert-manager renews, and an Issuer for it.
const caIssuerManifests = `apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: itself}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: ours}
spec: {isCA: true, commonName: ours, secretName: ours, duration: 43800h, privateKey: {algorithm: ECDSA}, issuerRef: {name: itself, kind: Issuer}}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: ours}
spec: {ca: {secretName: ours}}
`

// startCertManager runs cert-manager for each cluster, with an Issuer in the deployment's namespace.
func (d *testDeployment) startCertManager() {
	d.t.Helper()
	const module = "certmanager"
	binary := filepath.Join(d.t.TempDir(), "certmanager")
	build := exec.CommandContext(d.t.Context(), "go", "build", "-ldflags=-s -w", "-o", binary, ".")
	build.Dir, build.Env = module, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		d.t.Fatalf("build cert-manager: %v\n%s", err, out)
	}
	find := exec.CommandContext(d.t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/cert-manager/cert-manager")
	find.Dir = module
	source, err := subprocess.Output(find)
	if err != nil {
		d.t.Fatal(err)
	}
	for _, cluster := range clusterNames {
		d.sandbox.kubectl(d.t, "", "--context", cluster, "apply", "--server-side", "-f",
			filepath.Join(strings.TrimSpace(source), "deploy", "crds"))
		d.waitForCertManagerCRDs(cluster)
		core := d.sandbox.clients[cluster].CoreV1()
		if _, err := core.Namespaces().Create(d.t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: d.settings.Name}},
			metav1.CreateOptions{}); err != nil {
			d.t.Fatal(err)
		}
		d.sandbox.kubectl(d.t, caIssuerManifests, "--context", cluster, "-n", d.settings.Name, "apply", "-f", "-")
		kubeconfig := filepath.Join(filepath.Dir(binary), cluster)
		text := d.sandbox.kubectl(d.t, "", "config", "view", "--minify", "--flatten", "--context", cluster)
		if err := os.WriteFile(kubeconfig, []byte(text), 0o600); err != nil {
			d.t.Fatal(err)
		}
		manager := subprocess.Start(d.t, exec.CommandContext(d.t.Context(), binary, kubeconfig))
		d.t.Cleanup(func() {
			if !manager.HasExited() {
				_ = manager.Signal(syscall.SIGTERM) // it may have exited in the meantime
				manager.Wait()
			}
		})
	}
}

// waitForCertManagerCRDs polls discovery, because `kubectl wait` fails on a CRD that has no conditions yet.
func (d *testDeployment) waitForCertManagerCRDs(cluster string) {
	d.t.Helper()
	eventually(d.t, cluster+" serves the cert-manager CRDs", func() string {
		served, err := d.sandbox.clients[cluster].Discovery().ServerResourcesForGroupVersion("cert-manager.io/v1")
		if err != nil {
			return err.Error()
		}
		for _, kind := range []string{"Certificate", "Issuer"} {
			if !slices.ContainsFunc(served.APIResources, func(r metav1.APIResource) bool { return r.Kind == kind }) {
				return "no " + kind
			}
		}
		return ""
	})
}
