package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// installVariant is one way of installing CockroachDB in a single cluster.
type installVariant struct {
	existingInstallation
	edits       []string // pairs of old and new text, applied to the manifests
	copiesCerts bool     // the pods copy their certificates at startup
}

// disableTLSEdits yields cloud/kubernetes/cockroachdb-statefulset.yaml of cockroachdb/cockroach.
var disableTLSEdits = []string{
	"--certs-dir /cockroach/cockroach-certs", "--insecure", ", scheme: HTTPS", "",
	"        - {name: certs, mountPath: /cockroach/cockroach-certs}\n", "",
	"      - {name: certs, secret: {secretName: cockroachdb.node, defaultMode: 256}}\n", "",
}

// helmSingleClusterEdits yields the chart without conf.join, and helmProvidedCertsEdits the chart with tls.certs.provided
// (cockroachdb/helm-charts, cockroachdb/templates/statefulset.yaml, commit 01de5200).
var (
	helmSingleClusterEdits = []string{
		"replicas: 1", "replicas: 3", "JOIN", "${STATEFULSET_NAME}-0.${STATEFULSET_FQDN}:26257," +
			"${STATEFULSET_NAME}-1.${STATEFULSET_FQDN}:26257,${STATEFULSET_NAME}-2.${STATEFULSET_FQDN}:26257",
	}
	helmProvidedCertsEdits = []string{
		"--insecure", "--certs-dir=/cockroach/cockroach-certs/", "port: http}", "port: http, scheme: HTTPS}",
		"        volumeMounts:\n", "        volumeMounts:\n        - {name: certs, mountPath: /cockroach/cockroach-certs/}\n" +
			"        - {name: certs-secret, mountPath: /cockroach/certs/}\n",
		"      volumes:\n", `      initContainers:
      - name: copy-certs
        image: busybox
        command: [/bin/sh, -c, "cp -f /certs/* /cockroach-certs/; chmod 0400 /cockroach-certs/*.key"]
        volumeMounts: [{name: certs, mountPath: /cockroach-certs/}, {name: certs-secret, mountPath: /certs/}]
      volumes:
      - {name: certs, emptyDir: {}}
      - {name: certs-secret, secret: {secretName: cockroachdb.node, defaultMode: 256}}
`,
	}
)

var installVariants = []installVariant{
	{existingInstallation: existingInstallation{name: "secure", pool: "cockroachdb", manifests: "one-cluster.yaml", hasTLS: true}},
	{
		existingInstallation: existingInstallation{name: "insecure", pool: "cockroachdb", manifests: "one-cluster.yaml"},
		edits:                disableTLSEdits,
	},
	{
		existingInstallation: existingInstallation{name: "chart", pool: "bank-cockroachdb", manifests: "helm.yaml", fieldManager: "helm"},
		edits:                helmSingleClusterEdits,
	},
	{
		existingInstallation: existingInstallation{
			name: "chart-secure", pool: "bank-cockroachdb", manifests: "helm.yaml",
			fieldManager: "helm", hasTLS: true,
		},
		edits: slices.Concat(helmSingleClusterEdits, helmProvidedCertsEdits), copiesCerts: true,
	},
}

// One command expands CockroachDB from one cluster to three regions, although it is killed while the data is rebalanced.
func TestRegionExpansion(t *testing.T) {
	skipUnlessConfigured(t)
	t.Parallel()
	for _, f := range installVariants {
		if !variants.All && f.name != "secure" {
			continue
		}
		t.Run(f.name, func(t *testing.T) {
			s := newExpansionScenario(t, f)
			s.installInOneCluster()
			s.adoptForExpansion()
			if f.hasTLS {
				s.checkCertRenewalIsRequired()
			}
			s.checkExpansion()
		})
	}
}

// expansionScenario is a single-cluster CockroachDB that the test adopts and expands.
type expansionScenario struct {
	*adoptedDeployment
	variant   installVariant
	namespace string
}

func newExpansionScenario(t *testing.T, f installVariant) expansionScenario {
	t.Helper()
	s := expansionScenario{
		adoptedDeployment: newAdoptedDeployment(t, reserveOldKubernetesSandbox(t), f.existingInstallation), variant: f,
		namespace: "spreads-" + f.name,
	}
	s.settings.Image, s.settings.Replicas = "v25.4.0", map[string]int{"usw1": 2, "use1": 2, "euw1": 1}
	for _, cluster := range clusterNames {
		s.namespaces[cluster] = s.namespace
	}
	return s
}

func (s expansionScenario) dnsZone() string { return s.settings.Name + ".db.example.com" }

