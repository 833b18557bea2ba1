package e2e

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
)

// skippedCommandPrefixes returns the prefixes of commands that need more than a sandbox: a registry, the user's own machine, or a real
// etcd, which the container tests cover.
func skippedCommandPrefixes() []string { return []string{"make ", "docker ", "quorate client -- "} }

// guidePage configures how the commands of one guide are run.
type guidePage struct {
	name string
	// irreversible marks a page whose changes cannot be reverted. Later pages start from its topology.
	irreversible bool
	// ownClusters gives the page its own sandbox, because its database reuses the names of the other pages' database.
	ownClusters bool
	// setupCommand runs first, on a page that does not start from the shared deployment.
	setupCommand string
	// replacements holds pairs of old and new text, for arguments that do not work in a sandbox.
	replacements []string
	// exampleFiles writes the page's YAML blocks that start with a file name. They replace the topology that `quorate init` generated.
	exampleFiles bool
	// check must succeed after the page's last command, with the same role.
	check string
}

// guidePages returns the guides in the order in which they run.
func guidePages() []guidePage {
	return []guidePage{
		{name: "quickstart", setupCommand: "true"},
		{name: "first-deployment", setupCommand: "true", irreversible: true, replacements: []string{
			"profile test", "profile test --dry-run", // takes minutes; see TestProfileTestOfCockroachDB
			probeImageFlag, "",
		}},
		{name: "planning"},
		{name: "troubleshooting", check: `quorate status -o json | grep '"state": *"unseen"'`},
		{name: "upgrading"},
		{name: "scaling"},
		{name: "replacing-replicas"},
		{name: "restarting"},
		{name: "storage", irreversible: true},
		{name: "certificates"},
		{name: "rehearsing", setupCommand: sharedSetupCommand + " && " + etcdInitCommand},
		{name: "drills"},
		{name: "region-down"},
		{name: "interrupted-run"},
		{name: "evacuating"},
		{name: "drift"},
		{name: "dns"},
		{name: "customizing"},
		{name: "pipelines"},
		{name: "gitops"},
		{name: "permissions"},
		{name: "upgrading-quorate"},
		{name: "uninstalling"},
		{name: "own-manifests", setupCommand: "mkdir base && echo 'resources: [store.yaml]' > base/kustomization.yaml", exampleFiles: true},
		{name: "adopting", setupCommand: unmanagedInstallScript, replacements: []string{authorityFlag, ""}},
		{name: "multi-region", ownClusters: true, setupCommand: singleClusterInstallScript, replacements: []string{
			authorityFlag, "",
			probeImageFlag, " --skip-probe",
		}},
	}
}

// sharedSetupCommand returns the shared deployment to its initial topology.
const sharedSetupCommand = "cp ~/first.yaml topology.yaml && quorate apply"

const etcdInitCommand = "quorate init --name ledger --profile etcd --replicas 1 --dns-zone ledger.db.internal " +
	"--image registry.example.com/etcd:v3.6.5 --registry registry.example.com --output-file ledger.yaml"

// These flags do not work in a sandbox, which serves DNS itself and whose pods have no network.
const (
	authorityFlag  = " --dns-authority 10.0.0.53:53"
	probeImageFlag = " --probe-image registry.example.com/quorate:v1.0.0"
)

// singleClusterInstallScript installs CockroachDB from manifests modelled on the vendor's.
const singleClusterInstallScript = `kubectl --context usw1 create namespace bank &&
kubectl --context usw1 apply -n bank -f ~/one-cluster.yaml &&
until kubectl --context usw1 -n bank exec cockroachdb-0 -- cockroach init --insecure --host=localhost; do sleep 0.2; done &&
kubectl --context usw1 -n bank rollout status statefulset cockroachdb`

