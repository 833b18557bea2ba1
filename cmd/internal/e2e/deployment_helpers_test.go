package e2e

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"text/template"
	"time"

	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// testDeployment is a quorate deployment in its own namespace of a sandbox.
type testDeployment struct {
	t        *testing.T
	sandbox  *sandboxHandle
	dir      string
	settings topologySettings
	// kubeconfig overrides the sandbox's kubeconfig, if set.
	kubeconfig string
}

// topologySettings holds the values for topologyTemplate.
type topologySettings struct {
	Name, Image, Timeout, Soak, CanarySoak string
	Authorities, Publish                   string // YAML lists
	Locality                               string // locality.zone
	FinalizeAfter                          string // empty: an upgrade is finalized by its own run
	PodSecurity                            string // empty: pods run as the image's user
	TLS, Issuer                            string // tls.mode; empty: the default
	Storage                                string // volume size; empty: 1Gi
	Class                                  string // StorageClass; empty: standard
	Rollout                                string // additional lines of spec.rollout
	Spec                                   string // additional lines of spec
	PodRanges                              bool   // declare the sandbox's pod CIDRs
	Replicas                               map[string]int
}

const topologyTemplate = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: {{.Name}}}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:{{.Image}}
  storage: {size: {{or .Storage "1Gi"}}, className: {{or .Class "standard"}}}
  resources:
    requests: {cpu: 100m, memory: 64Mi}
    limits: {cpu: 100m, memory: 64Mi}
  survive: {failure: region, voters: 5}
{{- with .TLS}}
  tls: {mode: {{.}}{{with $.Issuer}}, issuer: {{.}}{{end}}}
{{- end}}
{{- with .PodSecurity}}
  podSecurity: {{.}}
{{- end}}
  locality: {zone: {{.Locality}}}
  dns: {zone: {{.Name}}.db.example.com, ttl: 5s, publish: {{.Publish}}, authorities: {{.Authorities}}}
  rollout:
    order: [us-west1, us-east1, europe-west1]
    soak: {{.Soak}}
    canary: {replicas: 1, soak: {{.CanarySoak}}}
    gateInterval: 400ms
    timeout: {{.Timeout}}
{{- with .FinalizeAfter}}
    finalizeAfter: {{.}}
{{- end}}
{{- with .Rollout}}
    {{.}}
{{- end}}
  regions:
    - name: us-east1
      clusters: [{name: use1, replicas: {{.Replicas.use1}}, zones: [us-east1-a, us-east1-b, us-east1-c]{{if .PodRanges}}, podCIDRs: [10.65.0.0/16]{{end}}}]
    - name: us-west1
      clusters: [{name: usw1, replicas: {{.Replicas.usw1}}, zones: [us-west1-a, us-west1-b, us-west1-c]{{if .PodRanges}}, podCIDRs: [10.64.0.0/16]{{end}}}]
    - name: europe-west1
      clusters: [{name: euw1, replicas: {{.Replicas.euw1}}, zones: [europe-west1-a, europe-west1-b, europe-west1-c]{{if .PodRanges}}, podCIDRs: [10.66.0.0/16]{{end}}}]
{{.Spec}}`

// longStepTimeout is for steps that must not time out, even on a slow machine.
const longStepTimeout = "5m"

// replicasPerCluster returns the same replica count for every cluster. The duration of an upgrade is proportional to it.
func replicasPerCluster(replicas int) map[string]int {
	return map[string]int{"usw1": replicas, "use1": replicas, "euw1": replicas}
}

func newTestDeployment(t *testing.T, h *sandboxHandle, name string) *testDeployment {
	t.Helper()
	h.registerDeploymentName(t, name)
	d := &testDeployment{t: t, sandbox: h, dir: t.TempDir(), settings: topologySettings{
		Name: name, Image: "v25.4.0", Timeout: longStepTimeout, Soak: "100ms", CanarySoak: "200ms", Authorities: "[]",
		Locality: h.defaultZoneLocality(),
		TLS:      "disabled",
		Publish:  `[{serve: {listen: "127.0.0.1:5300"}}]`,
		Replicas: replicasPerCluster(2),
	}}
	d.writeTopology(func(*topologySettings) {})
	d.checkNoKeyLeaksOnCleanup()
	return d
}

// writeTopology applies change to the settings and rewrites the topology file.
func (d *testDeployment) writeTopology(change func(*topologySettings)) {
	d.t.Helper()
	change(&d.settings)
	var text bytes.Buffer
	if err := template.Must(template.New("topology").Parse(topologyTemplate)).Execute(&text, d.settings); err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(d.topologyPath(), text.Bytes(), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

func (d *testDeployment) topologyPath() string { return filepath.Join(d.dir, "topology.yaml") }

type commandResult struct {
	stdout, stderr string
	code           int
}

func (d *testDeployment) quorateCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, testEnv.quorate, append(args, "-f", d.topologyPath(), "--kubeconfig",
		cmp.Or(d.kubeconfig, d.sandbox.kubeconfig))...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+filepath.Join(d.dir, "state"))
	return cmd
}

func (d *testDeployment) runQuorate(args ...string) commandResult {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), 10*time.Minute)
	defer cancel()
	cmd := d.quorateCommand(ctx, args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		d.t.Fatalf("quorate %s: %v", strings.Join(args, " "), err)
	}
	if containsPrivateKey(stdout.Bytes()) || containsPrivateKey(stderr.Bytes()) {
		d.t.Errorf("quorate %s prints a private key", strings.Join(args, " "))
	}
	return commandResult{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// expectExit runs quorate and fails the test unless it exits with code.
func (d *testDeployment) expectExit(code int, args ...string) commandResult {
	d.t.Helper()
	r := d.runQuorate(args...)
	if r.code != code {
		d.t.Fatalf("quorate %s: exit %d, want %d\nstdout:\n%s\nstderr:\n%s", strings.Join(args, " "), r.code, code, r.stdout, r.stderr)
	}
	return r
}

func (d *testDeployment) mustApply(flags ...string) commandResult {
	d.t.Helper()
	return d.expectExit(0, append([]string{"apply", "--auto-approve"}, flags...)...)
}

func (d *testDeployment) expectEmptyPlan() {
	d.t.Helper()
	d.expectExit(0, "plan", "--detailed-exitcode") // exits 2 if there are changes
}

func (d *testDeployment) mustPlan() *planner.Plan { d.t.Helper(); return d.planWithExitCode(0) }

func (d *testDeployment) planWithExitCode(code int, flags ...string) *planner.Plan {
	d.t.Helper()
	p, err := planner.Decode([]byte(d.expectExit(code, append([]string{"plan", "--output", "json"}, flags...)...).stdout))
	if err != nil {
		d.t.Fatal(err)
	}
	return p
}

// expectPlanQueriesVoters checks that a command's plan evaluates the survival goal with the voter count that the database reports.
func (d *testDeployment) expectPlanQueriesVoters(args ...string) {
	d.t.Helper()
	var line struct{ Plan planner.Plan }
	d.runForJSON(&line, 0, append(args, "--dry-run")...)
	if len(line.Plan.Goal.Replication) == 0 {
		d.t.Errorf("quorate %s did not query the database for its voters", strings.Join(args, " "))
	}
}

// runForJSON runs quorate with --output json, expects the exit code and decodes the output.
func (d *testDeployment) runForJSON(into any, code int, args ...string) commandResult {
	d.t.Helper()
	r := d.expectExit(code, append(args, "--output", "json")...)
	if err := json.Unmarshal([]byte(r.stdout), into); err != nil {
		d.t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, r.stdout)
	}
	return r
}

// journalEntries returns the entries of all runs so far, oldest run first.
func (d *testDeployment) journalEntries() []journal.Entry {
	d.t.Helper()
	files, err := filepath.Glob(filepath.Join(d.dir, "state", "quorate", d.settings.Name, "*.jsonl"))
	if err != nil {
		d.t.Fatal(err)
	}
	var out []journal.Entry
	for _, path := range files {
		f, err := os.Open(path)
		if err != nil {
			d.t.Fatal(err)
		}
		entries, err := journal.Replay(f)
		if err := errors.Join(err, f.Close()); err != nil {
			d.t.Fatalf("%s: %v", path, err)
		}
		out = append(out, entries...)
	}
	return out
}

// statusOutput is the part of `quorate status --output json` that tests read.
type statusOutput struct {
	Clusters []struct {
		Name      string `json:"name"`
		Reachable bool   `json:"reachable"`
		Lease     *struct {
			Held bool `json:"held"`
		} `json:"lease"`
		Pools []struct {
			Replicas  int    `json:"replicas"`
			Partition int    `json:"partition"`
			Hold      string `json:"hold"`
			Members   []struct {
				ID    string `json:"id"`
				Ready bool   `json:"ready"`
				Image string `json:"image"`
				Zone  string `json:"zone"`
				State string `json:"name_state"`
			} `json:"members"`
		} `json:"pools"`
	} `json:"clusters"`
	Upgrade *struct {
		From  string    `json:"from"`
		Until time.Time `json:"until"`
	} `json:"upgrade"`
	WayOut      *regions.RollbackSuggestion `json:"way_out"`
	Replication []regions.ReplicationRule   `json:"replication"`
	Fullness    diskusage.Report            `json:"fullness"`
	Exposure    struct {
		Survives map[string]bool `json:"survives"`
		Slack    int             `json:"slack"`
	} `json:"exposure"`
}

func (d *testDeployment) readStatus(code int) statusOutput {
	d.t.Helper()
	var doc statusOutput
	d.runForJSON(&doc, code, "status")
	return doc
}

// expectSteadyState checks that every replica is ready, runs the desired image and has a correct DNS record, that all partitions are
// pinned, and that the Leases are released.
func (d *testDeployment) expectSteadyState() {
	d.t.Helper()
	var status statusOutput
	d.runForJSON(&status, 0, "status", "--timeout", "30s") // by default, status does not wait for a slow cluster
	for _, c := range status.Clusters {
		p := c.Pools[0]
		if p.Replicas != d.settings.Replicas[c.Name] || len(p.Members) != p.Replicas || p.Hold != "held" {
			d.t.Errorf("%s: %d replicas, %s; want %d, partition pinned", c.Name, p.Replicas, p.Hold, d.settings.Replicas[c.Name])
		}
		for _, m := range p.Members {
			if !m.Ready || m.State != "right" || !strings.HasSuffix(m.Image, ":"+d.settings.Image) || m.Zone == "" {
				d.t.Errorf("%s is not settled at %s: %+v", m.ID, d.settings.Image, m)
			}
		}
		if c.Lease == nil || c.Lease.Held {
			d.t.Errorf("%s: the Lease was not released", c.Name)
		}
	}
}
