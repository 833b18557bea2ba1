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

	"quorate.dev/quorate/cmd/internal/fullness"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/regions"
)

// bank is a quorate deployment in its own namespace of a sandbox.
type bank struct {
	t        *testing.T
	sandbox  *sandboxHandle
	dir      string
	settings settings
	// kubeconfig overrides the sandbox's kubeconfig, if set.
	kubeconfig string
}

// settings holds the values for topologyTemplate.
type settings struct {
	Name, Image, Timeout, Soak, CanarySoak string
	Authorities, Publish                   string // YAML lists
	Locality                               string // locality.zone
	FinalizeAfter                          string // empty: an upgrade is finalized by its own run
	PodSecurity                            string // empty: pods run as the image's user
	TLS, Issuer                            string // tls.mode; empty: the default
	Storage                                string // volume size; empty: 1Gi
	Class                                  string // StorageClass; empty: standard
	Rollout                                string // additional lines of spec.rollout
	PodRanges                              bool   // declare the sandbox's pod CIDRs
	Replicas                               map[string]int
}

const topology = `apiVersion: quorate.dev/v1alpha1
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
`

// patient is for steps that must not time out, even on a slow machine.
const patient = "5m"

// each returns the same replica count for every cluster. The duration of an upgrade is proportional to it.
func each(replicas int) map[string]int {
	return map[string]int{"usw1": replicas, "use1": replicas, "euw1": replicas}
}

func newBank(t *testing.T, h *sandboxHandle, name string) *bank {
	t.Helper()
	h.claim(t, name)
	b := &bank{t: t, sandbox: h, dir: t.TempDir(), settings: settings{
		Name: name, Image: "v25.4.0", Timeout: patient, Soak: "100ms", CanarySoak: "200ms", Authorities: "[]", Locality: h.locality(),
		TLS:      "disabled",
		Publish:  `[{serve: {listen: "127.0.0.1:5300"}}]`,
		Replicas: each(2),
	}}
	b.write(func(*settings) {})
	b.keepsNoKeys()
	return b
}

// write applies change to the settings and rewrites the topology file.
func (b *bank) write(change func(*settings)) {
	b.t.Helper()
	change(&b.settings)
	var text bytes.Buffer
	if err := template.Must(template.New("topology").Parse(topology)).Execute(&text, b.settings); err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(b.file(), text.Bytes(), 0o600); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bank) file() string { return filepath.Join(b.dir, "topology.yaml") }

type result struct {
	stdout, stderr string
	code           int
}

func (b *bank) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, shared.quorate, append(args, "-f", b.file(), "--kubeconfig",
		cmp.Or(b.kubeconfig, b.sandbox.kubeconfig))...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+filepath.Join(b.dir, "state"))
	return cmd
}

func (b *bank) quorate(args ...string) result {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), 10*time.Minute)
	defer cancel()
	cmd := b.command(ctx, args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		b.t.Fatalf("quorate %s: %v", strings.Join(args, " "), err)
	}
	if holdsKey(stdout.Bytes()) || holdsKey(stderr.Bytes()) {
		b.t.Errorf("quorate %s prints a private key", strings.Join(args, " "))
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// expect runs quorate and fails the test unless it exits with code.
func (b *bank) expect(code int, args ...string) result {
	b.t.Helper()
	r := b.quorate(args...)
	if r.code != code {
		b.t.Fatalf("quorate %s: exit %d, want %d\nstdout:\n%s\nstderr:\n%s", strings.Join(args, " "), r.code, code, r.stdout, r.stderr)
	}
	return r
}

func (b *bank) apply() result { b.t.Helper(); return b.expect(0, "apply", "--auto-approve") }

func (b *bank) expectEmpty() {
	b.t.Helper()
	b.expect(0, "plan", "--detailed-exitcode") // exits 2 if there are changes
}

func (b *bank) plan() *planner.Plan { b.t.Helper(); return b.planned(0) }

func (b *bank) planned(code int) *planner.Plan {
	b.t.Helper()
	p, err := planner.Decode([]byte(b.expect(code, "plan", "--output", "json").stdout))
	if err != nil {
		b.t.Fatal(err)
	}
	return p
}

// countsVoters checks that a command's plan evaluates the survival goal with the voter count that the database reports.
func (b *bank) countsVoters(args ...string) {
	b.t.Helper()
	var line struct{ Plan planner.Plan }
	b.document(&line, 0, append(args, "--dry-run")...)
	if len(line.Plan.Promise.Replication) == 0 {
		b.t.Errorf("quorate %s did not query the database for its voters", strings.Join(args, " "))
	}
}

// document runs quorate with --output json, expects the exit code and decodes the output.
func (b *bank) document(into any, code int, args ...string) result {
	b.t.Helper()
	r := b.expect(code, append(args, "--output", "json")...)
	if err := json.Unmarshal([]byte(r.stdout), into); err != nil {
		b.t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, r.stdout)
	}
	return r
}

// journals returns the entries of all runs so far, oldest run first.
func (b *bank) journals() []journal.Entry {
	b.t.Helper()
	files, err := filepath.Glob(filepath.Join(b.dir, "state", "quorate", b.settings.Name, "*.jsonl"))
	if err != nil {
		b.t.Fatal(err)
	}
	var out []journal.Entry
	for _, path := range files {
		f, err := os.Open(path)
		if err != nil {
			b.t.Fatal(err)
		}
		entries, err := journal.Replay(f)
		if err := errors.Join(err, f.Close()); err != nil {
			b.t.Fatalf("%s: %v", path, err)
		}
		out = append(out, entries...)
	}
	return out
}

// statusDocument is the part of `quorate status --output json` that tests read.
type statusDocument struct {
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
	WayOut      *regions.WayOut       `json:"way_out"`
	Replication []regions.Replication `json:"replication"`
	Fullness    fullness.Report       `json:"fullness"`
	Exposure    struct {
		Survives map[string]bool `json:"survives"`
		Slack    int             `json:"slack"`
	} `json:"exposure"`
}

func (b *bank) status(code int) statusDocument {
	b.t.Helper()
	var doc statusDocument
	b.document(&doc, code, "status")
	return doc
}

// expectSettled checks that every replica is ready, runs the desired image and has a correct DNS record, that all partitions are pinned,
// and that the Leases are released.
func (b *bank) expectSettled() {
	b.t.Helper()
	for _, c := range b.status(0).Clusters {
		p := c.Pools[0]
		if p.Replicas != b.settings.Replicas[c.Name] || len(p.Members) != p.Replicas || p.Hold != "held" {
			b.t.Errorf("%s: %d replicas, %s; want %d, partition pinned", c.Name, p.Replicas, p.Hold, b.settings.Replicas[c.Name])
		}
		for _, m := range p.Members {
			if !m.Ready || m.State != "right" || !strings.HasSuffix(m.Image, ":"+b.settings.Image) || m.Zone == "" {
				b.t.Errorf("%s is not settled at %s: %+v", m.ID, b.settings.Image, m)
			}
		}
		if c.Lease == nil || c.Lease.Held {
			b.t.Errorf("%s: the Lease was not released", c.Name)
		}
	}
}
