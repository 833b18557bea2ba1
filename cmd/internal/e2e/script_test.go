package e2e

import (
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// TestCommandLineScripts tests the commands that need clusters. Each script has its own directory and namespace. `exits CODE quorate …`
// asserts the documented exit code.
func TestCommandLineScripts(t *testing.T) {
	t.Parallel()
	h := sharedSandbox(t, "gate-on")
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds:                map[string]func(*testscript.TestScript, bool, []string){"exits": subprocess.AssertExitCode},
		Setup: func(env *testscript.Env) error {
			env.Setenv("KUBECONFIG", h.kubeconfig)
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("PATH", filepath.Dir(testEnv.quorate)+string(filepath.ListSeparator)+env.Getenv("PATH"))
			return nil
		},
	})
}
