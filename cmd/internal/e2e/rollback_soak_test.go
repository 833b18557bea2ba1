//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestRollbackRefusedAfterFinalization(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "final")
	d.mustApply()
	d.writeTopology(func(s *topologySettings) { s.Image = "v26.2.0" })
	d.mustApply()
	d.expectExit(12, "rollback", "--auto-approve")
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.0" })
	assert.DeepEqual(t, d.planRefusalCodes(), []string{"finalized"})
}

// The backup is reported either by the database or by rollout.backupCommand.
func TestUpgradeRequiresRecentBackup(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "backed")
	d.mustApply()
	d.writeTopology(func(s *topologySettings) { s.Image, s.Rollout = "v25.4.1", "requireBackup: 24h" })
	assert.DeepEqual(t, d.planRefusalCodes(), []string{"no-backup"})
	drill := []string{"drill", "run", "replica-loss", "--lose", "use1/backed-0", "--dry-run"}
	d.expectExit(12, drill...)
	d.takeBackup()
	d.expectExit(0, drill...)
	d.mustApply()

	timestampFile := filepath.Join(d.dir, "when")
	setBackupTime := func(at time.Time) {
		assert.NilError(t, os.WriteFile(timestampFile, []byte(at.Format(time.RFC3339)), 0o600))
	}
	d.writeScript("last-backup", "cat "+timestampFile)
	d.writeTopology(func(s *topologySettings) {
		s.Image, s.Rollout = "v25.4.2", "requireBackup: 24h\n    backupCommand: [./last-backup]"
	})
	assert.DeepEqual(t, d.mustPlan().SkippedFields, []string{"rollout.backupCommand"})
	d.expectExit(12, "apply", "--auto-approve") // the timestamp file does not exist yet
	setBackupTime(time.Now().Add(-25 * time.Hour))
	d.expectExit(12, "plan", "--run-backup-command")
	setBackupTime(time.Now().Add(-23 * time.Hour))
	d.mustApply()
	d.expectSteadyState()
}
