package containers

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
)

// postgresTemplate takes the topologySettings of an etcd deployment. Version is that of the sidecar.
const postgresTemplate = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: {{.Name}}}
spec:
  profile: postgres
  image: quorate.test/postgres-patroni:{{.Tag}}
  sidecars: {etcd: {image: "quorate.test/etcd:{{.Version}}"}}
  storage: {size: {{or .Storage "1Gi"}}, className: {{.Class}}}
  resources: {requests: {cpu: {{.CPU}}, memory: 256Mi}, limits: {memory: {{or .MemoryLimit "1Gi" -}} }}
  parameters: { {{- .Parameters -}} }
  clientAuthentication: [{{.Authentication}}]
{{- with .Revision}}
  profileRevision: {{.}}
{{- end}}
{{- with .FailoverTimeout}}
  failoverTimeout: {{.}}
{{- end}}
{{- with .SynchronousStandbys}}
  synchronousStandbys: {{.}}
{{- end}}
{{- with .ProxyTag}}
  endpoints: {image: "quorate.test/haproxy:{{.}}"{{with $.ProxyThreads}}, threads: {{.}}{{end}}}
{{- end}}
{{- with .ExtraSpec}}
  {{.}}
{{- end}}
{{- with .Archive}}
  archive: {{.}}
{{- end}}
{{- with .LeaderRegion}}
  preferredLeaderRegions: [{{.}}]
{{- end}}
{{- with .Network}}
  network: {{.}}
{{- end}}
{{- with .Patch}}
  patches: [{target: {kind: StatefulSet}, patch: '- {{.}}'}]
{{- end}}
  survive: {failure: {{.Survives -}} }
  locality: {zone: none}
  dns:
    zone: {{.Name}}.db.example.com
    ttl: 5s
    publish:
      - serve: {inCluster: {image: "quorate.test/quorate:{{or .QuorateTag "test"}}", forwarder: "quorate.test/coredns:v1.15.0"}}
  rollout: {soak: 1s, gateInterval: 1s, timeout: {{or .Timeout "5m" -}} }
  regions:
{{- range .Clusters}}
    - name: {{.Region}}
      clusters: [{name: {{.Name}}, {{if not .HasNoMember}}replicas: 1, {{end}}dnsServers: [{{.DNSServer}}], podCIDRs: ["{{.PodCIDR}}"]
{{- with .ExtraFields}}, {{.}}{{end}}}]
{{- end}}
`

// postgresDeployment shares the helpers of an etcd deployment that do not run etcdctl.
type postgresDeployment struct {
	*etcdDeployment
	rootfs string
	// connectionString lists all replicas, and serviceConnectionString names the endpoint. They are those that apply printed last.
	connectionString, serviceConnectionString string
}

func newPostgresDeployment(t *testing.T, name string) *postgresDeployment {
	t.Helper()
	return asPostgres(newEtcdDeployment(t, name))
}

func asPostgres(from *etcdDeployment) *postgresDeployment {
	from.t.Helper()
	d := &postgresDeployment{etcdDeployment: from, rootfs: postgresRoot(from.t, "")}
	d.writeTopology(func(s *topologySettings) { s.Template, s.Tag, s.LeaderRegion = postgresTemplate, "17", "eu-central" })
	d.loadImage("17", d.rootfs)
	d.t.Cleanup(d.printLogsIfFailed)
	return d
}

func (d *postgresDeployment) printLogsIfFailed() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(d.t.Context()), 30*time.Second)
	defer cancel()
	for _, cluster := range d.clusters() {
		if client := d.sandbox.clients[cluster]; d.t.Failed() && client != nil {
			options := &corev1.PodLogOptions{Container: "postgres", TailLines: new(int64(1500))}
			log, err := client.CoreV1().Pods(d.settings.Name).GetLogs(d.firstPodName(), options).DoRaw(ctx)
			d.t.Logf("log of %s (%v):\n%s", cluster, err, log)
		}
	}
}

// postgresRoot returns the root file system with a version from conda-forge, with Debian's if version is empty, or with the newest.
func postgresRoot(t *testing.T, version string) string {
	t.Helper()
	rootfs, err := subprocess.Output(exec.CommandContext(t.Context(), "../../../../.ci/postgres-image", version))
	assert.NilError(t, err)
	return strings.TrimSpace(rootfs)
}

func (d *postgresDeployment) loadImage(tag, rootfs string) {
	d.t.Helper()
	d.sandbox.mustRunSandboxCLI(d.t, "load-image", "--timeout", "10m", "--rootfs", rootfs, "quorate.test/postgres-patroni:"+tag,
		"/bin/bash")
	if d.settings.ProxyTag != "" {
		d.loadProxyImage(d.settings.ProxyTag)
	}
}

func debianRoot(t *testing.T, image string) string {
	t.Helper()
	rootfs, err := subprocess.Output(exec.CommandContext(t.Context(), "../../../../.ci/debian-image", image))
	assert.NilError(t, err)
	return strings.TrimSpace(rootfs)
}

func (d *postgresDeployment) loadProxyImage(tag string) {
	d.t.Helper()
	d.sandbox.mustRunSandboxCLI(d.t, "load-image", "--timeout", "10m", "--rootfs", debianRoot(d.t, "proxy"), "quorate.test/haproxy:"+tag,
		"/bin/bash")
}

func (d *postgresDeployment) useEndpoints() {
	d.t.Helper()
	d.loadProxyImage("3.2")
	d.writeTopology(func(s *topologySettings) { s.ProxyTag = "3.2" })
}

// restrictNamespaces enforces the restricted Pod Security level, and binds modes of `quorate rbac` to the groups of the same name.
func (d *etcdDeployment) restrictNamespaces(modes ...string) {
	d.t.Helper()
	for _, c := range d.settings.Clusters {
		file := filepath.Join(d.t.TempDir(), "objects.yaml")
		objects := fmt.Sprintf("apiVersion: v1\nkind: Namespace\nmetadata: {name: %s, labels: {pod-security.kubernetes.io/enforce: "+
			"restricted}}\n", d.settings.Name)
		for _, mode := range modes {
			roles := d.expectExit(0, "rbac", "--mode", mode, "--cluster", c.Name, "--group", mode).Stdout
			objects += "---\n" + subprocess.WithCANamespace(roles)
		}
		assert.NilError(d.t, os.WriteFile(file, []byte(objects), 0o600))
		r := d.sandbox.kubectl(d.t, c.Name, "apply", "--server-side", "--field-manager", "admin", "-f", file)
		assert.Equal(d.t, r.Code, 0, r.Stderr)
	}
}

// withRoles returns the deployment for a user who has only these modes of `quorate rbac`.
func (d *etcdDeployment) withRoles(modes ...string) *etcdDeployment {
	d.t.Helper()
	config, err := clientcmd.LoadFromFile(d.sandbox.kubeconfig)
	assert.NilError(d.t, err)
	for _, credentials := range config.AuthInfos {
		credentials.Impersonate, credentials.ImpersonateGroups = "operator", modes
	}
	other := *d
	other.sandbox = new(*d.sandbox)
	other.sandbox.kubeconfig = filepath.Join(d.dir, strings.Join(modes, "+")+".kubeconfig")
	assert.NilError(d.t, clientcmd.WriteToFile(*config, other.sandbox.kubeconfig))
	return &other
}

// install also creates the user and the table of docs/examples/postgres/client.py, from a dump on standard input.
func (d *postgresDeployment) install() {
	d.t.Helper()
	d.applyAndReadConnectionString()
	d.createClientUser()
}

func (d *postgresDeployment) applyAndReadConnectionString(flags ...string) {
	d.t.Helper()
	r := d.expectExit(0, append([]string{"apply", "--auto-approve"}, flags...)...)
	d.t.Log(r.Stdout, r.Stderr)
	printed := regexp.MustCompile(`postgresql://[^\s']+`).FindAllString(r.Stderr, -1)
	assert.Assert(d.t, len(printed) > 0)
	d.connectionString, d.serviceConnectionString = printed[len(printed)-1], printed[0]
}

