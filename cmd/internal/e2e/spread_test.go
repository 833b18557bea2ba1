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

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// form is one way of installing CockroachDB in a single cluster.
type form struct {
	stray
	edits  []string // pairs of old and new text, applied to the manifests
	copies bool     // the pods copy their certificates at startup
}

// withoutCertificates yields cloud/kubernetes/cockroachdb-statefulset.yaml of cockroachdb/cockroach.
var withoutCertificates = []string{
	"--certs-dir /cockroach/cockroach-certs", "--insecure", ", scheme: HTTPS", "",
	"        - {name: certs, mountPath: /cockroach/cockroach-certs}\n", "",
	"      - {name: certs, secret: {secretName: cockroachdb.node, defaultMode: 256}}\n", "",
}

// helmSingleClusterEdits yields the chart without conf.join, and helmProvidedCertsEdits the chart with tls.certs.provided
// (cockroachdb/helm-charts, cockroachdb/templates/statefulset.yaml, commit 01de5200).
var (
	chartInOneCluster = []string{
		"replicas: 1", "replicas: 3", "JOIN", "${STATEFULSET_NAME}-0.${STATEFULSET_FQDN}:26257," +
			"${STATEFULSET_NAME}-1.${STATEFULSET_FQDN}:26257,${STATEFULSET_NAME}-2.${STATEFULSET_FQDN}:26257",
	}
	chartCertificates = []string{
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

var forms = []form{
	{stray: stray{name: "secure", pool: "cockroachdb", manifests: "one-cluster.yaml", certified: true}},
	{stray: stray{name: "insecure", pool: "cockroachdb", manifests: "one-cluster.yaml"}, edits: withoutCertificates},
	{stray: stray{name: "chart", pool: "bank-cockroachdb", manifests: "helm.yaml", manager: "helm"}, edits: chartInOneCluster},
	{
		stray: stray{name: "chart-secure", pool: "bank-cockroachdb", manifests: "helm.yaml", manager: "helm", certified: true},
		edits: slices.Concat(chartInOneCluster, chartCertificates), copies: true,
	},
}

// One command expands CockroachDB from one cluster to three regions, although it is killed while the data is rebalanced.
func TestSpread(t *testing.T) {
	t.Parallel()
	for _, f := range forms {
		if !variants.All && f.name != "secure" {
			continue
		}
		t.Run(f.name, func(t *testing.T) {
			s := newSpreading(t, f)
			s.installed()
			s.takenOver()
			if f.certified {
				s.renews()
			}
			s.spreads()
		})
	}
}

// spreader is a single-cluster CockroachDB that the test adopts and expands.
type spreader struct {
	*adopted
	form      form
	namespace string
}

func newSpreading(t *testing.T, f form) spreader {
	t.Helper()
	s := spreader{adopted: newAdopted(t, formerSandbox(t), f.stray), form: f, namespace: "spreads-" + f.name}
	s.settings.Image, s.settings.Replicas = "v25.4.0", map[string]int{"usw1": 2, "use1": 2, "euw1": 1}
	for _, cluster := range clusterNames {
		s.namespaces[cluster] = s.namespace
	}
	return s
}

func (s spreader) zone() string { return s.settings.Name + ".db.example.com" }

// installed starts three ready nodes in usw1.
func (s spreader) installed() {
	s.t.Helper()
	s.kubectl("usw1", "", "create", "namespace", s.namespace)
	text, err := os.ReadFile(filepath.Join("testdata", "adopt", s.manifests))
	assert.NilError(s.t, err)
	apply, security := []string{"apply", "-f", "-"}, "--insecure"
	if s.manager != "" {
		apply = append(apply, "--server-side", "--field-manager", s.manager)
	}
	if s.form.certified {
		s.keepsCertificates("usw1")
		security = "--certs-dir=/cockroach/cockroach-certs"
	}
	s.kubectl("usw1", strings.NewReplacer(append([]string{"NAMESPACE", s.namespace}, s.form.edits...)...).Replace(string(text)), apply...)
	s.awaitThree(func(pod corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning })
	s.kubectl("usw1", "", "exec", s.pool+"-0", "--", "cockroach", "init", security, "--host=localhost")
	s.awaitThree(func(pod corev1.Pod) bool { return !unsettled(pod) })
}

func (s spreader) awaitThree(holds func(corev1.Pod) bool) {
	s.t.Helper()
	assert.NilError(s.t, wait.PollUntilContextTimeout(s.t.Context(), 100*time.Millisecond, patience, true,
		func(ctx context.Context) (bool, error) {
			list, err := s.sandbox.clients["usw1"].CoreV1().Pods(s.namespace).List(ctx, metav1.ListOptions{})
			return err == nil && len(slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !holds(p) })) == 3, err
		}))
}

