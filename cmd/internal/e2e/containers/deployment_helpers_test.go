package containers

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"
	"time"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
)

// workspace is a directory with a topology file, in which a test runs quorate against the sandbox.
type workspace struct {
	t            *testing.T
	sandbox      *containerSandbox
	dir          string
	stateDir     string // quorate's XDG_STATE_HOME
	topologyFile string // a file name in dir; empty: topology.yaml
	clientHost   string // the sandbox host on which quorate runs; empty: this machine
	program      string // the path of quorate; empty: the one under test
}

func newWorkspace(t *testing.T) workspace {
	t.Helper()
	return newWorkspaceIn(t, sharedSandbox(t))
}

func newWorkspaceIn(t *testing.T, sandbox *containerSandbox) workspace {
	t.Helper()
	dir := t.TempDir()
	return workspace{t: t, sandbox: sandbox, dir: dir, stateDir: filepath.Join(dir, "state")}
}

// etcdDeployment is an etcd cluster in its own namespace of the sandbox.
type etcdDeployment struct {
	workspace
	settings topologySettings
}

// topologySettings holds the values for topologyTemplate.
type topologySettings struct {
	Name, Version   string
	PodDNS          string // how pods reach the DNS server
	CPU             string // changed to trigger a rolling update
	Class           string // StorageClass
	Storage, Memory string // empty: 1Gi and 256Mi
	DataQuota       string // empty: omitted
	PodSecurity     string // empty: pods run as the image's user
	Secure          bool   // quorate issues certificates, and all connections use them
	Optional        bool   // members have certificates but do not require them
	LeaderRegion    string // empty: no preference
	Patch           string // one more JSON patch operation on the StatefulSet
	Soak, Canary    string
	Timeout         string // empty: 5m
	Guarded         bool   // a NetworkPolicy admits only labelled clients and monitoring
	Families        string // ipFamilyPolicy of the headless Service; empty: omitted
	Crowded         bool   // several members may share a node
	Static          bool   // the member list is in the pods' arguments
	Survives        string // survive.failure
	ServiceByte     byte   // last byte of the DNS server's Service IP in every cluster
	Network         string // spec.network in flow style; empty: omitted
	SharedDNS       string // host:port of a standalone DNS server; empty: in-cluster DNS servers
	Unpublished     bool   // the topology has no DNS server, and therefore needs no podCIDRs
	Clusters        []clusterSettings
	// Template replaces topologyTemplate. The other fields are for postgresTemplate.
	Template, Tag, Parameters, Authentication, MemoryLimit, Archive, FailoverTimeout string
	ProxyTag, QuorateTag, ExtraSpec                                                  string
	Revision, SynchronousStandbys, ProxyThreads                                      int
}

// clusterSettings describes one cluster. The IPv6 fields are empty for an IPv4-only deployment.
type clusterSettings struct {
	Name, Region, DNSServer, PodCIDR, DNSServer6, PodCIDR6 string
	Replicas                                               int
	ExtraFields                                            string // in flow style
	HasNoMember                                            bool   // for postgresTemplate
}

