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

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// If its Secrets are deleted in all clusters, a running database does not implicitly get a second CA. `quorate certs rotate --ca` creates
// one and resumes after being killed, and no replica goes down.
func TestLostCAIsReplacedWithoutDowntime(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "lostca")
	d.writeTopology(func(s *topologySettings) {
		s.TLS = ""
	})
	d.mustApply()
	for name, all := range map[string]bool{"with the replicas' certificates": true, "alone": false} {
		podEvents := podaudit.StartRecording(t, d.sandbox.clients, d.settings.Name)
		previous, keys := d.trustBundle("use1"), d.nodePrivateKey("use1")
		d.deleteCASecrets(all)
		if all {
			d.expectNewCARefused("ca-lost", "--new-ca")
		} else {
			d.expectEmptyPlan() // the certificates are far from expiry
		}
		d.expectExit(1, "certs", "check")

		run := d.startQuorate("certs", "rotate", "--ca", "--auto-approve")
		run.waitForProgress(t, "Add the new CA to the trust bundle in ")
		assert.NilError(t, run.Signal(syscall.SIGKILL))
		run.Wait()
		d.expectExit(0, "certs", "rotate", "--ca", "--auto-approve")
		d.expectExit(0, "certs", "check")
		for _, cluster := range clusterNames {
			if targets := d.trustBundle(cluster); !targets.IncludesAny(previous.Trusted) || targets.Trusted == previous.Trusted {
				t.Errorf("lost %s: %s does not trust both CAs", name, cluster)
			}
		}
		if kept := d.nodePrivateKey("use1") == keys; kept == all {
			t.Errorf("lost %s: the replicas keep their certificates: %t", name, kept)
		}
		client := filepath.Join(t.TempDir(), "certs")
		d.expectExit(0, "certs", "client", "shop", "--output-dir", client)
		d.expectExit(0, "certs", "rotate", "--finish", "--auto-approve")
		d.expectExit(0, "certs", "rotate", "--finish", "--auto-approve") // a no-op
		d.expectExit(0, "certs", "check")
		d.expectEmptyPlan()
		clientCert, err := os.ReadFile(filepath.Join(client, "client.shop.crt"))
		assert.NilError(t, err)
		for _, cluster := range clusterNames {
			only := d.trustBundle(cluster)
			if only.IncludesAny(previous.Trusted) {
				t.Errorf("lost %s: %s still trusts the lost CA", name, cluster)
			}
			shop := certificates.ClusterFiles{Trusted: only.Trusted, Chains: map[string]string{"client.shop": string(clientCert)}}
			if problem := shop.DescribeProblem(certificates.Requirement{File: "client.shop", User: "shop", Client: true}, nil,
				time.Now()); problem != "" {
				t.Errorf("lost %s: in %s the client's new certificate %s", name, cluster, problem)
			}
		}
		podEvents.Close()
		for _, cluster := range clusterNames {
			for _, e := range podEvents.Events(cluster) {
				if !e.Ready {
					t.Errorf("lost %s: %s/%s went down", name, cluster, e.Pod)
				}
			}
		}
	}
	d.expectSteadyState()
}

// expectNewCARefused checks that plan and apply are refused, even with extraArgs, and that no CA is created.
func (d *testDeployment) expectNewCARefused(code string, extraArgs ...string) {
	d.t.Helper()
	if refusals := d.planWithExitCode(12).Refusals; len(refusals) != 1 || refusals[0].Code != code {
		d.t.Errorf("refused with %+v", refusals)
	}
	d.expectExit(12, append([]string{"apply", "--auto-approve"}, extraArgs...)...)
	for _, cluster := range clusterNames {
		name := regions.CASecretName(d.settings.Name)
		if _, err := d.sandbox.clients[cluster].CoreV1().Secrets(name).Get(d.t.Context(), name,
			metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			d.t.Errorf("%s stores a CA (%v)", cluster, err)
		}
	}
}

// deleteCASecrets deletes the CA key from all clusters, and optionally the replica certificates, as a cleanup by label would.
func (d *testDeployment) deleteCASecrets(includeReplicaCerts bool) {
	d.t.Helper()
	caName, issued := regions.CASecretName(d.settings.Name), regions.CertificatesName(d.settings.Name)
	for _, cluster := range clusterNames {
		client := d.sandbox.clients[cluster].CoreV1()
		assert.NilError(d.t, client.Secrets(caName).Delete(d.t.Context(), caName, metav1.DeleteOptions{}))
		if includeReplicaCerts {
			assert.NilError(d.t, client.Secrets(d.settings.Name).Delete(d.t.Context(), issued, metav1.DeleteOptions{}))
			assert.NilError(d.t, client.ConfigMaps(d.settings.Name).Delete(d.t.Context(), issued, metav1.DeleteOptions{}))
		}
	}
}

// trustBundle returns the CAs that the replicas of a cluster trust.
func (d *testDeployment) trustBundle(cluster string) certificates.MajorityTrust {
	d.t.Helper()
	return certificates.MajorityTrust{Trusted: string(d.readCertSecretFile(cluster, "ca.crt"))}
}

func (d *testDeployment) nodePrivateKey(cluster string) string {
	d.t.Helper()
	return string(d.readCertSecretFile(cluster, "node.key"))
}

func (d *testDeployment) readCertSecretFile(cluster, file string) []byte {
	d.t.Helper()
	secret, err := d.sandbox.clients[cluster].CoreV1().Secrets(d.settings.Name).Get(d.t.Context(),
		regions.CertificatesName(d.settings.Name), metav1.GetOptions{})
	assert.NilError(d.t, err)
	return secret.Data[file]
}
