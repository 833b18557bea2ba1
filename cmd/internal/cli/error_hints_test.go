package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

func printedErrorText(err error) string {
	var out bytes.Buffer
	(&process{err: &out}).printError(err)
	return out.String()
}

func lastLine(text string) string {
	text = strings.TrimSuffix(text, "\n")
	return text[strings.LastIndex(text, "\n")+1:]
}

func TestEveryErrorKindHasHintAndExitCode(t *testing.T) {
	locked := &kube.LeaseHeldError{Cluster: "use1", Lease: "bank/quorate-bank", Holder: "run-1", Expires: time.Unix(0, 0)}
	invalid := session.InvalidTopologyError{
		File: "topology.yaml", Problems: regions.Problems{{Severity: regions.SeverityError, Code: "x", Path: "spec", Message: "bad"}},
	}
	var hints strings.Builder
	for _, test := range []struct {
		name string
		err  error
		code int
	}{
		{"advised", failure.WithHint(failure.InvalidInput(errors.New("bad")), "do that"), ExitInvalid},
		{"advised, wrapped", fmt.Errorf("plan: %w", failure.WithHint(errors.New("bad"), "do that")), ExitError},
		{"advised of no kind", withFallbackHint(errors.New("bad"), "do that"), ExitError},
		{"advised of a kind", withFallbackHint(&kube.Unreachable{Cluster: "use1", Err: errors.New("EOF")}, "do that"), ExitUnreachable},
		{"invalid topology", invalid, ExitInvalid},
		{"invalid input", failure.InvalidInput(errors.New("bad")), ExitInvalid},
		{"refused", failure.UnsafePlan(errors.New("refused: quorum")), ExitUnsafe},
		{"not approved", errNotApproved, ExitAborted},
		{"locked", fmt.Errorf("lock: %w", locked), ExitLocked},
		{"lock lost", &kube.LeaseLost{Cluster: "use1", Lease: "bank/quorate-bank"}, ExitLocked},
		{"interrupted", errors.Join(session.ErrInterrupted, context.Canceled), ExitAborted},
		{"silent clusters", failure.UnreachableClusters(errors.New("did not answer: use1")), ExitUnreachable},
		{"one silent cluster", &kube.Unreachable{Cluster: "use1", Attempt: "list pods", Err: errors.New("EOF")}, ExitUnreachable},
		{"a disk", fmt.Errorf("journal: %w", &fs.PathError{Op: "open", Path: "/state/x", Err: fs.ErrPermission}), ExitError},
		{
			"stopped as asked", &rollout.StoppedError{
				Err: rollout.ErrStopped, Where: []string{"  use1: fine"}, Next: "run the same command again to go on",
			}, ExitAborted,
		},
		{
			"stopped by an error", &rollout.StoppedError{Err: failure.InvalidInput(errors.New("bad")), Next: "correct the cause"},
			ExitInvalid,
		},
		{"anything else", errors.New("odd"), ExitError},
	} {
		text := printedErrorText(test.err)
		if first, _, _ := strings.Cut(test.err.Error(), "\n"); !strings.Contains(text, first) {
			t.Errorf("%s: the error %q is lost:\n%s", test.name, first, text)
		}
		if got := exitCode(test.err); got != test.code {
			t.Errorf("%s: exit code %d, want %d", test.name, got, test.code)
		}
		fmt.Fprintf(&hints, "%s: %s\n", test.name, lastLine(text))
	}
	golden.Assert(t, hints.String(), "next-by-kind.golden")
}

// These command lines fail before any cluster is contacted.
func TestInvalidCommandLinesEndWithHint(t *testing.T) {
	var next strings.Builder
	for _, line := range []string{
		"validate --nonsense",
		"plam",
		"dns record",
		"dns zzzzzz",
		"status extra",
		"version --output yaml",
		"version --log-level loud",
		"version --config nowhere.yaml",
		"version --config odd.yaml",
		"plan -f nowhere.yaml",
		"plan -f .",
		"plan -f broken.yaml",
		"status -f topology.yaml --kubeconfig none",
		"apply -f topology.yaml",
		"render -f topology.yaml -o taken",
		"dns serve --cluster use1",
		"dns serve --manifests -f topology.yaml",
		"completion",
		"completion tcsh",
		"man",
		"scale use1=0 usw1=0 euw1=0 --plan-only", // the topology file itself is valid
	} {
		t.Run(line, func(t *testing.T) {
			chdirToFixture(t)
			text, code := runForStderr(t, line)
			if code != ExitInvalid {
				t.Errorf("exit code %d, want %d", code, ExitInvalid)
			}
			fmt.Fprintf(&next, "%s\n  %s\n", line, lastLine(text))
		})
	}
	golden.Assert(t, next.String(), "next-of-failing-commands.golden")
}

// chdirToFixture changes to a temporary directory with a valid topology and several invalid files.
func chdirToFixture(t *testing.T) {
	t.Helper()
	good, err := os.ReadFile("../../../docs/examples/bank/topology.yaml")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	t.Chdir(dir)
	if err := os.Mkdir("taken", 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"topology.yaml": string(good), "broken.yaml": "kind: Topology\n", "odd.yaml": "colour: never\n", "taken/base": "somebody's",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// Exit code 12 promises that nothing was changed.
func TestExitCodeOfARepeatedSafetyCheck(t *testing.T) {
	t.Parallel()
	unsafe, unknown := []planner.Refusal{{Code: "drill-outage"}}, []planner.UnknownResult{{Check: "quorum"}}
	for _, k := range []struct {
		err  rollout.CheckError
		code int
	}{
		{rollout.CheckError{Refusals: unsafe, Unchanged: true}, ExitUnsafe},
		{rollout.CheckError{Refusals: unsafe}, ExitError},
		{rollout.CheckError{Unknown: unknown, Unchanged: true}, ExitUnreachable},
		{rollout.CheckError{Unknown: unknown}, ExitUnreachable},
	} {
		assert.Equal(t, exitCode(&rollout.StoppedError{Err: fmt.Errorf("step: %w", &k.err)}), k.code, "%+v", k.err)
	}
}
