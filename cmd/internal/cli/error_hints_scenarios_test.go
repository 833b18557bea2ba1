package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/viper"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/discover"
	"quorate.dev/quorate/regions/kube"
)

// unreachableKubeconfig has the contexts of the example topology, all of them unreachable.
const unreachableKubeconfig = `apiVersion: v1
kind: Config
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: u, user: {}}]
contexts:
  - {name: use1, context: {cluster: c, user: u}}
  - {name: usw1, context: {cluster: c, user: u}}
  - {name: euw1, context: {cluster: c, user: u}}
`

// runForStderr runs a command line, and returns its standard error and exit code.
func runForStderr(t *testing.T, line string) (string, int) {
	t.Helper()
	var out bytes.Buffer
	p := &process{in: strings.NewReader(""), out: &bytes.Buffer{}, err: &out, env: func(string) string { return "" }, now: time.Now}
	code := p.runCommandLine(t.Context(), strings.Fields(line))
	return out.String(), code
}

// copyFileReplacing copies a file, replacing every occurrence of before with after.
func copyFileReplacing(t *testing.T, from, to, before, after string) {
	t.Helper()
	data, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	changed := strings.ReplaceAll(string(data), before, after)
	if changed == string(data) {
		t.Fatalf("%s does not contain %q", from, before)
	}
	if err := os.WriteFile(to, []byte(changed), 0o600); err != nil {
		t.Fatal(err)
	}
}

// If a saved plan can never run again, the hint is to save a new one for the same topology, not to re-run the command.
func TestHintsForUnusableSavedPlans(t *testing.T) {
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	chdirToFixture(t)
	if text, code := runForStderr(t, "plan --offline -o bank.plan"); code != ExitOK {
		t.Fatalf("exit code %d:\n%s", code, text)
	}
	copyFileReplacing(t, "topology.yaml", "grown.yaml", "replicas: 3", "replicas: 5")
	copyFileReplacing(t, "bank.plan", "edited.plan", "initialise", "overwrite")
	if err := os.WriteFile("kubeconfig", []byte(unreachableKubeconfig), 0o600); err != nil {
		t.Fatal(err)
	}
	var next strings.Builder
	for _, test := range []struct {
		line string
		code int
	}{
		{"apply --kubeconfig kubeconfig -f grown.yaml bank.plan", ExitStalePlan},
		{"apply edited.plan", ExitInvalid},
		{"apply missing.plan", ExitInvalid},
		{"apply --force-manager helm bank.plan", ExitInvalid},
		{"apply topology.yaml", ExitInvalid},
	} {
		text, code := runForStderr(t, test.line)
		if code != test.code {
			t.Errorf("%s: exit code %d, want %d", test.line, code, test.code)
		}
		fmt.Fprintf(&next, "%s\n  %s\n", test.line, lastLine(text))
	}
	t.Chdir(here)
	golden.Assert(t, next.String(), "next-saved-plans.golden")
}

// A plan that had refusals when it was saved stays refused, regardless of the clusters.
func TestHintForRefusedSavedPlan(t *testing.T) {
	a := &app{process: &process{out: &bytes.Buffer{}, err: &bytes.Buffer{}}, settings: viper.New()}
	a.settings.Set("file", defaultTopologyFile)
	err := a.reportRefusedSavedPlan("bank.plan", &planner.Plan{Refusals: []planner.Refusal{{Code: "quorum"}}})
	if exitCode(err) != ExitUnsafe || !strings.HasSuffix(nextStepHint(err), "quorate plan -o bank.plan") {
		t.Errorf("exit code %d, next: %s", exitCode(err), nextStepHint(err))
	}
}

// The hint must not be to re-run init, which would refuse to overwrite the file.
func TestHintForIncompleteInitTopology(t *testing.T) {
	p := discover.Proposal{Problems: regions.Problems{{Severity: regions.SeverityError, Code: "missing-image"}}}
	if next := nextStepHint(incompleteTopologyError("bank.yaml", "bank.yaml", p)); !strings.Contains(next,
		"quorate validate -f bank.yaml") {
		t.Errorf("next: %s", next)
	}
}

// Each cause gets a different hint.
func TestHintsForPathAndListenErrors(t *testing.T) {
	path := func(err error) error {
		return fmt.Errorf("write: %w", &fs.PathError{Op: "open", Path: "/state/x", Err: err})
	}
	listen := func(err error) error { return &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", err)} }
	next := map[string]bool{}
	for _, text := range []string{
		nextStepHint(path(fs.ErrNotExist)), nextStepHint(path(fs.ErrPermission)), nextStepHint(path(syscall.ENOSPC)),
		hintForListenError(listen(syscall.EADDRINUSE), "--listen"), hintForListenError(listen(syscall.EACCES), "--listen"),
		hintForListenError(listen(syscall.EADDRNOTAVAIL), "--listen"),
	} {
		if next[text] || !strings.Contains(text, "/state/x") && !strings.Contains(text, "--listen") {
			t.Errorf("advice is unhelpful or duplicates another case: %s", text)
		}
		next[text] = true
	}
}

// The hint depends on the cause. A lost lock or an unreachable cluster needs no new plan.
func TestHintsForStoppedRuns(t *testing.T) {
	a := &app{settings: viper.New()}
	a.settings.Set("file", defaultTopologyFile)
	var hints strings.Builder
	for _, test := range []struct {
		name            string
		cause           error
		suggestsNewPlan bool
	}{
		{"another run", &kube.LeaseLost{Cluster: "use1", Lease: "bank/quorate-bank"}, false},
		{"silent cluster", &kube.Unreachable{Cluster: "use1", Attempt: "list pods", Err: errors.New("EOF")}, false},
		{"full disk", &fs.PathError{Op: "write", Path: "/state/x", Err: syscall.ENOSPC}, true},
		{"anything else", errors.New("the database is ill"), true},
	} {
		err := error(&rollout.StoppedError{Err: test.cause})
		saved := nextStepHint(a.addSavedPlanHint("bank.plan", err))
		if strings.Contains(saved, "quorate plan -o bank.plan") != test.suggestsNewPlan {
			t.Errorf("%s, of a saved plan: %s", test.name, saved)
		}
		fmt.Fprintf(&hints, "%s: %s\n  of a saved plan: %s\n", test.name, nextStepHint(err), saved)
	}
	golden.Assert(t, hints.String(), "next-stopped-runs.golden")
}

// The message lists what changed, and leaves the next step to the hint.
func TestStalePlanErrorListsDrift(t *testing.T) {
	drift := []planner.Drift{{Cluster: "use1", Code: "gone", Message: "StatefulSet bank is gone"}}
	if text := view.DescribeStalePlan("bank.plan", drift); !strings.Contains(text, drift[0].Message) || strings.Contains(text,
		"quorate plan") {
		t.Errorf("%s", text)
	}
	if !errors.As(error(failure.WithHint(stalePlanError{"bank.plan", drift}, "x")), new(stalePlanError)) {
		t.Error("the advice hides the error's kind")
	}
}

// Each error gets its own line, however deeply it is wrapped.
func TestNestedMultierrorFormatting(t *testing.T) {
	inner := multierror.Append(nil, errors.New("a.yaml is not ours"), errors.New("b.yaml is not ours"))
	err := fmt.Errorf("render: %w", multierror.Append(nil, fmt.Errorf("cluster use1: %w", inner)))
	golden.Assert(t, printedErrorText(err), "errors-inside-of-others.golden")
}