// installInOneCluster starts three ready nodes in usw1.
func (s expansionScenario) installInOneCluster() {
	s.t.Helper()
	s.kubectl("usw1", "", "create", "namespace", s.namespace)
	text, err := os.ReadFile(filepath.Join("testdata", "adopt", s.manifests))
	assert.NilError(s.t, err)
	apply, security := []string{"apply", "-f", "-"}, "--insecure"
	if s.fieldManager != "" {
		apply = append(apply, "--server-side", "--field-manager", s.fieldManager)
	}
	if s.variant.hasTLS {
		s.createNodeCertSecret("usw1")
		security = "--certs-dir=/cockroach/cockroach-certs"
	}
	s.kubectl("usw1", strings.NewReplacer(append([]string{"NAMESPACE", s.namespace}, s.variant.edits...)...).Replace(string(text)),
		apply...)
	s.waitForThreePods(func(pod corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning })
	s.kubectl("usw1", "", "exec", s.pool+"-0", "--", "cockroach", "init", security, "--host=localhost")
	s.waitForThreePods(func(pod corev1.Pod) bool { return !isUnreadyOrTerminating(pod) })
}

func (s expansionScenario) waitForThreePods(condition func(corev1.Pod) bool) {
	s.t.Helper()
	assert.NilError(s.t, wait.PollUntilContextTimeout(s.t.Context(), 100*time.Millisecond, waitTimeout, true,
		func(ctx context.Context) (bool, error) {
			list, err := s.sandbox.clients["usw1"].CoreV1().Pods(s.namespace).List(ctx, metav1.ListOptions{})
			return err == nil && len(slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !condition(p) })) == 3, err
		}))
}

// adoptForExpansion adopts the database and makes the three-region topology the current one.
func (s expansionScenario) adoptForExpansion() {
	s.t.Helper()
	r := s.expectExit(0, "adopt", "--name", s.settings.Name, "--dns-zone", s.dnsZone(), "--output-dir", s.dir, "--namespace", s.namespace,
		"--cluster", "usw1=usw1@us-west1", "--into", "use1=use1@us-east1", "--into", "euw1=euw1@europe-west1", "--skip-probe",
		"--replicas", "usw1=2", "--replicas", "use1=2", "--replicas", "euw1=1", "--auto-approve")
	assert.Assert(s.t, strings.Contains(r.stderr, "spread.yaml --allow-removal usw1 --kubeconfig "), r.stderr)
	for _, name := range []string{"topology.yaml", "spread.yaml"} {
		text, err := os.ReadFile(filepath.Join(s.dir, name))
		assert.NilError(s.t, err)
		const quick = "\n  rollout: {soak: 100ms, canary: {replicas: 1, soak: 100ms}, gateInterval: 300ms, timeout: " +
			longStepTimeout + "}"
		text = []byte(strings.Replace(string(text), "\n  regions:", quick+"\n  regions:", 1))
		assert.NilError(s.t, os.WriteFile(filepath.Join(s.dir, name), text, 0o600))
	}
	s.swapTopologyFiles()
}

// swapTopologyFiles exchanges topology.yaml and spread.yaml.
func (s expansionScenario) swapTopologyFiles() {
	s.t.Helper()
	other, temp := filepath.Join(s.dir, "spread.yaml"), filepath.Join(s.dir, "aside")
	for _, move := range [][2]string{{s.topologyPath(), temp}, {other, s.topologyPath()}, {temp, other}} {
		assert.NilError(s.t, os.Rename(move[0], move[1]))
	}
}

// allowScaleDownFlag lets a plan remove the third replica of the original cluster: `adopt` enables scale-in protection.
const allowScaleDownFlag = "--allow-removal=usw1"

func (s expansionScenario) expansionPlan(code int) *planner.Plan {
	s.t.Helper()
	plan, err := planner.Decode([]byte(s.expectExit(code, "plan", "--output", "json", allowScaleDownFlag).stdout))
	assert.NilError(s.t, err)
	return plan
}

// refusalsByCluster returns the codes of a plan's refusals, each with its cluster.
func (s expansionScenario) refusalsByCluster() []string {
	s.t.Helper()
	var out []string
	for _, r := range s.expansionPlan(12).Refusals {
		out = append(out, r.Cluster+" "+r.Code)
	}
	return slices.Compact(slices.Sorted(slices.Values(out)))
}

