package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
)

// runScaleCommand runs `quorate scale` against one empty cluster, and returns the topology file before and after.
func runScaleCommand(t *testing.T, code int, args ...string) (before, after, stderr string) {
	t.Helper()
	kubeconfig := writeKubeconfig(t, map[string]string{"par1": startAPIServer(t, emptyAPIServer{"par1", "paris", "v1.35.0"})})
	before = strings.Replace(shopTopology, "publish:", `authorities: ["127.0.0.1:1"], publish:`, 1)
	topology := writeTempFile(t, "topology.yaml", before)
	var out, problems bytes.Buffer
	p := &process{
		in: strings.NewReader(""), out: &out, err: &problems, env: func(string) string { return "" }, now: time.Now,
		random: strings.NewReader(strings.Repeat("x", 1<<10)), interrupts: &session.InterruptDispatcher{},
	}
	got := p.runCommandLine(t.Context(), append([]string{
		"scale", "par1=4", "-f", topology, "--kubeconfig", kubeconfig, "--state-dir", t.TempDir(),
	}, args...))
	assert.Equal(t, got, code, "%s%s", &out, &problems)
	text, err := os.ReadFile(topology)
	assert.NilError(t, err)
	return before, string(text), problems.String()
}

func TestReportIncludesPlan(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "report.json")
	runScaleCommand(t, ExitOK, "--dry-run", "--report", file)
	text, err := os.ReadFile(file)
	assert.NilError(t, err)
	var report struct {
		Parts []struct{ Plan struct{ Steps []any } }
	}
	assert.NilError(t, json.Unmarshal(text, &report))
	assert.Assert(t, len(report.Parts) == 1 && len(report.Parts[0].Plan.Steps) > 0, "%s", text)
}

// The error is reported before anything changes, including the topology file.
func TestMissingNotifyCommandFailsEarly(t *testing.T) {
	t.Parallel()
	before, after, stderr := runScaleCommand(t, ExitInvalid, "--auto-approve", "--notify-command", filepath.Join(t.TempDir(), "missing"))
	assert.Equal(t, before, after)
	assert.Assert(t, strings.Contains(stderr, "--notify-command"), stderr)
}
