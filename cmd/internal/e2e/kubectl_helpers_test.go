package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// kubectlPath returns the path of the kubectl that the sandbox built.
func kubectlPath(t *testing.T) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	found, err := filepath.Glob(filepath.Join(cache, "quorate", "bin", "v*", "kubectl"))
	if err != nil || len(found) == 0 {
		t.Fatalf("find the sandbox's kubectl: %v", err)
	}
	return found[0]
}

func (h *sandboxHandle) kubectl(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), kubectlPath(t), append([]string{"--kubeconfig", h.kubeconfig}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := subprocess.Output(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return out
}
