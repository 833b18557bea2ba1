package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
)

// Scale-in protection is the default, so adopt omits it. A re-run accepts only unchanged files.
func TestAdoptOmitsScaleInProtection(t *testing.T) {
	t.Parallel()
	server := startAPIServer(t, readOnlyAPIServer{emptyAPIServer{"par1", "paris", "v1.35.0"}, &atomic.Int32{}})
	kubeconfig, dir := writeKubeconfig(t, map[string]string{"par1": server}), t.TempDir()
	adopt := func(want int) {
		t.Helper()
		var output bytes.Buffer
		p := &process{
			in: strings.NewReader(""), out: &output, err: &output, env: func(string) string { return "" }, now: time.Now,
			random: strings.NewReader(strings.Repeat("x", 1<<10)), interrupts: &session.InterruptDispatcher{},
		}
		code := p.runCommandLine(t.Context(), []string{
			"adopt", "--cluster", "par1=par1@paris", "--dns-zone", "shop.db.example.com", "--dns-authority", "127.0.0.1:1", "-o", dir,
			"--dry-run",
			"--kubeconfig", kubeconfig, "--state-dir", t.TempDir(),
		})
		assert.Equal(t, code, want, "%s", &output)
	}
	adopt(0)
	path := filepath.Join(dir, "topology.yaml")
	text, err := os.ReadFile(path)
	assert.NilError(t, err)
	assert.Assert(t, !bytes.Contains(text, []byte("scaleInProtection")))

	adopt(0)
	assert.NilError(t, os.WriteFile(path, append(text, "# edited\n"...), 0o600))
	adopt(10)
}
