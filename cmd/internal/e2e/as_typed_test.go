package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// notTyped returns the prefixes of commands that need more than a sandbox: a registry, the user's own machine, or a real etcd, which the
// container tests cover.
func notTyped() []string { return []string{"make ", "skopeo ", "quorate client -- "} }

// typedPage configures how the commands of one guide are run.
type typedPage struct {
	name string
	// lasting marks a page whose changes cannot be reverted. Later pages start from its topology.
	lasting bool
	// ownClusters gives the page its own sandbox, because its database reuses the names of the other pages' database.
	ownClusters bool
	// before runs first, on a page that does not start from the shared deployment.
	before string
	// instead holds pairs of old and new text, for arguments that do not work in a sandbox.
	instead []string
}

// typedPages returns the guides in the order in which they run.
func typedPages() []typedPage {
	return []typedPage{
		{name: "quickstart", before: "true"},
		{name: "first-deployment", before: "true", lasting: true},
		{name: "planning"},
		{name: "troubleshooting"},
		{name: "upgrading"},
		{name: "scaling"},
		{name: "replacing-replicas"},
		{name: "restarting"},
		{name: "storage", lasting: true},
		{name: "certificates"},
		{name: "rehearsing"},
		{name: "drills"},
		{name: "region-outage"},
		{name: "evacuating"},
		{name: "drift"},
		{name: "dns"},
		{name: "customizing"},
		{name: "pipelines"},
		{name: "gitops"},
		{name: "permissions"},
		{name: "upgrading-quorate"},
		{name: "uninstalling"},
		{name: "adopting", before: byOthers, instead: []string{byServer, ""}},
		{name: "multi-region", ownClusters: true, before: inOneCluster, instead: []string{byServer, "", probeImage, " --skip-probe"}},
	}
}

// These flags do not work in a sandbox, which serves DNS itself and whose pods have no network.
const (
	byServer   = " --authority 10.0.0.53:53"
	probeImage = " --probe-image registry.example.com/quorate:v1.0.0"
)

// inOneCluster installs CockroachDB from manifests modelled on the vendor's.
const inOneCluster = `kubectl --context usw1 create namespace bank &&
kubectl --context usw1 apply -n bank -f ~/one-cluster.yaml &&
until kubectl --context usw1 -n bank exec cockroachdb-0 -- cockroach init --insecure --host=localhost; do sleep 0.2; done &&
kubectl --context usw1 -n bank rollout status statefulset cockroachdb`

// byOthers replaces quorate's deployment with a database for which quorate has no profile.
const byOthers = `for c in usw1 use1 euw1; do
kubectl --context $c delete namespace bank && kubectl --context $c create namespace bank && kubectl --context $c apply -n bank -f - <<'END'
{apiVersion: v1, kind: Service, metadata: {name: bank}, spec: {clusterIP: None, selector: {app: bank}, ports: [{name: db, port: 7000}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bank}
spec:
  serviceName: bank
  replicas: 2
  selector: {matchLabels: {app: bank}}
  template:
    metadata: {labels: {app: bank}}
    spec: {containers: [{name: db, image: "registry.example.com/db:v1", ports: [{name: db, containerPort: 7000}]}]}
END
kubectl --context $c -n bank rollout status statefulset bank; done`

// The commands of each guide run from top to bottom in a shell on a terminal, and the test answers quorate's prompts.
func TestGuidesAsTyped(t *testing.T) {
	t.Parallel()
	noneForgotten(t)
	r := newReader(t, sandbox(t, "typed"))
	for _, page := range typedPages() {
		if page.ownClusters {
			r = newReader(t, sandbox(t, "typed-"+page.name))
		}
		if !t.Run(page.name, func(t *testing.T) { r.follows(t, page) }) {
			return
		}
	}
}

