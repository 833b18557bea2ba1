//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// If its Secrets are deleted in all clusters, a running database does not implicitly get a second CA. `quorate certs rotate --ca` creates
// one and resumes after being killed, and no replica goes down.
func TestLostCertificateAuthority(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "lostca")
	b.write(func(s *settings) {
		s.TLS = ""
	})
	b.apply()
	for name, all := range map[string]bool{"with the replicas' certificates": true, "alone": false} {
		recorded := podwatch.Record(t, b.sandbox.clients, b.settings.Name)
		former, keys := b.trusts("use1"), b.nodeKey("use1")
		b.losesAuthority(all)
		if all {
			b.refusesNewAuthority("ca-lost", "--new-ca")
		} else {
			b.expectEmpty() // the certificates are far from expiry
		}
		b.expect(1, "certs", "check")

		run := b.start("certs", "rotate", "--ca", "--auto-approve")
		run.narrates(t, "Add the new CA to the trust bundle in ")
		assert.NilError(t, run.Signal(syscall.SIGKILL))
		run.Wait()
		b.expect(0, "certs", "rotate", "--ca", "--auto-approve")
		b.expect(0, "certs", "check")
		for _, cluster := range clusterNames {
			if both := b.trusts(cluster); !both.Includes(former.Trusted) || both.Trusted == former.Trusted {
				t.Errorf("lost %s: %s does not trust both CAs", name, cluster)
			}
		}
		if kept := b.nodeKey("use1") == keys; kept == all {
			t.Errorf("lost %s: the replicas keep their certificates: %t", name, kept)
		}
		client := filepath.Join(t.TempDir(), "certs")
		b.expect(0, "certs", "client", "shop", "--output-dir", client)
		b.expect(0, "certs", "rotate", "--finish", "--auto-approve")
		b.expect(0, "certs", "rotate", "--finish", "--auto-approve") // a no-op
		b.expect(0, "certs", "check")
		b.expectEmpty()
		held, err := os.ReadFile(filepath.Join(client, "client.shop.crt"))
		assert.NilError(t, err)
		for _, cluster := range clusterNames {
			only := b.trusts(cluster)
			if only.Includes(former.Trusted) {
				t.Errorf("lost %s: %s still trusts the lost CA", name, cluster)
			}
			shop := certificates.Held{Trusted: only.Trusted, Chains: map[string]string{"client.shop": string(held)}}
			if why := shop.Problem(certificates.Wanted{File: "client.shop", User: "shop", Client: true}, nil, time.Now()); why != "" {
				t.Errorf("lost %s: in %s the client's new certificate %s", name, cluster, why)
			}
		}
		recorded.Close()
		for _, cluster := range clusterNames {
			for _, e := range recorded.Events(cluster) {
				if !e.Up {
					t.Errorf("lost %s: %s/%s went down", name, cluster, e.Pod)
				}
			}
		}
	}
	b.expectSettled()
}

// refusesNewAuthority checks that plan and apply are refused, even with extraArgs, and that no CA is created.
func (b *bank) refusesNewAuthority(code string, more ...string) {
	b.t.Helper()
	if refusals := b.planned(12).Refusals; len(refusals) != 1 || refusals[0].Code != code {
		b.t.Errorf("refused with %+v", refusals)
	}
	b.expect(12, append([]string{"apply", "--auto-approve"}, more...)...)
	for _, cluster := range clusterNames {
		name := regions.CAName(b.settings.Name)
		if _, err := b.sandbox.clients[cluster].CoreV1().Secrets(name).Get(b.t.Context(), name,
			metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			b.t.Errorf("%s stores a CA (%v)", cluster, err)
		}
	}
}

// losesAuthority deletes the CA key from all clusters, and optionally the replica certificates, as a cleanup by label would.
func (b *bank) losesAuthority(all bool) {
	b.t.Helper()
	authority, issued := regions.CAName(b.settings.Name), regions.CertificatesName(b.settings.Name)
	for _, cluster := range clusterNames {
		client := b.sandbox.clients[cluster].CoreV1()
		assert.NilError(b.t, client.Secrets(authority).Delete(b.t.Context(), authority, metav1.DeleteOptions{}))
		if all {
			assert.NilError(b.t, client.Secrets(b.settings.Name).Delete(b.t.Context(), issued, metav1.DeleteOptions{}))
			assert.NilError(b.t, client.ConfigMaps(b.settings.Name).Delete(b.t.Context(), issued, metav1.DeleteOptions{}))
		}
	}
}

// trusts returns the CAs that the replicas of a cluster trust.
func (b *bank) trusts(cluster string) certificates.Trust {
	b.t.Helper()
	return certificates.Trust{Trusted: string(b.certificateFile(cluster, "ca.crt"))}
}

func (b *bank) nodeKey(cluster string) string {
	b.t.Helper()
	return string(b.certificateFile(cluster, "node.key"))
}

func (b *bank) certificateFile(cluster, file string) []byte {
	b.t.Helper()
	secret, err := b.sandbox.clients[cluster].CoreV1().Secrets(b.settings.Name).Get(b.t.Context(),
		regions.CertificatesName(b.settings.Name), metav1.GetOptions{})
	assert.NilError(b.t, err)
	return secret.Data[file]
}