// unmanagedInstallScript replaces quorate's deployment with a database for which quorate has no profile.
const unmanagedInstallScript = `for c in usw1 use1 euw1; do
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

// The commands of each guide run from top to bottom in a shell on a terminal, and the test answers quorate's prompts. Each command
// has only the permissions that its guide names.
//
// This is the longest test, so it should start first. Go resumes parallel tests in reverse order, so the name of this file sorts last.
func TestGuideCommandsRunAsWritten(t *testing.T) {
	t.Parallel()
	assertAllGuidesCovered(t)
	r := newGuideRunner(t, sharedSandbox(t, "gate-on"))
	for _, page := range guidePages() {
		if page.ownClusters && !variants.All {
			continue // TestRegionExpansion covers the operation without three more control planes
		}
		if page.ownClusters {
			r = newGuideRunner(t, sharedSandbox(t, "typed-"+page.name))
		}
		if !t.Run(page.name, func(t *testing.T) { r.runPage(t, page) }) {
			return
		}
	}
}

// findGuides returns the guides and runbooks whose name matches a pattern.
func findGuides(t *testing.T, pattern string) []string {
	t.Helper()
	guides, _ := filepath.Glob("../../../docs/guides/" + pattern + ".md")
	runbooks, _ := filepath.Glob("../../../docs/runbooks/" + pattern + ".md")
	if len(guides)+len(runbooks) == 0 {
		t.Fatalf("no page matches %s", pattern)
	}
	return append(guides, runbooks...)
}

// assertAllGuidesCovered checks that guidePages lists every guide that contains commands, and that each command has a role.
func assertAllGuidesCovered(t *testing.T) {
	t.Helper()
	for _, file := range findGuides(t, "*") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimSuffix(filepath.Base(file), ".md")
		typed := slices.ContainsFunc(guidePages(), func(p guidePage) bool { return p.name == name }) ||
			slices.Contains([]string{ // these need the real database, so the container tests run their commands
				"postgres", "postgres-endpoints", "postgres-import", "postgres-logical-replication", "postgres-major-upgrade",
				"postgres-read-replicas", "postgres-roles",
			}, name)
		if found := len(extractShellCommands(string(text))); found > 0 && !typed {
			t.Errorf("%s has %d untested commands: add it to guidePages", name, found)
		}
		for _, c := range extractGuideCommands(string(text)) {
			if len(c.modes()) == 0 && c.role != roleAdministrator && c.role != roleNone {
				t.Errorf("%s names no role for %q: write \"[RBAC mode](permissions.md#modes): `MODE`.\" above it", name, c.text)
			}
		}
	}
}

// guideRunner types the commands of the guides into an interactive shell.
type guideRunner struct {
	t         *testing.T
	home, dir string
	shell     *subprocess.Process
	identity  guideIdentity
}

func newGuideRunner(t *testing.T, h *sandboxHandle) *guideRunner {
	t.Helper()
	h.registerDeploymentName(t, "bank")
	dir := t.TempDir()
	manifests, err := os.ReadFile("testdata/adopt/one-cluster.yaml")
	if err == nil {
		plain := strings.NewReplacer(append([]string{"NAMESPACE", "bank"}, disableTLSEdits...)...).Replace(string(manifests))
		err = os.WriteFile(filepath.Join(dir, "one-cluster.yaml"), []byte(plain), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	identity := guideIdentity{h, filepath.Join(dir, "kubeconfig"), map[string]string{}}
	shell := exec.Command("bash", "--norc", "--noprofile", "--noediting")
	shell.Dir = dir
	path := strings.Join([]string{filepath.Dir(testEnv.quorate), filepath.Dir(os.Getenv("QUORATE_KUBECTL")), os.Getenv("PATH")}, ":")
	shell.Env = append(os.Environ(), "HOME="+dir, "XDG_STATE_HOME="+dir+"/state", "KUBECONFIG="+identity.kubeconfig, "TERM=dumb",
		"PATH="+path, "PS1=<exit $?>", "PS2=")
	r := &guideRunner{t: t, home: dir, dir: dir, shell: subprocess.StartOnTerminal(t, shell, ""), identity: identity}
	r.waitForExitCode()
	r.runCommand("stty -echo")
	return r
}

// runCommand types a command and returns its exit code.
func (r *guideRunner) runCommand(command string) int {
	r.t.Helper()
	r.shell.SendInput(r.t, command+"\n")
	return r.waitForExitCode()
}

// promptPattern matches the shell prompt and captures the last exit code, or matches a quorate prompt and captures the name that it asks
// for.
var promptPattern = regexp.MustCompile(`<exit ([0-9]+)>$|Only 'yes' is accepted: $|type the deployment name: $|` +
	`(?:without region|removal in cluster) ([-a-z0-9]+), type its name: $`)

// waitForExitCode waits for the next shell prompt, and answers quorate's prompts in the meantime.
func (r *guideRunner) waitForExitCode() int {
	r.t.Helper()
	for {
		match := r.shell.WaitForNextMatch(r.t, promptPattern)
		switch {
		case match[1] != "":
			code, err := strconv.Atoi(match[1])
			if err != nil {
				r.t.Fatal(err)
			}
			return code
		case match[2] != "":
			r.shell.SendInput(r.t, match[2]+"\n")
		case strings.Contains(match[0], "type the deployment name"):
			r.shell.SendInput(r.t, "bank\n")
		default:
			r.shell.SendInput(r.t, "yes\n")
		}
	}
}

// shortenRolloutDelays shortens the soak periods and health check intervals in the topology files.
func (r *guideRunner) shortenRolloutDelays() {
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

func (r *guideRunner) runPage(t *testing.T, page guidePage) {
	r.t = t
	text, err := os.ReadFile(findGuides(t, page.name)[0])
	if err != nil {
		t.Fatal(err)
	}
	r.dir = filepath.Join(r.home, page.name)
	r.mustRunCommand("mkdir ~/" + page.name + " && cd ~/" + page.name)
	workDir, setup := r.dir, guideCommand{cmp.Or(page.setupCommand, sharedSetupCommand), roleAdministrator}
	r.identity.assumeRole(t, setup, workDir)
	r.mustRunCommand(setup.text)
	for _, command := range extractGuideCommands(string(text)) {
		r.identity.assumeRole(t, command, workDir)
		begin := len(r.shell.Output())
		r.mustRunCommand(strings.NewReplacer(page.replacements...).Replace(command.text))
		if output := r.shell.Output()[begin:]; slices.Contains(command.modes(), "apply") && strings.Contains(output, "forbidden:") {
			t.Errorf("%s do not allow all checks of: %s\n%s", command.role, command.text, output)
		}
		if dir, changed := strings.CutPrefix(command.text, "cd "); changed {
			workDir = filepath.Join(workDir, dir)
		}
		if page.exampleFiles && strings.HasPrefix(command.text, "quorate init") {
			r.writeExampleFiles(string(text))
		}
		r.shortenRolloutDelays()
	}
	if page.check != "" {
		r.mustRunCommand(page.check)
	}
	if page.irreversible {
		r.mustRunCommand("cp topology.yaml ~/first.yaml")
	}
}

// writeExampleFiles writes each YAML block whose first line is a comment with a file name. The topology keeps the regions that
// `quorate init` detected, because the example's addresses do not exist in a sandbox.
func (r *guideRunner) writeExampleFiles(page string) {
	r.t.Helper()
	const regionsKey = "\n  regions:\n"
	generated, err := os.ReadFile(filepath.Join(r.dir, "topology.yaml"))
	if err != nil {
		r.t.Fatal(err)
	}
	_, detected, _ := strings.Cut(string(generated), regionsKey)
	for _, block := range regexp.MustCompile("(?s)```yaml\n# ([a-z/]+\\.yaml)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		text, _, isTopology := strings.Cut(block[2], regionsKey)
		if isTopology {
			text += regionsKey + detected
		}
		if err := os.WriteFile(filepath.Join(r.dir, block[1]), []byte(text), 0o600); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r *guideRunner) mustRunCommand(command string) {
	r.t.Helper()
	begin := len(r.shell.Output())
	if code := r.runCommand(command); code != 0 {
		r.t.Fatalf("exit code %d of: %s\n%s", code, command, r.shell.Output()[begin:])
	}
}

// extractShellCommands omits the alternatives for the databases that the sandbox does not simulate.
func extractShellCommands(page string) []string { return subprocess.ShellCommands(page, "CockroachDB") }
