//go:build soak

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// helmSelfSignerEdits gives the chart the volumes of its default values: an init container copies three keys of the node Secret, and no
// container mounts the client Secret.
var helmSelfSignerEdits = []string{
	"--insecure", "--certs-dir=/cockroach/cockroach-certs/", "port: http}", "port: http, scheme: HTTPS}",
	"        volumeMounts:\n", "        volumeMounts:\n        - {name: certs, mountPath: /cockroach/cockroach-certs/}\n",
	"      volumes:\n", `      securityContext: {fsGroup: 1000, runAsGroup: 1000, runAsUser: 1000}
      initContainers:
      - name: copy-certs
        image: busybox
        command: [/bin/sh, -c, "cp -f /certs/* /cockroach-certs/; chmod 0400 /cockroach-certs/*.key"]
        volumeMounts: [{name: certs, mountPath: /cockroach-certs/}, {name: certs-secret, mountPath: /certs/}]
      volumes:
      - {name: certs, emptyDir: {}}
      - name: certs-secret
        projected:
          sources:
          - secret:
              name: bank-cockroachdb-node-secret
              items: [{key: ca.crt, path: ca.crt}, {key: tls.crt, path: node.crt}, {key: tls.key, path: node.key}]
      - {name: client-secret, projected: {sources: [{secret: {name: bank-cockroachdb-client-secret}}]}}
`,
}

// A default installation of CockroachDB's Helm chart is refused, and expands to three regions after the commands of the guide.
func TestRegionExpansionOfDefaultHelmChart(t *testing.T) {
	t.Parallel()
	s := newExpansionScenario(t, installVariant{
		existingInstallation: existingInstallation{
			name: "self-signed", pool: "bank-cockroachdb", manifests: "helm.yaml",
			fieldManager: "helm", hasTLS: true,
		},
		edits: slices.Concat(helmSingleClusterEdits, helmProvidedCertsEdits), copiesCerts: true,
	})
	s.installDefaultChart()
	const cronJobs = "testdata/adopt/helm-self-signer.yaml"
	s.kubectl("usw1", "", "apply", "-f", cronJobs)
	refused := s.expectExit(12, "adopt", "--dns-zone", s.dnsZone(), "--output-dir", s.dir, "--namespace", s.namespace, "--skip-probe",
		"--cluster", "usw1=usw1@us-west1", "--into", "use1=use1@us-east1", "--into", "euw1=euw1@europe-west1")
	assert.Assert(t, strings.Contains(refused.stderr, "bank-cockroachdb-rotate-self-signer-client"), refused.stderr)

	s.followChartGuide()
	s.adoptForExpansion()

	s.kubectl("usw1", "", "apply", "-f", cronJobs) // as `helm upgrade` does
	assert.DeepEqual(t, s.refusalsByCluster(), []string{"usw1 certificate-rotator"})
	s.expectExit(12, "apply", "--auto-approve", allowScaleDownFlag)
	s.kubectl("usw1", "", "delete", "-f", cronJobs)
	s.checkExpansion()
}

// installDefaultChart leaves three ready nodes with the self-signer's Secrets and volumes. The chart initializes the cluster from a Job,
// which the sandbox does not run, so the nodes first start with a root certificate of their own.
func (s expansionScenario) installDefaultChart() {
	s.t.Helper()
	s.installInOneCluster()
	ca, err := externalCA()
	assert.NilError(s.t, err)
	pair, err := ca.Pair()
	assert.NilError(s.t, err)
	issued := s.newNodeCertSecret("usw1").Data
	for name, data := range map[string]map[string][]byte{
		"ca":     {"ca.crt": pair.Certificate, "ca.key": pair.Key()},
		"node":   {"ca.crt": pair.Certificate, "tls.crt": issued["node.crt"], "tls.key": issued["node.key"]},
		"client": {"ca.crt": pair.Certificate, "tls.crt": issued["client.root.crt"], "tls.key": issued["client.root.key"]},
	} {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: s.pool + "-" + name + "-secret"}, Data: data}
		_, err := s.sandbox.clients["usw1"].CoreV1().Secrets(s.namespace).Create(s.t.Context(), secret, metav1.CreateOptions{})
		assert.NilError(s.t, err)
	}
	text, err := os.ReadFile(filepath.Join("testdata", "adopt", s.manifests))
	assert.NilError(s.t, err)
	edits := strings.NewReplacer(slices.Concat([]string{"NAMESPACE", s.namespace}, helmSingleClusterEdits, helmSelfSignerEdits)...)
	s.kubectl("usw1", edits.Replace(string(text)), "apply", "-f", "-", "--server-side", "--field-manager", s.fieldManager)
	s.kubectl("usw1", "", "rollout", "status", "statefulset", s.pool, "--timeout", longStepTimeout)
}

// followChartGuide runs the commands of the guide's section on the default chart, with this test's namespace and DNS zone.
func (s expansionScenario) followChartGuide() {
	s.t.Helper()
	guide, err := os.ReadFile("../../../docs/guides/adopting.md")
	assert.NilError(s.t, err)
	block := regexp.MustCompile("(?s)### CockroachDB's chart with default values.*?```text\n(.*?)```").FindSubmatch(guide)
	assert.Assert(s.t, block != nil)
	script := strings.NewReplacer(".bank.db.internal", "."+s.dnsZone(), "-n bank ", "-n "+s.namespace+" ",
		"namespace bank", "namespace "+s.namespace, "db.bank", "db."+s.namespace, "public.bank", "public."+s.namespace,
	).Replace(string(block[1]))
	shell := exec.CommandContext(s.t.Context(), "bash", "-e", "-o", "pipefail", "-c", script)
	shell.Dir = s.t.TempDir()
	shell.Env = append(os.Environ(), "KUBECONFIG="+s.sandbox.kubeconfig, "PATH="+filepath.Dir(kubectlPath(s.t))+":"+os.Getenv("PATH"))
	_, err = subprocess.Output(shell)
	assert.NilError(s.t, err)
}