// takenOver adopts the database and makes the three-region topology the current one.
func (s spreader) takenOver() {
	s.t.Helper()
	r := s.expect(0, "adopt", "--name", s.settings.Name, "--zone", s.zone(), "--output-dir", s.dir, "--namespace", s.namespace,
		"--cluster", "usw1=usw1@us-west1", "--into", "use1=use1@us-east1", "--into", "euw1=euw1@europe-west1", "--skip-probe",
		"--replicas", "usw1=2", "--replicas", "use1=2", "--replicas", "euw1=1", "--auto-approve")
	assert.Assert(s.t, strings.Contains(r.stderr, "spread.yaml --allow-removal usw1\n"), r.stderr)
	for _, name := range []string{"topology.yaml", "spread.yaml"} {
		text, err := os.ReadFile(filepath.Join(s.dir, name))
		assert.NilError(s.t, err)
		const quick = "\n  rollout: {soak: 100ms, canary: {replicas: 1, soak: 100ms}, gateInterval: 300ms, timeout: " + patient + "}"
		text = []byte(strings.Replace(string(text), "\n  regions:", quick+"\n  regions:", 1))
		assert.NilError(s.t, os.WriteFile(filepath.Join(s.dir, name), text, 0o600))
	}
	s.swap()
}

// swap exchanges topology.yaml and spread.yaml.
func (s spreader) swap() {
	s.t.Helper()
	other, aside := filepath.Join(s.dir, "spread.yaml"), filepath.Join(s.dir, "aside")
	for _, move := range [][2]string{{s.file(), aside}, {other, s.file()}, {aside, other}} {
		assert.NilError(s.t, os.Rename(move[0], move[1]))
	}
}

// allowScaleDown lets a plan remove the third replica of the original cluster: `adopt` enables scale-in protection.
const allowScaleDown = "--allow-removal=usw1"

func (s spreader) spreadPlan(code int) *planner.Plan {
	s.t.Helper()
	plan, err := planner.Decode([]byte(s.expect(code, "plan", "--output", "json", allowScaleDown).stdout))
	assert.NilError(s.t, err)
	return plan
}

// refused returns the codes of a plan's refusals, each with its cluster.
func (s spreader) refused() []string {
	s.t.Helper()
	var out []string
	for _, r := range s.spreadPlan(12).Refusals {
		out = append(out, r.Cluster+" "+r.Code)
	}
	return slices.Compact(slices.Sorted(slices.Values(out)))
}

