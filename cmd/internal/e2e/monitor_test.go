package e2e

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	"k8s.io/client-go/tools/clientcmd"
)

// The golden file has every metric; see TestAllMetrics in package monitor.
func TestAlertRulesAndMetricsPassPromtool(t *testing.T) {
	t.Parallel()
	runPromtool(t, "", "check", "rules", monitoringExamples+"alerts.yaml")
	runPromtool(t, "", "test", "rules", monitoringExamples+"alerts_test.yaml")
	runPromtool(t, mustReadFile(t, "../monitor/testdata/metrics.golden"), "check", "metrics")
}

const monitorUser = "watcher"

// A real Prometheus scrapes a monitor that has only the printed roles. A stopped replica and a stopped control plane each change the gauges
// in the next refresh, fire their alerts, and fail `status --check`.
func TestMonitorFiresAlerts(t *testing.T) {
	t.Parallel()
	h := reserveOldKubernetesSandbox(t)
	d := newTestDeployment(t, h, "bank")
	d.writeTopology(func(s *topologySettings) { s.TLS = "" })
	d.mustApply()
	d.expectExit(0, "sql", "--execute", "BACKUP INTO 'nodelocal://1/daily'") // otherwise, QuorateBackupTooOld fires
	root := t.TempDir()
	d.checkMonitorRole(root)
	projectFile(t, filepath.Join(root, "kubeconfig", "config"), d.kubeconfigAs(monitorUser))
	m := startMonitor(t, root)
	m.expectAfterOneRefresh(map[string]float64{`quorate_survival_check{result="unknown"}`: 1})
	d.grantRBACMode("monitor-exec", monitorUser)
	prometheus := startPrometheus(t, m.address)
	const (
		ready, reachable = "quorate_cluster_replicas_ready", "quorate_cluster_reachable"
		use1, euw1       = `{cluster="use1",region="us-east1"}`, `{cluster="euw1",region="europe-west1"}`
		toleratesRegion  = `quorate_failure_tolerated{failure="region"}`
		neverDrilled     = "DrillOverdue"
	)
	healthy := map[string]float64{
		`quorate_survival_check{result="met"}`: 1, toleratesRegion: 1, "quorate_quorum_margin": 2, ready + use1: 2, reachable + euw1: 1,
		`quorate_data_available{kind="certificates",cluster="use1"}`: 1, `quorate_data_available{kind="database-health"}`: 1,
		`quorate_data_available{kind="disk",cluster="euw1"}`: 1, `quorate_data_available{kind="backup"}`: 1,
	}
	assert.Check(t, m.expectAfterOneRefresh(healthy)[`quorate_disk_capacity_bytes{cluster="euw1",replica="bank-0",pvc=""}`] > 0)
	prometheus.waitForAlerts(neverDrilled)
	d.expectSurvivalCheck(0, "met")

	setImage := func(tag string) {
		h.kubectl(t, "", "--context", "use1", "-n", "bank", "set", "image", "pod/bank-1", "*=cockroachdb/cockroach:"+tag)
	}
	setImage("crash")
	d.waitForPodReadiness("use1", "bank-1", false)
	m.expectAfterOneRefresh(map[string]float64{
		`quorate_survival_check{result="not-met"}`: 1, toleratesRegion: 0, "quorate_quorum_margin": 1, ready + use1: 1,
	})
	prometheus.waitForAlerts(neverDrilled, "SurvivalGoalNotMet", "ReplicasNotReady use1", "DataUnavailable use1") // its disk usage
	d.expectSurvivalCheck(19, "not-met")
	setImage(d.settings.Image)
	d.waitForPodReadiness("use1", "bank-1", true)

	h.mustRunSandboxCLI(t, "stop", "euw1", "--name", h.name)
	t.Cleanup(func() { h.mustRunSandboxCLI(t, "start", "euw1", "--name", h.name) })
	samples := m.expectAfterOneRefresh(map[string]float64{
		`quorate_survival_check{result="unknown"}`: 1, toleratesRegion: 0, "quorate_quorum_margin": 0, reachable + euw1: 0, ready + use1: 2,
	})
	for series := range samples {
		isObserved := strings.HasPrefix(series, ready) || strings.HasPrefix(series, "quorate_certificate")
		assert.Check(t, !isObserved || !strings.Contains(series, "euw1"), "%s outlives its cluster", series)
	}
	prometheus.waitForAlerts("SurvivalGoalUnknown", "ClusterUnreachable euw1") // euw1 may have recorded a drill
	d.expectSurvivalCheck(19, "unknown")

	assert.NilError(t, m.Signal(syscall.SIGTERM))
	assert.Equal(t, m.Wait(), 0, m.Output())
	prometheus.waitForAlerts("NotMonitored")
}

func (d *testDeployment) expectSurvivalCheck(code int, result string) {
	d.t.Helper()
	var status struct{ Check struct{ Result string } }
	r := d.runForJSON(&status, code, "status", "--check")
	assert.Equal(d.t, status.Check.Result, result, r.stdout)
}

// checkMonitorRole runs a monitor without queries behind the recording proxy, and checks that it uses every printed permission and needs
// no other. To cover the permissions for in-cluster DNS servers, the running monitor briefly gets a topology that has them.
func (d *testDeployment) checkMonitorRole(root string) {
	d.t.Helper()
	mounted, applied := filepath.Join(root, "topology", "topology.yaml"), mustReadFile(d.t, d.topologyPath())
	d.enableInClusterDNS(62)
	printed := d.grantRBACMode("monitor", monitorUser)
	proxied, usage := d.sandbox.impersonateUser(d.t, monitorUser)
	projectFile(d.t, mounted, applied)
	projectFile(d.t, filepath.Join(root, "kubeconfig", "config"), mustReadFile(d.t, proxied.kubeconfig))
	m := startMonitor(d.t, root, "--query-database=false")
	projectFile(d.t, mounted, mustReadFile(d.t, d.topologyPath()))
	m.expectAfterOneRefresh(map[string]float64{`quorate_data_available{kind="dns-credentials",cluster="use1"}`: 0})
	projectFile(d.t, mounted, applied)
	d.writeTopology(func(*topologySettings) {})
	for _, cluster := range clusterNames {
		assert.Check(d.t, len(printed[cluster].listPermissions()) > 0)
		unused := usage.unusedPermissions(cluster, printed[cluster].listPermissions())
		assert.Check(d.t, len(unused) == 0, "%s: permissions printed but never used: %q", cluster, unused)
	}
	assert.Check(d.t, len(usage.deniedRequests()) == 0, "denied: %q", usage.deniedRequests())
	assert.Check(d.t, len(usage.writeRequests()) == 0, "the monitor wrote: %q", usage.writeRequests())
	assert.NilError(d.t, m.Signal(syscall.SIGTERM))
	assert.Equal(d.t, m.Wait(), 0, m.Output())
}

// kubeconfigAs returns the sandbox's kubeconfig with every user impersonating another. It has no proxy that could hide a stopped cluster.
func (d *testDeployment) kubeconfigAs(user string) string {
	d.t.Helper()
	config, err := clientcmd.LoadFromFile(d.sandbox.kubeconfig)
	assert.NilError(d.t, err)
	assert.NilError(d.t, clientcmd.ResolveLocalPaths(config))
	for _, auth := range config.AuthInfos {
		auth.Impersonate = user
	}
	text, err := clientcmd.Write(*config)
	assert.NilError(d.t, err)
	return string(text)
}
