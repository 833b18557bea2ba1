package guides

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

	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// Sandbox describes the clusters usw1, use1 and euw1, and the database that they run.
type Sandbox struct {
	Quorate, Kubeconfig string // paths
	Clients             map[string]kubernetes.Interface
	// Database selects among the blocks that a page labels with a database.
	Database string
	// Pause replaces the soak periods and the interval of health checks.
	Pause string
	// Replacements applies to every page, after its own.
	Replacements []string
}

// Runner types the commands of the guides into a shell on a terminal, and answers quorate's prompts. Each command has only the permissions
// that its guide names.
type Runner struct {
	// Home is the shell's home directory. Each page has a subdirectory.
	Home string

	t        *testing.T
	dir      string
	shell    *subprocess.Process
	identity identity
}

// NewRunner starts the shell, which exits when the test ends.
func NewRunner(t *testing.T, sandbox Sandbox) *Runner {
	t.Helper()
	dir := t.TempDir()
	user := identity{sandbox, filepath.Join(dir, "kubeconfig"), map[string]string{}}
	shell := exec.Command("bash", "--norc", "--noprofile", "--noediting")
	shell.Dir = dir
	path := strings.Join([]string{filepath.Dir(sandbox.Quorate), filepath.Dir(os.Getenv("QUORATE_KUBECTL")), os.Getenv("PATH")}, ":")
	shell.Env = append(os.Environ(), "HOME="+dir, "XDG_STATE_HOME="+dir+"/state", "KUBECONFIG="+user.file, "TERM=dumb",
		"PATH="+path, "PS1=<exit $?>", "PS2=")
	r := &Runner{t: t, Home: dir, dir: dir, shell: subprocess.StartOnTerminal(t, shell, ""), identity: user}
	r.waitForExitCode()
	r.runCommand("stty -echo")
	return r
}

// Run runs each page as a subtest, and ends the test at the first that fails.
func (r *Runner) Run(t *testing.T, pages ...Page) {
	t.Helper()
	for _, page := range pages {
		if !t.Run(page.Name, func(t *testing.T) { r.runPage(t, page) }) {
			t.FailNow()
		}
	}
}

// runCommand types a command and returns its exit code.
func (r *Runner) runCommand(command string) int {
	r.t.Helper()
	r.shell.SendInput(r.t, command+"\n")
	return r.waitForExitCode()
}

// kubeletDenialPattern matches an event of a new pod, whose kubelet the node authorizer has yet to admit. It is not about the user's role.
var kubeletDenialPattern = regexp.MustCompile(`forbidden:\s+User\s+"system:node:`)

// promptPattern matches the shell prompt and captures the last exit code, or matches a quorate prompt and captures the name that it asks
// for.
var promptPattern = regexp.MustCompile(`<exit ([0-9]+)>$|Only 'yes' is accepted: $|type the deployment name: $|` +
	`(?:without region|removal in cluster) ([-a-z0-9]+), type its name: $`)

// waitForExitCode waits for the next shell prompt, and answers quorate's prompts in the meantime.
func (r *Runner) waitForExitCode() int {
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
func (r *Runner) shortenRolloutDelays() {
	r.t.Helper()
	const section = "\n  rollout:\n"
	pauses := "    gateInterval: " + r.identity.Pause + "\n    soak: " + r.identity.Pause + "\n"
	for _, file := range []string{filepath.Join(r.dir, "topology.yaml"), filepath.Join(r.dir, "bank", "spread.yaml")} {
		data, err := os.ReadFile(file)
		text := string(data)
		if os.IsNotExist(err) || strings.Contains(text, pauses) {
			continue
		}
		if !strings.Contains(text, section) {
			text = strings.Replace(text, "\n  regions:\n", section+"    canary: {soak: "+r.identity.Pause+"}\n  regions:\n", 1)
		}
		if err := os.WriteFile(file, []byte(strings.Replace(text, section, section+pauses, 1)), 0o600); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r *Runner) runPage(t *testing.T, page Page) {
	r.t, r.dir = t, filepath.Join(r.Home, page.Name)
	replacer, text := strings.NewReplacer(slices.Concat(page.Replacements, r.identity.Replacements)...), Read(t)[page.Name]
	r.mustRunCommand("mkdir ~/" + page.Name + " && cd ~/" + page.Name)
	workDir, setup := r.dir, command{cmp.Or(page.Setup, sharedSetup), roleAdministrator}
	r.identity.assumeRole(t, setup, workDir)
	r.mustRunCommand(setup.text)
	commands := extractCommands(text, r.identity.Database)
	if len(commands) == 0 {
		t.Fatal("the page has no commands")
	}
	for _, c := range commands {
		r.identity.assumeRole(t, c, workDir)
		output := r.mustRunCommand(replacer.Replace(c.text))
		if slices.Contains(c.modes(), "apply") && strings.Contains(kubeletDenialPattern.ReplaceAllString(output, ""), "forbidden:") {
			t.Errorf("%s do not allow all checks of: %s", c.role, c.text)
		}
		if dir, changed := strings.CutPrefix(c.text, "cd "); changed {
			workDir = filepath.Join(workDir, dir)
		}
		if page.ExampleFiles && strings.HasPrefix(c.text, "quorate init") {
			r.writeExampleFiles(replacer.Replace(text))
		}
		r.shortenRolloutDelays()
	}
	if page.Check != "" {
		r.mustRunCommand(page.Check)
	}
	if page.Irreversible {
		r.mustRunCommand("cp topology.yaml ~/first.yaml")
	}
}

// writeExampleFiles writes each YAML block whose first line is a comment with a file name. The topology keeps the regions that
// `quorate init` detected, because the example's addresses do not exist in a sandbox.
func (r *Runner) writeExampleFiles(page string) {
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

func (r *Runner) mustRunCommand(command string) (output string) {
	r.t.Helper()
	begin := len(r.shell.Output())
	code := r.runCommand(command)
	output = r.shell.Output()[begin:]
	r.t.Logf("$ %s\n%s", command, output)
	if code != 0 {
		r.t.Fatalf("exit code %d of: %s", code, command)
	}
	return output
}