// renews checks that the expansion is refused until every cluster has a certificate for the new DNS names, and provides these
// certificates.
func (s spreader) renews() {
	s.t.Helper()
	assert.DeepEqual(s.t, s.refused(), []string{"euw1 secret-missing", "use1 secret-missing", "usw1 certificate-names"})
	var checked view.Certificates
	s.document(&checked, 1, "certs", "check")
	assert.Equal(s.t, len(checked.Certificates), 3)
	for _, c := range checked.Certificates {
		assert.Assert(s.t, strings.Contains(c.Problem, strings.TrimPrefix(c.Replica, "usw1/")+".usw1."+s.zone()), c.Problem)
	}
	names := []string{"*." + s.zone(), "*.usw1." + s.zone(), "*.use1." + s.zone(), "*.euw1." + s.zone()}
	secrets := s.sandbox.clients["usw1"].CoreV1().Secrets(s.namespace)
	_, err := secrets.Update(s.t.Context(), s.certificates("usw1", names...), metav1.UpdateOptions{})
	assert.NilError(s.t, err)
	for _, cluster := range clusterNames[1:] {
		s.kubectl(cluster, "", "create", "namespace", s.namespace)
		_, err := s.sandbox.clients[cluster].CoreV1().Secrets(s.namespace).Create(s.t.Context(), s.certificates(cluster, names...),
			metav1.CreateOptions{})
		assert.NilError(s.t, err)
	}
	if s.form.copies {
		assert.DeepEqual(s.t, s.refused(), []string{"usw1 certificate-names"})
		s.swap()
		s.expect(0, "restart", "--auto-approve")
		s.swap()
	}
}

// spreads runs the expansion. Status must not report that the loss of a region is tolerated until the data is rebalanced.
func (s spreader) spreads() {
	s.t.Helper()
	s.expect(12, "apply", "--auto-approve") // scale-in protection
	plan, id := s.spreadPlan(0), s.databaseID("usw1")
	at := func(id string) int {
		return slices.IndexFunc(plan.Steps, func(s planner.Step) bool { return s.ID == id })
	}
	assert.Equal(s.t, at("reload") >= 0, s.form.certified && !s.form.copies)
	assert.Equal(s.t, strings.Contains(strings.Join(plan.Notes, "\n"), "TLS cannot be enabled later"), !s.form.certified)
	recorded, journaled := podwatch.Record(s.t, s.sandbox.clients, s.namespace), len(s.journals())

	spreadsWithin := func(within string) {
		s.sandbox.must(s.t, "db", "set", "--name", s.sandbox.name, "--hand-over-for", within)
	}
	spreadsWithin("1h")
	s.t.Cleanup(func() { spreadsWithin("1s") })
	run := s.start("apply", "--auto-approve", allowScaleDown)
	run.narrates(s.t, "the database to rebalance ")
	assert.NilError(s.t, run.Signal(syscall.SIGKILL))
	run.Wait()
	status := s.status(0)
	assert.Assert(s.t, !status.Exposure.Survives["region"] && slices.ContainsFunc(status.Replication, func(r regions.Replication) bool {
		return r.Placing != nil && r.Placing.Left > 0
	}), "%+v", status)
	assert.Equal(s.t, status.Clusters[0].Pools[0].Replicas, 3, "a replica was removed before the data was rebalanced")
	spreadsWithin("1s")
	s.apply() // the approval is recorded, so resuming needs no flag

	recorded.Close()
	recorded.Judge(s.t, s.journals()[journaled:])
	born := map[string]int{}
	for cluster, replicas := range map[string][]int{"usw1": {2, 2, 2}, "use1": {1, 1}, "euw1": {1}} {
		for i, pods := range replicas {
			born[fmt.Sprintf("%s/%s-%d", cluster, s.pool, i)] = pods
		}
	}
	assert.DeepEqual(s.t, recorded.Born(), born)
	assert.Equal(s.t, s.databaseID("euw1"), id)
	status = s.status(0)
	assert.Assert(s.t, status.Exposure.Survives["region"])
	assert.DeepEqual(s.t, status.Replication, []regions.Replication{{Of: "RANGE default", Voters: 5}})
	s.expectSettled()
	s.expectEmpty()
	if s.form.certified {
		s.expect(0, "certs", "check")
	}
}

// databaseID queries the database's cluster ID with `quorate sql` in the given cluster.
func (s spreader) databaseID(cluster string) string {
	s.t.Helper()
	return s.expect(0, "sql", "--cluster", cluster, "-e", "SELECT crdb_internal.cluster_id()").stdout
}
