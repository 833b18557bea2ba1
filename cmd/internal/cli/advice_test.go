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

// silentKubeconfig has the contexts of the example topology, all of them unreachable.
const silentKubeconfig = `apiVersion: v1
kind: Config
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: u, user: {}}]
contexts:
  - {name: use1, context: {cluster: c, user: u}}
  - {name: usw1, context: {cluster: c, user: u}}
  - {name: euw1, context: {cluster: c, user: u}}
`

// said runs a command line, and returns its standard error and exit code.
func said(t *testing.T, line string) (string, int) {
	t.Helper()
	var out bytes.Buffer
	p := &process{in: strings.NewReader(""), out: &bytes.Buffer{}, err: &out, env: func(string) string { return "" }, now: time.Now}
	code := p.run(t.Context(), strings.Fields(line))
	return out.String(), code
}

// edited copies a file, replacing every occurrence of before with after.
func edited(t *testing.T, from, to, before, after string) {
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
func TestAdviceOnSavedPlans(t *testing.T) {
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	inFixture(t)
	if text, code := said(t, "plan --offline -o bank.plan"); code != ExitOK {
		t.Fatalf("exit code %d:\n%s", code, text)
	}
	edited(t, "topology.yaml", "grown.yaml", "replicas: 3", "replicas: 5")
	edited(t, "bank.plan", "edited.plan", "initialise", "overwrite")
	if err := os.WriteFile("kubeconfig", []byte(silentKubeconfig), 0o600); err != nil {
		t.Fatal(err)
	}
	var next strings.Builder
	for _, test := range []struct {
		line string
		code int
	}{
		{"apply --kubeconfig kubeconfig -f grown.yaml bank.plan", ExitStale},
		{"apply edited.plan", ExitInvalid},
		{"apply missing.plan", ExitInvalid},
		{"apply --force-manager helm bank.plan", ExitInvalid},
		{"apply topology.yaml", ExitInvalid},
	} {
		text, code := said(t, test.line)
		if code != test.code {
			t.Errorf("%s: exit code %d, want %d", test.line, code, test.code)
		}
		fmt.Fprintf(&next, "%s\n  %s\n", test.line, lastLine(text))
	}
	t.Chdir(here)
	golden.Assert(t, next.String(), "next-saved-plans.golden")
}

// A plan that had refusals when it was saved stays refused, regardless of the clusters.
func TestAdviceOnARefusedSavedPlan(t *testing.T) {
	a := &app{process: &process{out: &bytes.Buffer{}, err: &bytes.Buffer{}}, settings: viper.New()}
	a.settings.Set("file", defaultTopology)
	err := a.refusedWhenSaved("bank.plan", &planner.Plan{Refusals: []planner.Refusal{{Code: "quorum"}}})
	if exitCode(err) != ExitUnsafe || !strings.HasSuffix(nextStep(err), "quorate plan -o bank.plan") {
		t.Errorf("exit code %d, next: %s", exitCode(err), nextStep(err))
	}
}

// The hint must not be to re-run init, which would refuse to overwrite the file.
func TestAdviceOnAnIncompleteProposal(t *testing.T) {
	p := discover.Proposal{Problems: regions.Problems{{Severity: regions.SeverityError, Code: "missing-image"}}}
	if next := nextStep(incomplete("bank.yaml", "bank.yaml", p)); !strings.Contains(next, "quorate validate -f bank.yaml") {
		t.Errorf("next: %s", next)
	}
}

// Each cause gets a different hint.
func TestAdviceOnFilesAndAddresses(t *testing.T) {
	path := func(err error) error {
		return fmt.Errorf("write: %w", &fs.PathError{Op: "open", Path: "/state/x", Err: err})
	}
	listen := func(err error) error { return &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", err)} }
	next := map[string]bool{}
	for _, text := range []string{
		nextStep(path(fs.ErrNotExist)), nextStep(path(fs.ErrPermission)), nextStep(path(syscall.ENOSPC)),
		nextForAddress(listen(syscall.EADDRINUSE), "--listen"), nextForAddress(listen(syscall.EACCES), "--listen"),
		nextForAddress(listen(syscall.EADDRNOTAVAIL), "--listen"),
	} {
		if next[text] || !strings.Contains(text, "/state/x") && !strings.Contains(text, "--listen") {
			t.Errorf("advice is unhelpful or duplicates another case: %s", text)
		}
		next[text] = true
	}
}

// The hint depends on the cause. A lost lock or an unreachable cluster needs no new plan.
func TestAdviceOnStoppedRuns(t *testing.T) {
	a := &app{settings: viper.New()}
	a.settings.Set("file", defaultTopology)
	var said strings.Builder
	for _, test := range []struct {
		name         string
		cause        error
		planNewAfter bool
	}{
		{"another run", &kube.LeaseLost{Cluster: "use1", Lease: "bank/quorate-bank"}, false},
		{"silent cluster", &kube.Unreachable{Cluster: "use1", Attempt: "list pods", Err: errors.New("EOF")}, false},
		{"full disk", &fs.PathError{Op: "write", Path: "/state/x", Err: syscall.ENOSPC}, true},
		{"anything else", errors.New("the database is ill"), true},
	} {
		err := error(&rollout.Stopped{Err: test.cause})
		saved := nextStep(a.afterSavedRun("bank.plan", err))
		if strings.Contains(saved, "quorate plan -o bank.plan") != test.planNewAfter {
			t.Errorf("%s, of a saved plan: %s", test.name, saved)
		}
		fmt.Fprintf(&said, "%s: %s\n  of a saved plan: %s\n", test.name, nextStep(err), saved)
	}
	golden.Assert(t, said.String(), "next-stopped-runs.golden")
}

// The message lists what changed, and leaves the next step to the hint.
func TestStaleSaysWhatChanged(t *testing.T) {
	moved := []planner.Moved{{Cluster: "use1", Code: "gone", Message: "StatefulSet bank is gone"}}
	if text := view.Stale("bank.plan", moved); !strings.Contains(text, moved[0].Message) || strings.Contains(text, "quorate plan") {
		t.Errorf("%s", text)
	}
	if !errors.As(error(failure.Advise(stalePlan{"bank.plan", moved}, "x")), new(stalePlan)) {
		t.Error("the advice hides the error's kind")
	}
}

// Each error gets its own line, however deeply it is wrapped.
func TestErrorsInsideOfOthersAreReadable(t *testing.T) {
	inner := multierror.Append(nil, errors.New("a.yaml is not ours"), errors.New("b.yaml is not ours"))
	err := fmt.Errorf("render: %w", multierror.Append(nil, fmt.Errorf("cluster use1: %w", inner)))
	golden.Assert(t, reportOf(err), "errors-inside-of-others.golden")
}
