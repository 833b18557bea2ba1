package cli

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/sampling"
)

// raceNoExitSleep disables the race detector's one-second sleep at exit, because the tests run hundreds of commands.
const raceNoExitSleep = "atexit_sleep_ms=0"

// writeTopologyWith writes template.yaml to topology.yaml, with one line for each argument in place of the word FIELDS.
func writeTopologyWith(ts *testscript.TestScript, _ bool, fields []string) {
	text := strings.Replace(ts.ReadFile("template.yaml"), "FIELDS", strings.Join(fields, "\n  "), 1)
	ts.Check(os.WriteFile(ts.MkAbs("topology.yaml"), []byte(text), 0o600))
}

func TestMain(m *testing.M) {
	if err := os.Setenv("GORACE", raceNoExitSleep); err != nil {
		panic(err)
	}
	testscript.Main(m, map[string]func(){"quorate": func() { os.Exit(Main()) }})
}

// TestCommandLineScripts runs each script in testdata/script with the real commands, in a fresh directory. `exits CODE quorate …` checks
// the exit code. Each script's standard error is compared with a golden file in testdata/said. Use -update to regenerate the golden
// files, and review the diff.
func TestCommandLineScripts(t *testing.T) {
	var mu sync.Mutex
	transcripts := map[string]*strings.Builder{}
	t.Cleanup(func() { // runs after all scripts have finished
		for _, script := range slices.Sorted(maps.Keys(transcripts)) {
			assert.Check(t, golden.String(transcripts[script].String(), filepath.Join("said", script+".golden")))
		}
	})
	example, err := filepath.Abs("../../../docs/examples/bank")
	if err != nil {
		t.Fatal(err)
	}
	wide := sampling.Wide(t)
	testscript.Run(t, testscript.Params{
		Condition: func(name string) (bool, error) {
			if name != "wide" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return wide, nil
		},
		Dir:                 "testdata/script",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		UpdateScripts:       golden.FlagUpdate(),
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": assertExitAndRecordStderr, "fields": writeTopologyWith,
		},
		Setup: func(env *testscript.Env) error {
			mu.Lock()
			defer mu.Unlock()
			log := &strings.Builder{}
			transcripts[strings.TrimPrefix(filepath.Base(env.WorkDir), "script-")], env.Values[transcriptKey{}] = log, log
			env.Setenv("EXAMPLE", example)
			env.Setenv("GORACE", raceNoExitSleep)
			env.Setenv("GOGC", os.Getenv("GOGC")) // the Makefile raises it to save CPU time
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("KUBECONFIG", filepath.Join(env.WorkDir, "kubeconfig"))
			return nil
		},
	})
}

// transcriptKey is the key for a script's recorded standard error.
type transcriptKey struct{}

// assertExitAndRecordStderr wraps [subprocess.AssertExitCode] and also records standard error.
func assertExitAndRecordStderr(ts *testscript.TestScript, neg bool, args []string) {
	subprocess.AssertExitCode(ts, neg, args)
	log := ts.Value(transcriptKey{}).(*strings.Builder)
	paths := strings.NewReplacer(ts.Getenv("WORK"), "$WORK", ts.Getenv("EXAMPLE"), "$EXAMPLE",
		syscall.EADDRNOTAVAIL.Error(), "cannot assign requested address") // macOS words it differently
	fmt.Fprintf(log, "$ %s\n", paths.Replace(strings.Join(args[1:], " ")))
	for line := range strings.Lines(ts.ReadFile("stderr")) {
		// Log lines contain timestamps, and "waiting for" messages appear only on a slow machine.
		if !strings.HasPrefix(line, "time=") && !strings.HasPrefix(line, "waiting for ") {
			log.WriteString(paths.Replace(connectionRefusedPattern.ReplaceAllString(line, "$1…")))
		}
	}
}

// connectionRefusedPattern matches the first failed request to an unreachable cluster, which varies because requests run in parallel.
var connectionRefusedPattern = regexp.MustCompile(`(is unreachable: |\()[^(]*?connection refused`)
