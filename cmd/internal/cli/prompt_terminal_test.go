package cli

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/planner"
)

// terminalFixture runs quorate on a pseudo-terminal, in a temporary directory, against three empty clusters.
type terminalFixture struct {
	t   *testing.T
	dir string
	env []string
}

func newTerminalFixture(t *testing.T, version string) terminalFixture {
	t.Helper()
	dir := t.TempDir()
	return terminalFixture{
		t, dir, append(os.Environ(), "HOME="+dir, "XDG_STATE_HOME="+dir+"/state", "KUBECONFIG="+startEmptyClusters(t, version),
			"TERM=xterm-256color", "NO_COLOR="),
	}
}

// runWithInput runs quorate, types the input, checks the exit code and returns the terminal output. A trailing Ctrl-C is sent only after
// the prompt appears.
func (term terminalFixture) runWithInput(want int, typed string, args ...string) string {
	term.t.Helper()
	cmd := exec.Command("quorate", args...) // TestMain puts it first in PATH
	cmd.Dir, cmd.Env = term.dir, term.env
	ahead, interrupted := strings.CutSuffix(typed, "\x03")
	p := subprocess.StartOnTerminal(term.t, cmd, ahead)
	if interrupted {
		question := map[string]string{"init": "[bank.db.internal]: ", "scale": "'yes'"}[args[0]]
		p.WaitForOutput(term.t, "", question)
		p.SendInput(term.t, "\x03")
	}
	code := p.Wait()
	shown := strings.ReplaceAll(p.Output(), "\r\n", "\n")
	if code != want {
		term.t.Fatalf("quorate %s: exit %d, want %d:\n%s", strings.Join(args, " "), code, want, shown)
	}
	return shown
}

func (term terminalFixture) readFile(name string) string {
	term.t.Helper()
	data, err := os.ReadFile(filepath.Join(term.dir, name))
	if err != nil {
		term.t.Fatal(err)
	}
	return string(data)
}

func (term terminalFixture) assertContains(shown string, texts ...string) {
	term.t.Helper()
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			term.t.Errorf("the terminal does not show %q:\n%s", text, shown)
		}
	}
}

// init prompts for missing values, and writes a valid topology.
func TestInitPromptsOnTerminal(t *testing.T) {
	t.Parallel()
	term := newTerminalFixture(t, "v1.34.2")
	// invalid answers repeat the prompt
	shown := term.runWithInput(0, "cockroachdb\nMy Bank\nbank\nno zone\n\n\ncockroachdb/cockroach:v25.4.1\n\n", "init")
	term.assertContains(shown, "[db]: ", "My Bank", "no zone", "[bank.db.internal]: ", "us-west1", "topology.yaml")
	text := term.readFile("topology.yaml") // includes the image, so the empty answer was rejected
	term.assertContains(text, "name: bank", "zone: bank.db.internal", "image: cockroachdb/cockroach:v25.4.1", "zone: statefulSetPerZone")
	term.runWithInput(0, "", "validate")
	term.runWithInput(0, "", "plan", "--offline")

	// An existing file is never overwritten, and init reports that before any prompt.
	again := term.runWithInput(10, "other\n", "init")
	term.assertContains(again, "topology.yaml")
	if strings.Contains(again, "[db]") || term.readFile("topology.yaml") != text {
		t.Errorf("unexpected prompt or write: %s", again)
	}
}

func TestInterruptedInitWritesNothing(t *testing.T) {
	t.Parallel()
	for name, typed := range map[string]string{"Ctrl-C": "etcd\nbank\n\x03", "Ctrl-D": "etcd\nbank\n\x04", "no profile": "\x04"} {
		term := newTerminalFixture(t, "v1.37.2")
		shown := term.runWithInput(ExitAborted, typed, "init")
		term.assertContains(shown, "Next: ")
		if entries, err := os.ReadDir(term.dir); err != nil || len(entries) > 0 {
			t.Errorf("%s left %v, %v", name, entries, err)
		}
	}
}

// Any answer but "yes" leaves the file unchanged, byte for byte.
func TestScaleEditsFileOnlyAfterApproval(t *testing.T) {
	t.Parallel()
	term := newTerminalFixture(t, "v1.37.2")
	term.runWithInput(0, "cockroachdb\nbank\nbank.db.internal\ncockroachdb/cockroach:v25.4.1\n", "init", "--dns-authority", "127.0.0.1:1")
	before := strings.ReplaceAll(term.readFile("topology.yaml"), "\n", "\r\n")
	file := filepath.Join(term.dir, "topology.yaml")
	if err := errors.Join(os.WriteFile(file, []byte(before), 0o600), os.Chmod(file, 0o640)); err != nil {
		t.Fatal(err)
	}
	for name, typed := range map[string]string{
		"YES": "YES\n", "an empty line": "\n", "Ctrl-C": "\x03", "Ctrl-D": "\x04",
	} {
		shown := term.runWithInput(ExitAborted, typed, "scale", "use1=5")
		term.assertContains(shown, "use1", "'yes'")
		if got := term.readFile("topology.yaml"); got != before {
			t.Fatalf("%s: the file was changed:\n%s", name, got)
		}
	}
	if _, err := os.Stat(filepath.Join(term.dir, "state")); err == nil {
		t.Error("a run started without approval")
	}
	shown := term.runWithInput(ExitError, "yes\n", "scale", "use1=5")
	if _, after, _ := strings.Cut(shown, "'yes'"); strings.Count(after, "topology.yaml") < 2 {
		t.Errorf("expected a note about the file when it is written and again when the run fails:\n%s", shown)
	}
	want := strings.Replace(before, "- name: use1\r\n          replicas: 3",
		"- name: use1\r\n          replicas: 5", 1)
	if got := term.readFile("topology.yaml"); want == before || got != want {
		t.Errorf("expected only the replica count to change:\n%s", got)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("the mode is %v, %v", info.Mode(), err)
	}
}

// To exclude a region from the lock quorum, the user must type its name and then approve the plan.
func TestExcludeRegionRequiresTypedName(t *testing.T) {
	t.Parallel()
	plan := &planner.Plan{ExcludedRegions: []string{"eu", "us"}}
	for typed, approved := range map[string]bool{
		"eu\nus\nyes\n": true,
		"eu\nyes\n":     false,
		"yes\nyes\n":    false,
		"us\neu\nyes\n": false,
		"eu\nus\n":      false,
		"eu\nus\nno\n":  false,
	} {
		a := &app{process: &process{in: strings.NewReader(typed), err: io.Discard}}
		if err := a.promptForApproval(t.Context(), changeRequest{}, plan); (err == nil) != approved || err != nil &&
			exitCode(err) != ExitAborted {
			t.Errorf("%q: %v", typed, err)
		}
	}
}
