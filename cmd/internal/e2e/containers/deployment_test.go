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

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
)

// deployment is one etcd over the fleet, in a namespace of its own.
type deployment struct {
	t        *testing.T
	fleet    *fleet
	dir      string
	state    string // of the machine on which quorate runs
	topology string // the name of the file in dir; empty: topology.yaml
	settings settings
}

// settings are what differs between tests, and what they change on the way.
type settings struct {
	Name, Version string
	PodDNS        string // how pods get to the name server
	CPU           string // changing it changes the pods' template
	Class         string // of the volumes
	DataQuota     string // empty: none is written
	PodSecurity   string // empty: pods run as the user of their image
	Secure        bool   // quorate issues certificates, and everybody uses them
	Optional      bool   // members have certificates, and nobody needs one
	Soak, Canary  string
	Guarded       bool   // only clients and monitoring that carry its labels may connect
	Families      string // the ipFamilyPolicy of its Service, which publishes the addresses; empty: none is written
	Crowded       bool   // several members may share a node
	Static        bool   // the list of members is in the pods' arguments
	Survives      string // the failure that is promised
	ServiceByte   byte   // last byte of the name server's address in every cluster
	Clusters      []clusterSettings
}

// clusterSettings are a cluster's; the IPv6 ones are empty where a deployment uses IPv4 alone.
type clusterSettings struct {
	Name, Region, DNSServer, PodCIDR, DNSServer6, PodCIDR6 string
	Replicas                                               int
}

