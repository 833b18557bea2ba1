package e2e

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// kubectlPath returns the path of the kubectl that the sandbox built.
func kubectlPath(t *testing.T) string {
	t.Helper()
	path := os.Getenv("QUORATE_KUBECTL")
	if path == "" {
		t.Fatal("QUORATE_KUBECTL is not set: run `make test-integration`")
	}
	return path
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