func (d *postgresDeployment) createClientUser() {
	d.t.Helper()
	cmd := d.quorateCommand("sql")
	cmd.Stdin = strings.NewReader("create role app login in role certificate_users;\ncreate table commits (n bigint);\n" +
		"grant all on commits to app;\ncopy commits from stdin;\n1\n\\.\n")
	r := subprocess.Run(d.t, cmd)
	assert.Equal(d.t, r.Code, 0, r.Stderr)
}

// startClient starts an application and its DNS server on a host outside the clusters.
func (d *postgresDeployment) startClient(host string) *workloadClient {
	d.t.Helper()
	dnsServer := d.sandbox.startOnExternalHost(d.t, host, append([]string{binaryPaths.quorate}, d.quorateArgs("dns", "serve",
		"--listen", "127.0.0.1:53")...)...)
	dnsServer.WaitForOutput(d.t, "", d.settings.Name+".db.example.com. at ")
	d.t.Cleanup(func() {
		_ = dnsServer.Signal(syscall.SIGTERM) // it may have exited
		dnsServer.Wait()
	})
	return d.startClientAt(host, d.connectionString, "127.0.0.1")
}

// startEndpointClient starts an application on a cluster's node. It knows only the Service, and the cluster's own DNS server.
func (d *postgresDeployment) startEndpointClient(cluster string) *workloadClient {
	d.t.Helper()
	return d.startClientAt(cluster+"-n0", d.serviceConnectionString, d.clusterDNS(cluster))
}