// A pod ends and is looked at within a second: nothing is gained by waiting.
const topologyText = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: {{.Name}}}
spec:
  profile: etcd
  image: quorate.test/etcd:{{.Version}}
{{- if not .Static}}
  membership: dynamic
{{- end}}
  storage: {size: 1Gi, className: {{.Class}}}
{{- with .DataQuota}}
  dataQuota: {{.}}
{{- end}}
{{- with .PodSecurity}}
  podSecurity: {{.}}
{{- end}}
{{- if .Guarded}}
  networkPolicy: {clients: [{labels: {reads: {{.Name}}}}], monitoring: [{labels: {watches: {{.Name}}}}]}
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
  resources: {requests: {cpu: {{.CPU}}, memory: 256Mi}, limits: {memory: 256Mi}}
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
    publish:
      - serve: {inCluster: {image: "quorate.test/quorate:test", forwarder: "quorate.test/coredns:v1.15.0", podDNS: {{.PodDNS}}}}
  rollout: {canary: {replicas: 1, soak: {{.Canary}}}, soak: {{.Soak}}, gateInterval: 1s, timeout: 5m}
  regions:
{{- range .Clusters}}
    - name: {{.Region}}
      clusters: [{name: {{.Name}}, replicas: {{.Replicas}}, dnsServers: [{{.DNSServer}}{{with .DNSServer6}}, "{{.}}"{{end}}], podCIDRs: ["{{.PodCIDR}}"{{with .PodCIDR6}}, "{{.}}"{{end}}]}]
{{- end}}
`

// newDeployment writes a topology; every deployment of the fleet has its own last byte for the
// addresses of its name server, below 16: the others of a /24 may be any Service's (KEP-3070).
func newDeployment(t *testing.T, name string, serviceByte byte) *deployment {
	t.Helper()
	f := theFleet(t)
	d := &deployment{t: t, fleet: f, dir: t.TempDir(), settings: settings{
		Name: name, Version: "v3.6.16", PodDNS: "dnsConfig", CPU: "300m", Class: "standard", Soak: "1s", Canary: "2s",
		Survives: "region", ServiceByte: serviceByte,
	}}
	d.state = filepath.Join(d.dir, "state")
	for i, region := range []string{"eu-central", "us-east", "ap-south"} {
		cluster := clusterNames[i]
		d.settings.Clusters = append(d.settings.Clusters, clusterSettings{
			Name: cluster, Region: region, DNSServer: f.service(cluster, serviceByte)[0].String(), PodCIDR: f.pods[cluster][0], Replicas: 1,
		})
	}
	d.write(func(*settings) {})
	t.Cleanup(d.ends)
	return d
}

// ends takes the deployment out of the clusters, so that the one node of each has room for the next.
func (d *deployment) ends() {
	ctx, cancel := context.WithTimeout(context.Background(), patience) // that of the test has ended
	defer cancel()
	for _, cluster := range clusterNames {
		_ = d.fleet.clients[cluster].CoreV1().Namespaces().Delete(ctx, d.settings.Name, metav1.DeleteOptions{}) // not every test installs
	}
	for _, cluster := range clusterNames {
		for ctx.Err() == nil {
			pods, err := d.fleet.clients[cluster].CoreV1().Pods(d.settings.Name).List(ctx, metav1.ListOptions{})
			if err == nil && len(pods.Items) == 0 {
				break
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
}

// write changes the topology file.
func (d *deployment) write(change func(*settings)) {
	d.t.Helper()
	change(&d.settings)
	var text bytes.Buffer
	if err := template.Must(template.New("topology").Parse(topologyText)).Execute(&text, d.settings); err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(d.file(), text.Bytes(), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

func (d *deployment) file() string { return filepath.Join(d.dir, cmp.Or(d.topology, "topology.yaml")) }

// name is a replica's stable name.
func (d *deployment) name(cluster string) string {
	return fmt.Sprintf("%s-0.%s.%s.db.example.com", d.settings.Name, cluster, d.settings.Name)
}

func (d *deployment) scheme() string {
	if d.settings.Secure {
		return "https"
	}
	return "http"
}

// pod is the replica's pod, the only one of its cluster.
func (d *deployment) pod() string { return d.settings.Name + "-0" }

// arguments completes an invocation of quorate.
func (d *deployment) arguments(args ...string) []string {
	return append(args, "-f", d.file(), "--kubeconfig", d.fleet.kubeconfig)
}

func (d *deployment) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(d.t.Context(), tools.quorate, d.arguments(args...)...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+d.state)
	return cmd
}

// expect runs quorate and fails the test on another exit code.
func (d *deployment) expect(code int, args ...string) subprocess.Result {
	d.t.Helper()
	r := subprocess.Run(d.t, d.command(args...))
	if r.Code != code {
		d.t.Fatalf("quorate %s: exit %d, want %d\nstdout:\n%s\nstderr:\n%s", strings.Join(args, " "), r.Code, code, r.Stdout, r.Stderr)
	}
	return r
}

// apply runs a whole plan to its end.
func (d *deployment) apply() { d.t.Helper(); d.expect(0, "apply", "--auto-approve") }

// expectEmpty fails unless nothing is left to do.
func (d *deployment) expectEmpty() {
	d.t.Helper()
	d.expect(0, "plan", "--detailed-exitcode") // 2: there is something
}

func (d *deployment) plan() *planner.Plan {
	d.t.Helper()
	plan, err := planner.Decode([]byte(d.expect(0, "plan", "--output", "json").Stdout))
	if err != nil {
		d.t.Fatal(err)
	}
	return plan
}

// etcdctl runs a command in the member of a cluster, by way of its API server.
func (d *deployment) etcdctl(cluster string, args ...string) subprocess.Result {
	d.t.Helper()
	exec := []string{"exec", "-n", d.settings.Name, d.pod(), "--", "/usr/local/bin/etcdctl", "--command-timeout", "3s"}
	if d.settings.Secure {
		const files = "/etc/etcd/certificates/"
		exec = append(exec, "--endpoints=https://127.0.0.1:2379", "--cacert="+files+"ca.crt", "--cert="+files+"client.root.crt",
			"--key="+files+"client.root.key")
	}
	return d.fleet.kubectl(d.t, cluster, append(exec, args...)...)
}

// unhealthy tells what keeps the members from being whole, asked in one of them; empty: nothing.
func (d *deployment) unhealthy(cluster string) string {
	r := d.etcdctl(cluster, "endpoint", "health", "--cluster", "--write-out", "json")
	type member struct {
		Endpoint string
		Health   bool
	}
	var members []member
	_ = json.Unmarshal([]byte(r.Stdout), &members) // what cannot be read has no members
	for _, name := range clusterNames {
		if !slices.Contains(members, member{d.scheme() + "://" + d.name(name) + ":2379", true}) {
			return name + " is not healthy: " + r.Stdout + r.Stderr
		}
	}
	return ""
}

// leader is the cluster whose member leads, empty while there is none.
func (d *deployment) leader() string {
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

// patience bounds a wait on a condition. It ends a test that would hang, and measures nothing: a busy machine may need
// ten times as long as an idle one.
const patience = 3 * time.Minute

// eventually waits until wrong says nothing any more.
func eventually(t *testing.T, what string, wrong func() string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for {
		problem := wrong()
		if problem == "" {
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("waited %s until %s: %s", patience, what, problem)
		case <-time.After(time.Second): // to ask in a container costs half a second of processor time
		}
	}
}

// journals are the entries of all runs, oldest first.
func (d *deployment) journals() []journal.Entry {
	d.t.Helper()
	files, err := filepath.Glob(filepath.Join(d.state, "quorate", d.settings.Name, "*.jsonl"))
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

// uids of all replicas' pods and their containers, in one text.
func (d *deployment) uids() string {
	d.t.Helper()
	var all []string
	for _, cluster := range clusterNames {
		pod, err := d.fleet.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.pod(), metav1.GetOptions{})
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