// The patches shorten the preStop sleep and the probe periods to one second.
const topologyTemplate = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: {{.Name}}}
spec:
  profile: etcd
  image: quorate.test/etcd:{{.Version}}
{{- if .Static}}
  membership: static
{{- end}}
  storage: {size: {{or .Storage "1Gi"}}, className: {{.Class}}}
{{- with .LeaderRegion}}
  preferredLeaderRegions: [{{.}}]
{{- end}}
{{- with .DataQuota}}
  dataQuota: {{.}}
{{- end}}
{{- with .PodSecurity}}
  podSecurity: {{.}}
{{- end}}
{{- if .Guarded}}
  networkPolicy: {clients: [{labels: {reads: {{.Name}}}}], monitoring: [{labels: {watches: {{.Name}}}}]}
{{- end}}
{{- if .SharedDNS}}
  helperImage: quorate.test/quorate:test
{{- end}}
{{- with .Network}}
  network: {{.}}
{{- end}}
{{- with .ExtraSpec}}
  {{.}}
{{- end}}
  patches:
{{- with .Families}}
    - {target: {kind: Service, name: {{$.Name}}}, patch: '- {op: add, path: /spec/ipFamilyPolicy, value: {{.}}}'}
{{- end}}
{{- if .Crowded}}
    - {target: {kind: StatefulSet, name: {{.Name}}}, patch: '- {op: remove, path: /spec/template/spec/affinity}'}
{{- end}}
    - target: {kind: StatefulSet, name: {{.Name}}}
      patch: |
        - {op: replace, path: /spec/template/spec/containers/0/lifecycle/preStop/sleep/seconds, value: 1}
        - {op: replace, path: /spec/template/spec/containers/0/startupProbe/periodSeconds, value: 1}
        - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/periodSeconds, value: 1}
{{- with .Patch}}
        - {{.}}
{{- end}}
  resources: {requests: {cpu: {{.CPU}}, memory: 256Mi}, limits: {memory: {{or .Memory "256Mi" -}} }}
  survive: {failure: {{.Survives}}{{if .Crowded}}, whileUpdating: none{{end}}}
{{- if .Optional}}
  tls: {certificates: optional}
{{- else if not .Secure}}
  tls: {mode: disabled}
{{- end}}
  locality: {zone: none}
  dns:
    zone: {{.Name}}.db.example.com
    ttl: 5s
{{- if .SharedDNS}}
    authorities: ["{{.SharedDNS}}"]
    publish: [{serve: {listen: "{{.SharedDNS}}"}}]
{{- else if not .Unpublished}}
    publish:
      - serve: {inCluster: {image: "quorate.test/quorate:test", forwarder: "quorate.test/coredns:v1.15.0", podDNS: {{.PodDNS}}}}
{{- end}}
  rollout: {canary: {replicas: 1, soak: {{.Canary}}}, soak: {{.Soak}}, gateInterval: 1s, timeout: {{or .Timeout "5m" -}} }
  regions:
{{- range .Clusters}}
    - name: {{.Region}}
      clusters: [{name: {{.Name}}, replicas: {{.Replicas}}
{{- if not (or $.SharedDNS $.Unpublished)}}, dnsServers: [{{.DNSServer}}{{with .DNSServer6}}, "{{.}}"{{end}}]
{{- ""}}, podCIDRs: ["{{.PodCIDR}}"{{with .PodCIDR6}}, "{{.}}"{{end}}]{{end}}
{{- with .ExtraFields}}, {{.}}{{end}}}]
{{- end}}
`

// newEtcdDeployment writes a topology.
func newEtcdDeployment(t *testing.T, name string) *etcdDeployment {
	t.Helper()
	d := newEtcdDeploymentIn(t, sharedSandbox(t), name)
	t.Cleanup(d.deleteNamespaces)
	return d
}

func newEtcdDeploymentIn(t *testing.T, f *containerSandbox, name string) *etcdDeployment {
	t.Helper()
	serviceByte := reserveServiceByte(t)
	d := &etcdDeployment{workspace: newWorkspaceIn(t, f), settings: topologySettings{
		Name: name, Version: "v3.6.16", PodDNS: "dnsConfig", CPU: "300m", Class: "standard", Soak: "1s", Canary: "2s",
		Survives: "region", ServiceByte: serviceByte,
	}}
	for i, region := range []string{"eu-central", "us-east", "ap-south"} {
		cluster := clusterNames[i]
		d.settings.Clusters = append(d.settings.Clusters, clusterSettings{
			Name: cluster, Region: region, DNSServer: f.serviceIPs(cluster, serviceByte)[0].String(), PodCIDR: f.podCIDRs[cluster][0],
			Replicas: 1,
		})
	}
	d.writeTopology(func(*topologySettings) {})
	return d
}

func (d *etcdDeployment) deleteNamespaces() { d.deleteNamespace(d.settings.Name) }

// deleteNamespace waits until the pods are gone, so that each cluster's only node has capacity for the next test.
func (d *workspace) deleteNamespace(name string) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout) // the test's context is already cancelled
	defer cancel()
	shared := slices.DeleteFunc(slices.Clone(clusterNames), func(cluster string) bool { return d.sandbox.clients[cluster] == nil })
	for _, cluster := range shared {
		_ = d.sandbox.clients[cluster].CoreV1().Namespaces().Delete(ctx, name, metav1.DeleteOptions{}) // not every test installs
	}
	for _, cluster := range shared {
		for ctx.Err() == nil {
			pods, err := d.sandbox.clients[cluster].CoreV1().Pods(name).List(ctx, metav1.ListOptions{})
			if err == nil && len(pods.Items) == 0 {
				break
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
}

// writeTopology applies change to the settings and rewrites the topology file.
func (d *etcdDeployment) writeTopology(change func(*topologySettings)) {
	d.t.Helper()
	change(&d.settings)
	var text bytes.Buffer
	source := cmp.Or(d.settings.Template, topologyTemplate)
	if err := template.Must(template.New("topology").Parse(source)).Execute(&text, d.settings); err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(d.topologyPath(), text.Bytes(), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

func (d *workspace) writeScratchFile(content string) string {
	file := filepath.Join(d.t.TempDir(), "file.yaml")
	assert.NilError(d.t, os.WriteFile(file, []byte(content), 0o600))
	return file
}

func (d *workspace) topologyPath() string {
	return filepath.Join(d.dir, cmp.Or(d.topologyFile, "topology.yaml"))
}

func (d *etcdDeployment) firstReplicaDNSName(cluster string) string {
	return fmt.Sprintf("%s-0.%s.%s.db.example.com", d.settings.Name, cluster, d.settings.Name)
}

func (d *etcdDeployment) urlScheme() string {
	if d.settings.Secure {
		return "https"
	}
	return "http"
}

func (d *etcdDeployment) firstPodName() string { return d.settings.Name + "-0" }

// quorateArgs appends the topology and kubeconfig flags.
func (d *workspace) quorateArgs(args ...string) []string {
	return append(args, "-f", d.topologyPath(), "--kubeconfig", d.sandbox.kubeconfig)
}

func (d *workspace) quorateCommand(args ...string) *exec.Cmd {
	argv := append([]string{cmp.Or(d.program, binaryPaths.quorate)}, d.quorateArgs(args...)...)
	if d.clientHost != "" {
		argv = d.sandbox.sandboxCommand(append([]string{"run", "--at", d.clientHost, "--"}, argv...)...).Args
	}
	cmd := exec.CommandContext(d.t.Context(), argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+d.stateDir)
	return cmd
}

// expectExit runs quorate and fails the test unless it exits with code.
func (d *workspace) expectExit(code int, args ...string) subprocess.Result {
	d.t.Helper()
	r := subprocess.Run(d.t, d.quorateCommand(args...))
	if r.Code != code {
		d.t.Fatalf("quorate %s: exit %d, want %d\nstdout:\n%s\nstderr:\n%s", strings.Join(args, " "), r.Code, code, r.Stdout, r.Stderr)
	}
	return r
}

func (d *workspace) mustApply() { d.t.Helper(); d.expectExit(0, "apply", "--auto-approve") }

func (d *workspace) expectEmptyPlan() {
	d.t.Helper()
	d.expectExit(0, "plan", "--detailed-exitcode") // exits 2 if there are changes
}

func (d *workspace) mustPlan() *planner.Plan {
	d.t.Helper()
	plan, err := planner.Decode([]byte(d.expectExit(0, "plan", "--output", "json").Stdout))
	if err != nil {
		d.t.Fatal(err)
	}
	return plan
}

// etcdctl runs etcdctl in a cluster's first pod with `kubectl exec`.
func (d *etcdDeployment) etcdctl(cluster string, args ...string) subprocess.Result {
	d.t.Helper()
	exec := []string{"exec", "-n", d.settings.Name, d.firstPodName(), "--", "/usr/local/bin/etcdctl", "--command-timeout", "3s"}
	if d.settings.Secure {
		const files = "/etc/etcd/certificates/"
		exec = append(exec, "--endpoints=https://127.0.0.1:2379", "--cacert="+files+"ca.crt", "--cert="+files+"client.root.crt",
			"--key="+files+"client.root.key")
	}
	return d.sandbox.kubectl(d.t, cluster, append(exec, args...)...)
}

// describeUnhealthyMember queries endpoint health from the given cluster. It returns "" if the first member of every cluster is healthy.
func (d *etcdDeployment) describeUnhealthyMember(cluster string) string {
	r := d.etcdctl(cluster, "endpoint", "health", "--cluster", "--write-out", "json")
	type member struct {
		Endpoint string
		Health   bool
	}
	var members []member
	_ = json.Unmarshal([]byte(r.Stdout), &members) // invalid output yields no members
	for _, name := range clusterNames {
		if !slices.Contains(members, member{d.urlScheme() + "://" + d.firstReplicaDNSName(name) + ":2379", true}) {
			return name + " is not healthy: " + r.Stdout + r.Stderr
		}
	}
	return ""
}

// leaderCluster returns the cluster whose first member is the leader, or "".
func (d *etcdDeployment) leaderCluster() string {
	for _, cluster := range clusterNames {
		r := d.etcdctl(cluster, "endpoint", "status", "--write-out", "json")
		var status []struct {
			Status struct {
				Header struct {
					Member json.Number `json:"member_id"`
				} `json:"header"`
				Leader json.Number `json:"leader"`
			}
		}
		if json.Unmarshal([]byte(r.Stdout), &status) == nil && len(status) == 1 &&
			status[0].Status.Leader == status[0].Status.Header.Member {
			return cluster
		}
	}
	return ""
}

// waitTimeout only keeps a test from hanging. It is generous because a busy machine can be ten times slower than an idle one.
const waitTimeout = 3 * time.Minute

// eventually polls check until it returns "", and fails the test after waitTimeout.
func eventually(t *testing.T, what string, check func() string) {
	t.Helper()
	eventuallyWithin(t, waitTimeout, what, check)
}

func eventuallyWithin(t *testing.T, timeout time.Duration, what string, check func() string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	for {
		problem := check()
		if problem == "" {
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("waited %s until %s: %s", timeout, what, problem)
		case <-time.After(time.Second): // an exec in a container costs half a second of CPU time
		}
	}
}

// journalEntries returns the entries of all runs, oldest first.
func (d *workspace) journalEntries() []journal.Entry {
	d.t.Helper()
	files, err := filepath.Glob(filepath.Join(d.stateDir, "quorate", "*", "*.jsonl"))
	if err != nil {
		d.t.Fatal(err)
	}
	var all []journal.Entry
	for _, path := range files {
		file, err := os.Open(path)
		if err != nil {
			d.t.Fatal(err)
		}
		entries, err := journal.Replay(file)
		if err := errors.Join(err, file.Close()); err != nil {
			d.t.Fatalf("%s: %v", path, err)
		}
		all = append(all, entries...)
	}
	return all
}

// podAndContainerIDs returns a string that changes when the first replica of any cluster restarts.
func (d *etcdDeployment) podAndContainerIDs() string {
	d.t.Helper()
	var all []string
	for _, cluster := range clusterNames {
		pod, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.firstPodName(), metav1.GetOptions{})
		if err != nil {
			d.t.Fatal(err)
		}
		all = append(all, string(pod.UID))
		for _, c := range pod.Status.ContainerStatuses {
			all = append(all, c.ContainerID)
		}
	}
	return strings.Join(all, " ")
}
