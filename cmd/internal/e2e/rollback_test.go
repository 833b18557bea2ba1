package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/regions"
)

func (b *bank) refusals() []string {
	b.t.Helper()
	var codes []string
	for _, r := range b.planned(12).Refusals {
		codes = append(codes, r.Code)
	}
	return codes
}

// script writes an executable script to the deployment's directory and returns its path.
func (b *bank) script(name, text string) string {
	b.t.Helper()
	path := filepath.Join(b.dir, name)
	subprocess.Program(b.t, path, text)
	return path
}

// With onFailure: rollback, a failed upgrade is rolled back, and both events are notified. The same topology is then refused. A fixed one
// is applied, and can be rolled back manually.
func TestRollback(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "back")
	b.write(func(s *settings) { s.Rollout = "onFailure: rollback" })
	b.apply()
	heard := filepath.Join(b.dir, "heard.jsonl")
	tell := b.script("tell", "cat >> "+heard)
	b.write(func(s *settings) { s.Image, s.Timeout = "broken", "20s" })
	b.killedOnItsWayBack("apply", "--auto-approve", "--notify-command", tell)
	b.expect(1, "apply", "--auto-approve", "--notify-command", tell) // resumes the rollback
	assert.DeepEqual(t, heardOf(t, heard), []session.Happening{session.HappeningFailed, session.HappeningDone})
	assert.DeepEqual(t, b.refusals(), []string{"taken-back"})
	b.expect(12, "apply", "--auto-approve")
	b.expect(0, "release", "--auto-approve", "use1")                // does not apply the topology file
	b.expect(0, "release", "--auto-approve", "use1", "--take-back") // the alias of --undo
	assert.DeepEqual(t, b.refusals(), []string{"taken-back"})
	b.settings.Image = "v25.4.0" // the original image
	b.expectSettled()

	b.write(func(s *settings) { s.Image, s.Timeout = "v25.4.1", patient })
	b.apply()
	runs := b.history("done", "done", "done", "done", "dead", "failed", "done")
	assert.Assert(t, !strings.Contains(b.expect(0, "history", runs[6].ID, "--topology").stdout, "broken"))
	b.expect(0, "rollback", "--auto-approve")
	b.settings.Image = "v25.4.0"
	b.expectSettled()
	b.expect(0, "rollback", "--auto-approve") // repeating the command does not roll back further
	b.expectSettled()
	b.expect(10, "rollback", "--auto-approve", "--to", "nothing")
	b.expect(0, "apply", "--auto-approve", "--reapply")
	b.settings.Image = "v25.4.1"
	b.expectSettled()
	b.expectEmpty()
}

// killedOnItsWayBack kills a command as soon as all clusters have recorded its rollback run.
func (b *bank) killedOnItsWayBack(args ...string) {
	b.t.Helper()
	run := b.start(args...)
	for cluster, client := range b.sandbox.clients {
		for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(10 * time.Millisecond) {
			record, err := client.CoreV1().ConfigMaps(b.settings.Name).Get(b.t.Context(), regions.RecordName(b.settings.Name),
				metav1.GetOptions{})
			assert.NilError(b.t, err)
			if strings.Contains(record.Data["runs.json"], `"takes_back"`) {
				break
			}
			assert.Assert(b.t, time.Now().Before(deadline), "%s has no record of the rollback:\n%s", cluster, run.Output())
		}
	}
	assert.NilError(b.t, run.Signal(syscall.SIGKILL))
	run.Wait()
}

func heardOf(t *testing.T, file string) []session.Happening {
	t.Helper()
	data, err := os.ReadFile(file)
	assert.NilError(t, err)
	var out []session.Happening
	for line := range strings.Lines(string(data)) {
		var m session.Message
		assert.NilError(t, json.Unmarshal([]byte(line), &m), line)
		out = append(out, m.Event)
	}
	return out
}

func (b *bank) backsUp() {
	b.t.Helper()
	b.sandbox.kubectl(b.t, "", "--context", "use1", "-n", b.settings.Name, "exec", b.settings.Name+"-0", "--",
		"cockroach", "sql", "--insecure", "--host=localhost", "--execute=BACKUP INTO 'nodelocal://1/daily'")
}
