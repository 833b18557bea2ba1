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
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/sampling"
)

// hurried disables the race detector's one-second sleep at exit, because the tests run hundreds of commands.
const hurried = "atexit_sleep_ms=0"

func TestMain(m *testing.M) {
	if err := os.Setenv("GORACE", hurried); err != nil {
		panic(err)
	}
	testscript.Main(m, map[string]func(){"quorate": func() { os.Exit(Main()) }})
}

// TestScripts runs each script in testdata/script with the real commands, in a fresh directory. `exits CODE quorate …` checks the exit
// code. Each script's standard error is compared with a golden file in testdata/said. Use -update to regenerate the golden files, and
// review the diff.
func TestScripts(t *testing.T) {
	var mu sync.Mutex
	said := map[string]*strings.Builder{}
	t.Cleanup(func() { // runs after all scripts have finished
		for _, script := range slices.Sorted(maps.Keys(said)) {
			assert.Check(t, golden.String(said[script].String(), filepath.Join("said", script+".golden")))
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
		Cmds:                map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(env *testscript.Env) error {
			mu.Lock()
			defer mu.Unlock()
			heard := &strings.Builder{}
			said[strings.TrimPrefix(filepath.Base(env.WorkDir), "script-")], env.Values[transcript{}] = heard, heard
			env.Setenv("EXAMPLE", example)
			env.Setenv("GORACE", hurried)
			env.Setenv("GOGC", os.Getenv("GOGC")) // the Makefile raises it to save CPU time
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("KUBECONFIG", filepath.Join(env.WorkDir, "kubeconfig"))
			return nil
		},
	})
}

// transcript is the key for a script's recorded standard error.
type transcript struct{}

// exits wraps [subprocess.Exits] and also records standard error.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	subprocess.Exits(ts, neg, args)
	heard := ts.Value(transcript{}).(*strings.Builder)
	places := strings.NewReplacer(ts.Getenv("WORK"), "$WORK", ts.Getenv("EXAMPLE"), "$EXAMPLE")
	fmt.Fprintf(heard, "$ %s\n", places.Replace(strings.Join(args[1:], " ")))
	for line := range strings.Lines(ts.ReadFile("stderr")) {
		// Log lines contain timestamps, and "waiting for" messages appear only on a slow machine.
		if !strings.HasPrefix(line, "time=") && !strings.HasPrefix(line, "waiting for ") {
			heard.WriteString(places.Replace(firstFailure.ReplaceAllString(line, "$1…")))
		}
	}
}

// firstFailure matches the first failed request to an unreachable cluster, which varies because requests run in parallel.
var firstFailure = regexp.MustCompile(`(is unreachable: |\()[^(]*?connection refused`)
