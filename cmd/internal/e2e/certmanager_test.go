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
func TestCertManager(t *testing.T) {
	t.Parallel()
	b := newManagedBank(t, "managed", "{name: ours, kind: Issuer}, handOn: enabled")

	mounted, filled := regions.IssuedName("managed", "node"), regions.FilledName("managed", "node")
	before, pods := b.certificateIn("use1", mounted), b.podUIDs()
	b.renewsInTurn("ours", "ours")
	b.renewsInTurn(mounted, filled)
	b.renewsInTurn(regions.IssuedName("managed", "client.root"), regions.FilledName("managed", "client.root"))
	if b.certificateIn("use1", mounted) != before {
		t.Error("the replicas got a certificate from a CA that is not trusted yet")
	}
	var checked struct {
		Waiting []struct {
			Cluster string `json:"cluster"`
		} `json:"waiting"`
	}
	b.document(&checked, 0, "certs", "check")
	if len(checked.Waiting) != len(clusterNames) {
		t.Errorf("pending certificates: %+v", checked.Waiting)
	}
	b.grant("apply", "rights-renew")
	operator := *b
	operator.sandbox, _ = b.sandbox.as(t, "rights-renew")
	operator.expect(0, "certs", "renew", "--auto-approve")
	if got := b.certificateIn("use1", mounted); got == before || got != b.certificateIn("use1", filled) {
		t.Error("the replicas did not get the certificates that cert-manager issued")
	}
	b.expectEmpty()
	b.expect(0, "certs", "check")
	b.expectSettled()
	if got := b.podUIDs(); !maps.Equal(got, pods) {
		t.Errorf("pods were replaced: %v, %v", pods, got)
	}

	if err := b.sandbox.clients["use1"].CoreV1().Secrets("managed").Delete(t.Context(), mounted, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	b.expect(1, "certs", "check") // a restarted replica would wait for the Secret
	if said := b.expect(0, "status").stdout; !strings.Contains(said, mounted+" is missing") {
		t.Errorf("status does not report it:\n%s", said)
	}
	b.expect(0, "certs", "renew", "--auto-approve")
	b.expect(0, "certs", "check")

	b.expect(0, "destroy", "--delete-data", "managed", "--auto-approve")
	for _, cluster := range clusterNames {
		secrets, err := b.sandbox.clients[cluster].CoreV1().Secrets("managed").List(t.Context(), metav1.ListOptions{})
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

func newManagedBank(t *testing.T, name, issuer string) *bank {
	t.Helper()
	b := newBank(t, sandbox(t, "gate-on"), name)
	b.write(func(s *settings) { s.TLS, s.Issuer, s.Soak, s.CanarySoak = "cert-manager", issuer, "100ms", "100ms" })
	b.startsCertManager()
	b.apply()
	b.expectEmpty()
	b.expect(0, "certs", "check")
	return b
}

func (b *bank) certificateIn(cluster, secret string) string {
	b.t.Helper()
	found, err := b.sandbox.clients[cluster].CoreV1().Secrets(b.settings.Name).Get(b.t.Context(), secret, metav1.GetOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	return string(found.Data[corev1.TLSCertKey])
}

func (b *bank) podUIDs() map[types.UID]bool {
	b.t.Helper()
	out := map[types.UID]bool{}
	for _, cluster := range clusterNames {
		pods, err := b.sandbox.clients[cluster].CoreV1().Pods(b.settings.Name).List(b.t.Context(), metav1.ListOptions{})
		if err != nil {
			b.t.Fatal(err)
		}
		for _, pod := range pods.Items {
			out[pod.UID] = true
		}
	}
	return out
}

// renewsInTurn renews a Certificate in every cluster, as `cmctl renew` does, and waits for its Secret to change.
func (b *bank) renewsInTurn(certificate, secret string) {
	b.t.Helper()
	before := map[string]string{}
	patch := fmt.Sprintf(`{"status":{"conditions":[{"type":"Issuing","status":"True","reason":"ManuallyTriggered","message":"by hand","lastTransitionTime":%q}]}}`, time.Now().UTC().Format(time.RFC3339))
	for _, cluster := range clusterNames {
		before[cluster] = b.certificateIn(cluster, secret)
		b.sandbox.kubectl(b.t, "", "--context", cluster, "-n", b.settings.Name, "patch", "certificate", certificate, "--subresource=status",
			"--type=merge", "-p", patch)
	}
	for _, cluster := range clusterNames {
		eventually(b.t, "Certificate "+certificate+" of "+cluster+" is renewed", func() string {
			if b.certificateIn(cluster, secret) == before[cluster] {
				return "the same certificate"
			}
			return ""
		})
	}
}

// authority defines a self-signed CA that cert-manager renews, and an Issuer for it.
const authority = `apiVersion: cert-manager.io/v1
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

// startsCertManager runs cert-manager for each cluster, with an Issuer in the deployment's namespace.
func (b *bank) startsCertManager() {
	b.t.Helper()
	const module = "certmanager"
	binary := filepath.Join(b.t.TempDir(), "certmanager")
	build := exec.CommandContext(b.t.Context(), "go", "build", "-o", binary, ".")
	build.Dir, build.Env = module, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		b.t.Fatalf("build cert-manager: %v\n%s", err, out)
	}
	find := exec.CommandContext(b.t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/cert-manager/cert-manager")
	find.Dir = module
	source, err := subprocess.Output(find)
	if err != nil {
		b.t.Fatal(err)
	}
	for _, cluster := range clusterNames {
		b.sandbox.kubectl(b.t, "", "--context", cluster, "apply", "--server-side", "-f",
			filepath.Join(strings.TrimSpace(source), "deploy", "crds"))
		b.servesCertManager(cluster)
		core := b.sandbox.clients[cluster].CoreV1()
		if _, err := core.Namespaces().Create(b.t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: b.settings.Name}},
			metav1.CreateOptions{}); err != nil {
			b.t.Fatal(err)
		}
		b.sandbox.kubectl(b.t, authority, "--context", cluster, "-n", b.settings.Name, "apply", "-f", "-")
		kubeconfig := filepath.Join(filepath.Dir(binary), cluster)
		text := b.sandbox.kubectl(b.t, "", "config", "view", "--minify", "--flatten", "--context", cluster)
		if err := os.WriteFile(kubeconfig, []byte(text), 0o600); err != nil {
			b.t.Fatal(err)
		}
		manager := subprocess.Start(b.t, exec.CommandContext(b.t.Context(), binary, kubeconfig))
		b.t.Cleanup(func() {
			if !manager.Ended() {
				_ = manager.Signal(syscall.SIGTERM) // it may have exited in the meantime
				manager.Wait()
			}
		})
	}
}

// servesCertManager polls discovery, because `kubectl wait` fails on a CRD that has no conditions yet.
func (b *bank) servesCertManager(cluster string) {
	b.t.Helper()
	eventually(b.t, cluster+" serves the cert-manager CRDs", func() string {
		served, err := b.sandbox.clients[cluster].Discovery().ServerResourcesForGroupVersion("cert-manager.io/v1")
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
