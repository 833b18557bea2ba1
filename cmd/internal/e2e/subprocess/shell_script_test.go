package subprocess

import (
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"gotest.tools/v3/assert"
)

func TestScriptIsExecutableDuringConcurrentForks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var others sync.WaitGroup
	for range 4 {
		others.Go(func() {
			for range 40 {
				_ = exec.CommandContext(t.Context(), "true").Run()
			}
		})
	}
	for range 50 {
		path := filepath.Join(dir, "program")
		WriteShellScript(t, path, "exit 3")
		assert.Equal(t, Run(t, exec.CommandContext(t.Context(), path)).Code, 3)
	}
	others.Wait()
}
