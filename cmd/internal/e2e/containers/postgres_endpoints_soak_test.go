//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
)

const endpointsGuide = "../../../../docs/guides/postgres-endpoints.md"

func TestPatroniProxy(t *testing.T) {
	skipUnlessConfigured(t)
	runPatroniTests(t, "testdata/patroni_proxy.py", "", proxyVariable(t))
}

// The endpoints and the exporter are added to a running database, with a NetworkPolicy, restricted Pod Security and the least roles.
func TestPostgresEndpoints(t *testing.T) {
	const policy = "networkPolicy: {clients: [{labels: {role: application}}, {namespace: served, labels: {app.kubernetes.io/name: " +
		"postgres-exporter}}]}"
	d := newPostgresDeployment(t, "served")
	d.writeTopology(func(s *topologySettings) { s.ExtraSpec = policy })
	d.install()
	pods := d.podUIDs()
	d.useEndpoints()
	d.addExporter()
	d.restrictNamespaces("apply")
	operator := &postgresDeployment{etcdDeployment: d.withRoles("apply")}
	operator.applyAndReadConnectionString()
	d.serviceConnectionString = operator.serviceConnectionString
	d.expectEmptyPlan()
	d.expectBrokenEndpoints()
	c := d.startEndpointClient("us1")
	d.checkProxiesWidenNoAccess()
	d.checkExporter()

	c.beginPhase("an image that does not exist")
	d.writeTopology(func(s *topologySettings) { s.ProxyTag, s.Timeout = "3.9", "30s" })
	assert.Assert(t, cmp.Contains(d.expectExit(1, "apply", "--auto-approve").Stderr, "[proxies-failed]"))
	assert.Assert(t, !strings.Contains(d.mustKubectl("ap1", "get", "deployments", "-o", "wide"), ":3.9"))

	c.beginPhase("restart")
	d.loadProxyImage("3.3")
	d.writeTopology(func(s *topologySettings) { s.ProxyTag, s.Timeout = "3.3", "" })
	d.killAtStep("Check the proxies in eu1", "apply", "--auto-approve")
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectBrokenEndpoints()

	// etcd's leader is with the synchronous standby, so cutting that one off could demote the primary.
	c.beginPhase("the proxies of the asynchronous standby's cluster lose the primary")
	cutOff := strings.TrimPrefix(d.query("eu1", "select application_name from pg_stat_replication where sync_state = 'async'"), "served-0.")
	waitForAlerts := d.startAlerting("Endpoint")
	d.sandbox.mustRunSandboxCLI(t, "partition", cutOff, "eu1")
	d.expectBrokenEndpoints(cutOff + " down")
	waitForAlerts("EndpointDown " + cutOff)
	d.sandbox.mustRunSandboxCLI(t, "heal")
	d.expectBrokenEndpoints()
	expectNoLostCommit(c)
	c.expectNoErrorIn("an image that does not exist")

	d.writeTopology(func(s *topologySettings) { s.ProxyTag = "" })
	d.mustRunAndLog("apply", "--auto-approve")
	assert.Assert(t, !strings.Contains(d.mustKubectl("us1", "get", "deployments,services,configmaps,pdb,networkpolicies"), "served-p"))
	assert.DeepEqual(t, d.podUIDs(), pods)
}

func (d *postgresDeployment) expectBrokenEndpoints(states ...string) {
	d.t.Helper()
	eventually(d.t, fmt.Sprint("the broken endpoints are ", states), func() string {
		var status view.Status
		out := d.run("status", "--output", "json").Stdout
		assert.NilError(d.t, json.Unmarshal([]byte(out), &status))
		all := lists.Map(status.Clusters, func(c view.ClusterStatus) string { return c.Name + " " + string(c.Endpoint.State) })
		if len(all) == 3 && slices.Equal(lists.Filter(all, func(state string) bool { return !strings.HasSuffix(state, " up") }), states) {
			return ""
		}
		return out
	})
}

func (c *workloadClient) expectNoErrorIn(phase string) {
	c.t.Helper()
	found := lists.Filter(c.readResults(), func(p phaseResult) bool { return p.Name == phase })
	assert.Assert(c.t, len(found) == 1 && found[0].Acknowledged > 0 && found[0].Failed == 0, "%+v", found)
}