// noneForgotten checks that guidePages lists every guide that contains commands.
func noneForgotten(t *testing.T) {
	t.Helper()
	files, err := filepath.Glob("../../../docs/guides/*.md")
	if err != nil || len(files) == 0 {
		t.Fatalf("no guides: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimSuffix(filepath.Base(file), ".md")
		typed := slices.ContainsFunc(typedPages(), func(p typedPage) bool { return p.name == name })
		if found := len(commands(string(text))); found > 0 && !typed {
			t.Errorf("%s has %d untested commands: add it to typedPages", name, found)
		}
	}
}

// reader types the commands of the guides into an interactive shell.
type reader struct {
	t         *testing.T
	home, dir string
	shell     *subprocess.Process
}

func newReader(t *testing.T, h *sandboxHandle) *reader {
	t.Helper()
	dir := t.TempDir()
	manifests, err := os.ReadFile("testdata/adopt/one-cluster.yaml")
	if err == nil {
		plain := strings.NewReplacer(append([]string{"NAMESPACE", "bank"}, withoutCertificates...)...).Replace(string(manifests))
		err = os.WriteFile(filepath.Join(dir, "one-cluster.yaml"), []byte(plain), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	shell := exec.Command("bash", "--norc", "--noprofile", "--noediting")
	shell.Dir = dir
	path := strings.Join([]string{filepath.Dir(shared.quorate), filepath.Dir(os.Getenv("QUORATE_KUBECTL")), os.Getenv("PATH")}, ":")
	shell.Env = append(os.Environ(), "HOME="+dir, "XDG_STATE_HOME="+dir+"/state", "KUBECONFIG="+h.kubeconfig, "TERM=dumb", "PATH="+path,
		"PS1=<exit $?>", "PS2=")
	r := &reader{t: t, home: dir, dir: dir, shell: subprocess.OnTerminal(t, shell, "")}
	r.code()
	r.types("stty -echo")
	return r
}

// types types a command and returns its exit code.
func (r *reader) types(command string) int {
	r.t.Helper()
	r.shell.Type(r.t, command+"\n")
	return r.code()
}

// asked matches the shell prompt and captures the last exit code, or matches a quorate prompt and captures the name that it asks for.
var asked = regexp.MustCompile(`<exit ([0-9]+)>$|Only 'yes' is accepted: $|type the deployment name: $|` +
	`(?:without region|removal in cluster) ([-a-z0-9]+), type its name: $`)

// code waits for the next shell prompt, and answers quorate's prompts in the meantime.
func (r *reader) code() int {
	r.t.Helper()
	for {
		said := r.shell.Next(r.t, asked)
		switch {
		case said[1] != "":
			code, err := strconv.Atoi(said[1])
			if err != nil {
				r.t.Fatal(err)
			}
			return code
		case said[2] != "":
			r.shell.Type(r.t, said[2]+"\n")
		case strings.Contains(said[0], "type the deployment name"):
			r.shell.Type(r.t, "bank\n")
		default:
			r.shell.Type(r.t, "yes\n")
		}
	}
}

// hurry shortens the soak periods and health check intervals in the topology files.
func (r *reader) hurry() {
	r.t.Helper()
	const section, pauses = "\n  rollout:\n", "    gateInterval: 200ms\n    soak: 100ms\n"
	for _, file := range []string{filepath.Join(r.dir, "topology.yaml"), filepath.Join(r.dir, "bank", "spread.yaml")} {
		data, err := os.ReadFile(file)
		text := string(data)
		if os.IsNotExist(err) || strings.Contains(text, pauses) {
			continue
		}
		if !strings.Contains(text, section) {
			text = strings.Replace(text, "\n  regions:\n", section+"    canary: {soak: 100ms}\n  regions:\n", 1)
		}
		if err := os.WriteFile(file, []byte(strings.Replace(text, section, section+pauses, 1)), 0o600); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r *reader) follows(t *testing.T, page typedPage) {
	r.t = t
	text, err := os.ReadFile("../../../docs/guides/" + page.name + ".md")
	if err != nil {
		t.Fatal(err)
	}
	r.dir = filepath.Join(r.home, page.name)
	r.must("mkdir ~/" + page.name + " && cd ~/" + page.name)
	if page.before != "" {
		r.must(page.before)
	} else {
		r.must("cp ~/first.yaml topology.yaml && quorate apply")
	}
	for _, command := range commands(string(text)) {
		if slices.ContainsFunc(notTyped(), func(begin string) bool { return strings.HasPrefix(command, begin) }) {
			continue
		}
		r.must(strings.NewReplacer(page.instead...).Replace(command))
		r.hurry()
	}
	if page.lasting {
		r.must("cp topology.yaml ~/first.yaml")
	}
}

func (r *reader) must(command string) {
	r.t.Helper()
	begin := len(r.shell.Output())
	if code := r.types(command); code != 0 {
		r.t.Fatalf("exit code %d of: %s\n%s", code, command, r.shell.Output()[begin:])
	}
}

// commands returns the commands in the sh code blocks of a Markdown page, in order.
func commands(page string) []string {
	var out []string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(page, -1) {
		joined := strings.ReplaceAll(block[1], "\\\n", " ")
		for line := range strings.Lines(joined) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				out = append(out, line)
			}
		}
	}
	return out
}
