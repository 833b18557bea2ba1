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

func (d *testDeployment) planRefusalCodes() []string {
	d.t.Helper()
	var codes []string
	for _, r := range d.planWithExitCode(12).Refusals {
		codes = append(codes, r.Code)
	}
	return codes
}

// writeScript writes an executable script to the deployment's directory and returns its path.
func (d *testDeployment) writeScript(name, text string) string {
	d.t.Helper()
	path := filepath.Join(d.dir, name)
	subprocess.WriteShellScript(d.t, path, text)
	return path
}

// With onFailure: rollback, a failed upgrade is rolled back, and both events are notified. The same topology is then refused. A fixed one
// is applied, and can be rolled back manually.
func TestAutomaticAndManualRollback(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "back")
	d.writeTopology(func(s *topologySettings) { s.Rollout = "onFailure: rollback" })
	d.mustApply()
	notificationsFile := filepath.Join(d.dir, "heard.jsonl")
	notifyScript := d.writeScript("tell", "cat >> "+notificationsFile)
	d.writeTopology(func(s *topologySettings) { s.Image, s.Timeout = "broken", "20s" })
	d.runAndKillDuringRollback("apply", "--auto-approve", "--notify-command", notifyScript)
	d.expectExit(1, "apply", "--auto-approve", "--notify-command", notifyScript) // resumes the rollback
	assert.DeepEqual(t, readNotifiedEvents(t, notificationsFile), []session.NotificationEvent{session.NotifyFailed, session.NotifyDone})
	assert.DeepEqual(t, d.planRefusalCodes(), []string{"taken-back"})
	d.expectExit(12, "apply", "--auto-approve")
	d.expectExit(0, "release", "--auto-approve", "use1") // does not apply the topology file
	d.expectExit(0, "release", "--auto-approve", "use1", "--undo")
	assert.DeepEqual(t, d.planRefusalCodes(), []string{"taken-back"})
	d.settings.Image = "v25.4.0" // the original image
	d.expectSteadyState()

	d.writeTopology(func(s *topologySettings) { s.Image, s.Timeout = "v25.4.1", longStepTimeout })
	d.mustApply()
	runs := d.expectRunHistory("done", "done", "done", "done", "dead", "failed", "done")
	assert.Assert(t, !strings.Contains(d.expectExit(0, "history", runs[6].ID, "--topology").stdout, "broken"))
	d.expectExit(0, "rollback", "--auto-approve")
	d.settings.Image = "v25.4.0"
	d.expectSteadyState()
	d.expectExit(0, "rollback", "--auto-approve") // repeating the command does not roll back further
	d.expectSteadyState()
	d.expectExit(10, "rollback", "--auto-approve", "--to", "nothing")
	d.expectExit(0, "apply", "--auto-approve", "--reapply")
	d.settings.Image = "v25.4.1"
	d.expectSteadyState()
	d.expectEmptyPlan()
}

// runAndKillDuringRollback kills a command as soon as all clusters have recorded its rollback run.
func (d *testDeployment) runAndKillDuringRollback(args ...string) {
	d.t.Helper()
	run := d.startQuorate(args...)
	for cluster, client := range d.sandbox.clients {
		for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(10 * time.Millisecond) {
			stateConfigMap, err := client.CoreV1().ConfigMaps(d.settings.Name).Get(d.t.Context(),
				regions.StateConfigMapName(d.settings.Name),
				metav1.GetOptions{})
			assert.NilError(d.t, err)
			if strings.Contains(stateConfigMap.Data["runs.json"], `"takes_back"`) {
				break
			}
			assert.Assert(d.t, time.Now().Before(deadline), "%s has no record of the rollback:\n%s", cluster, run.Output())
		}
	}
	assert.NilError(d.t, run.Signal(syscall.SIGKILL))
	run.Wait()
}

func readNotifiedEvents(t *testing.T, file string) []session.NotificationEvent {
	t.Helper()
	data, err := os.ReadFile(file)
	assert.NilError(t, err)
	var out []session.NotificationEvent
	for line := range strings.Lines(string(data)) {
		var m session.Notification
		assert.NilError(t, json.Unmarshal([]byte(line), &m), line)
		out = append(out, m.Event)
	}
	return out
}

func (d *testDeployment) takeBackup() {
	d.t.Helper()
	d.sandbox.kubectl(d.t, "", "--context", "use1", "-n", d.settings.Name, "exec", d.settings.Name+"-0", "--",
		"cockroach", "sql", "--insecure", "--host=localhost", "--execute=BACKUP INTO 'nodelocal://1/daily'")
}