// get returns an HTTP response from a pod's own port.
func (d *postgresDeployment) get(cluster, deployment string, port int) string {
	d.t.Helper()
	return d.sandbox.kubectl(d.t, cluster, "-n", d.settings.Name, "exec", "deployment/"+d.settings.Name+deployment, "--", "bash", "-c",
		fmt.Sprintf(`exec 3<> /dev/tcp/127.0.0.1/%d; printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3; cat <&3`, port)).Stdout
}

// proxiedReplicas returns the servers that a running proxy knows.
func (d *postgresDeployment) proxiedReplicas(cluster string) (names []string) {
	d.t.Helper()
	eventually(d.t, "a proxy in "+cluster+" responds", func() string {
		for _, found := range regexp.MustCompile(`,server="([^"]+)"`).FindAllStringSubmatch(d.get(cluster, "-proxy", 8404), -1) {
			names = append(names, found[1])
		}
		if len(names) == 0 {
			return "it lists no server"
		}
		return ""
	})
	return lists.SortedUnique(names)
}

func (d *postgresDeployment) checkProxiesWidenNoAccess() {
	d.t.Helper()
	assert.Equal(d.t, d.mustKubectl("us1", "exec", "deployment/served-proxy", "--", "ls", "/etc/trusted"), "ca.crt\n")
	for role, isAdmitted := range map[string]bool{"application": true, "other": false} {
		d.mustKubectl("us1", "-n", "default", "run", role, "--labels=role="+role, "--image=quorate.test/haproxy:3.2", "--command", "--",
			"sleep", "600")
		defer d.mustKubectl("us1", "-n", "default", "delete", "pod", role, "--now")
		d.mustKubectl("us1", "-n", "default", "wait", "--for=condition=Ready", "--timeout=3m", "pod/"+role)
		for _, port := range []string{"5432", "5433"} {
			eventually(d.t, "the policy applies to "+role, func() string {
				r := d.sandbox.kubectl(d.t, "us1", "-n", "default", "exec", role, "--", "timeout", "3", "bash", "-c",
					": <> /dev/tcp/served-public.served.svc/"+port)
				if r.Code == 0 && isAdmitted || r.Code != 0 && !isAdmitted {
					return ""
				}
				return fmt.Sprintf("%+v", r)
			})
		}
	}
}

// addExporter follows the guide. The image is that of the proxies, with Debian's postgres_exporter.
func (d *postgresDeployment) addExporter() {
	t, proxy := d.t, debianRoot(d.t, "proxy")
	rootfs := proxy + "-" + d.sandbox.name // hard links need the same file system
	t.Cleanup(func() { assert.NilError(t, os.RemoveAll(rootfs)) })
	const program = "/usr/bin/prometheus-postgres-exporter"
	_, err := subprocess.Output(exec.CommandContext(t.Context(), "sh", "-ec", `cp -al "$0" "$1"; cp "$2$3" "$1$3"`, proxy, rootfs,
		debianRoot(t, "clients"), program))
	assert.NilError(t, err)
	d.sandbox.mustRunSandboxCLI(t, "load-image", "--rootfs", rootfs, "quorate.test/postgres-exporter:v0.17.1", program)
	assert.NilError(t, os.CopyFS(filepath.Join(d.dir, "exporter"), os.DirFS("../../../../docs/examples/postgres/exporter")))
	d.runInShell("sed -i 's/bank/served/g; s/registry.example.com/quorate.test/' exporter/*; echo secret > exporter-password.txt")
	d.runGuideCommand(endpointsGuide, "quorate sql --execute 'create role exporter")
	d.sql("alter role exporter password 'secret'")
	for _, cluster := range d.clusters() {
		d.runGuideCommand(endpointsGuide, "kubectl --context use1 -n bank create secret", "use1", cluster, "bank", "served")
	}
	d.writeTopology(func(s *topologySettings) { s.ExtraSpec += "\n  components: [./exporter]" })
}

func (d *postgresDeployment) checkExporter() {
	for cluster, isReplica := range map[string]string{"eu1": "0", "us1": "1"} {
		eventually(d.t, "the exporter in "+cluster+" reports its replica", func() string {
			metrics := d.get(cluster, "-exporter", 9187)
			if !strings.Contains(metrics, "\npg_up 1\n") || !strings.Contains(metrics, "\npg_replication_is_replica "+isReplica+"\n") ||
				regexp.MustCompile(`pg_scrape_collector_success\S* 0`).MatchString(metrics) {
				return "its metrics are: " + metrics
			}
			return ""
		})
	}
	assert.Equal(d.t, d.query("eu1", "select has_table_privilege('exporter', 'commits', 'select, insert, update, delete')"), "f")
}