// checkCertRenewalIsRequired checks that the expansion is refused until every cluster has a certificate for the new DNS names, and
// provides these certificates.
func (s expansionScenario) checkCertRenewalIsRequired() {
	s.t.Helper()
	assert.DeepEqual(s.t, s.refusalsByCluster(), []string{"euw1 secret-missing", "use1 secret-missing", "usw1 certificate-names"})
	var checked view.CertificateList
	s.runForJSON(&checked, 1, "certs", "check")
	assert.Equal(s.t, len(checked.Certificates), 3)
	for _, c := range checked.Certificates {
		assert.Assert(s.t, strings.Contains(c.Problem, strings.TrimPrefix(c.Replica, "usw1/")+".usw1."+s.dnsZone()), c.Problem)
	}
	names := []string{"*." + s.dnsZone(), "*.usw1." + s.dnsZone(), "*.use1." + s.dnsZone(), "*.euw1." + s.dnsZone()}
	secrets := s.sandbox.clients["usw1"].CoreV1().Secrets(s.namespace)
	_, err := secrets.Update(s.t.Context(), s.newNodeCertSecret("usw1", names...), metav1.UpdateOptions{})
	assert.NilError(s.t, err)
	for _, cluster := range clusterNames[1:] {
		s.kubectl(cluster, "", "create", "namespace", s.namespace)
		_, err := s.sandbox.clients[cluster].CoreV1().Secrets(s.namespace).Create(s.t.Context(), s.newNodeCertSecret(cluster, names...),
			metav1.CreateOptions{})
		assert.NilError(s.t, err)
	}
	if s.variant.copiesCerts {
		assert.DeepEqual(s.t, s.refusalsByCluster(), []string{"usw1 certificate-names"})
		s.swapTopologyFiles()
		s.expectExit(0, "restart", "--auto-approve")
		s.swapTopologyFiles()
	}
}

// checkExpansion runs the expansion. Status must not report that the loss of a region is tolerated until the data is rebalanced.
func (s expansionScenario) checkExpansion() {
	s.t.Helper()
	s.expectExit(12, "apply", "--auto-approve") // scale-in protection
	plan, id := s.expansionPlan(0), s.databaseID("usw1")
	at := func(id string) int {
		return slices.IndexFunc(plan.Steps, func(s planner.Step) bool { return s.ID == id })
	}
	assert.Equal(s.t, at("reload") >= 0, s.variant.hasTLS && !s.variant.copiesCerts)
	assert.Equal(s.t, strings.Contains(strings.Join(plan.Notes, "\n"), "TLS cannot be enabled later"), !s.variant.hasTLS)
	podEvents, journalOffset := podaudit.StartRecording(s.t, s.sandbox.clients, s.namespace), len(s.journalEntries())

	setRebalanceDuration := func(duration string) {
		s.sandbox.mustRunSandboxCLI(s.t, "db", "set", "--name", s.sandbox.name, "--hand-over-for", duration)
	}
	setRebalanceDuration("1h")
	s.t.Cleanup(func() { setRebalanceDuration("1s") })
	run := s.startQuorate("apply", "--auto-approve", allowScaleDownFlag)
	run.waitForProgress(s.t, "the database to rebalance ")
	assert.NilError(s.t, run.Signal(syscall.SIGKILL))
	run.Wait()
	status := s.readStatus(0)
	assert.Assert(s.t, !status.Exposure.Survives["region"] && slices.ContainsFunc(status.Replication, func(r regions.ReplicationRule) bool {
		return r.Placement != nil && r.Placement.Left > 0
	}), "%+v", status)
	assert.Equal(s.t, status.Clusters[0].Pools[0].Replicas, 3, "a replica was removed before the data was rebalanced")
	setRebalanceDuration("1s")
	s.mustApply() // the approval is recorded, so resuming needs no flag

	podEvents.Close()
	podEvents.AssertOneDownAtATime(s.t, s.journalEntries()[journalOffset:])
	wantPodCounts := map[string]int{}
	for cluster, replicas := range map[string][]int{"usw1": {2, 2, 2}, "use1": {1, 1}, "euw1": {1}} {
		for i, pods := range replicas {
			wantPodCounts[fmt.Sprintf("%s/%s-%d", cluster, s.pool, i)] = pods
		}
	}
	assert.DeepEqual(s.t, podEvents.PodCountsByReplica(), wantPodCounts)
	assert.Equal(s.t, s.databaseID("euw1"), id)
	status = s.readStatus(0)
	assert.Assert(s.t, status.Exposure.Survives["region"])
	assert.DeepEqual(s.t, status.Replication, []regions.ReplicationRule{{Of: "RANGE default", Voters: 5}})
	s.expectSteadyState()
	s.expectEmptyPlan()
	if s.variant.hasTLS {
		s.expectExit(0, "certs", "check")
	}
}

// databaseID queries the database's cluster ID with `quorate sql` in the given cluster.
func (s expansionScenario) databaseID(cluster string) string {
	s.t.Helper()
	return s.expectExit(0, "sql", "--cluster", cluster, "-e", "SELECT crdb_internal.cluster_id()").stdout
}