func (d *postgresDeployment) clusterDNS(cluster string) string {
	return d.sandbox.serviceIPs(cluster, 10)[0].String()
}

const clientScript = "../../../../docs/examples/postgres/client.sh"

func (d *postgresDeployment) startClientAt(host, connectionString, dnsServer string) *workloadClient {
	d.t.Helper()
	c := &workloadClient{etcdDeployment: d.etcdDeployment, dir: d.t.TempDir()}
	d.expectExit(0, "certs", "client", "app", "--output-dir", c.dir)
	script, err := filepath.Abs(clientScript)
	assert.NilError(d.t, err)
	c.process = d.sandbox.startOnExternalHost(d.t, host, "sh", script, d.rootfs, c.dir, connectionString, dnsServer)
	c.waitForWrites(5)
	return c
}

// expectNoLostCommit stops the clients, which then read all rows from the primary.
func expectNoLostCommit(clients ...*workloadClient) {
	for _, c := range clients {
		c.t.Helper()
		c.waitForWrites(5)
		phases := c.stopAndCollectResults()
		assertNoWriteLossOrStall(c.t, phases[len(phases)-1:])
	}
}

// inPod runs a shell command in a cluster's database container.
func (d *postgresDeployment) inPod(cluster, command string) subprocess.Result {
	d.t.Helper()
	return d.sandbox.kubectl(d.t, cluster, "exec", "-n", d.settings.Name, d.firstPodName(), "--", "bash", "-c", command)
}

func (d *postgresDeployment) mustRunInPod(cluster, command string) string {
	d.t.Helper()
	r := d.inPod(cluster, command)
	assert.Equal(d.t, r.Code, 0, "%s in %s: %s%s", command, cluster, r.Stdout, r.Stderr)
	return strings.TrimSpace(r.Stdout)
}

// query returns "" if the server is down.
func (d *postgresDeployment) query(cluster, statement string) string {
	d.t.Helper()
	return strings.TrimSpace(d.inPod(cluster, `psql -U postgres -Atc "`+statement+`"`).Stdout)
}

func (d *postgresDeployment) clusters() []string {
	return lists.Map(d.settings.Clusters, func(c clusterSettings) string { return c.Name })
}

func (d *postgresDeployment) primaryCluster() (primary string) {
	d.t.Helper()
	eventually(d.t, "there is one primary", func() string {
		found := lists.Filter(d.clusters(), func(cluster string) bool { return d.query(cluster, "select pg_is_in_recovery()") == "f" })
		if len(found) != 1 {
			return fmt.Sprint("the primaries are in ", found)
		}
		primary = found[0]
		return ""
	})
	return primary
}

// expectSetting checks a parameter in every server, and that none has a restart pending.
func (d *postgresDeployment) expectSetting(name, want string) {
	d.t.Helper()
	for _, cluster := range d.clusters() {
		got := d.query(cluster, "select current_setting('"+name+"'), count(*) from pg_settings where pending_restart")
		assert.Equal(d.t, got, want+"|0", cluster)
	}
}

func (d *etcdDeployment) run(args ...string) subprocess.Result {
	d.t.Helper()
	return subprocess.Run(d.t, d.quorateCommand(args...))
}

func (d *postgresDeployment) waitUntilHealthy() {
	d.t.Helper()
	eventually(d.t, "the database is healthy", func() string {
		if r := d.run("status", "--check", "--timeout", "20s"); r.Code != 0 {
			return r.Stdout + r.Stderr
		}
		return ""
	})
}

// plannedRestarts returns the clusters whose servers the plan restarts, in order.
func (d *postgresDeployment) plannedRestarts() (clusters []string) {
	d.t.Helper()
	var plan struct {
		Steps []struct{ Kind, Cluster string }
	}
	assert.NilError(d.t, json.Unmarshal([]byte(d.expectExit(0, "plan", "--output", "json").Stdout), &plan))
	for _, s := range plan.Steps {
		if s.Kind == "restart-server" {
			clusters = append(clusters, s.Cluster)
		}
	}
	return clusters
}
