//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestNoWayBackFromAFinalVersion(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "final")
	b.apply()
	b.write(func(s *settings) { s.Image = "v26.2.0" })
	b.apply()
	b.expect(12, "rollback", "--auto-approve")
	b.write(func(s *settings) { s.Image = "v25.4.0" })
	assert.DeepEqual(t, b.refusals(), []string{"finalized"})
}

// The backup is reported either by the database or by rollout.backupCommand.
func TestRequireBackup(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "backed")
	b.apply()
	b.write(func(s *settings) { s.Image, s.Rollout = "v25.4.1", "requireBackup: 24h" })
	assert.DeepEqual(t, b.refusals(), []string{"no-backup"})
	drill := []string{"drill", "run", "replica-loss", "--lose", "use1/backed-0", "--dry-run"}
	b.expect(12, drill...)
	b.backsUp()
	b.expect(0, drill...)
	b.apply()

	when := filepath.Join(b.dir, "when")
	tells := func(at time.Time) { assert.NilError(t, os.WriteFile(when, []byte(at.Format(time.RFC3339)), 0o600)) }
	b.script("last-backup", "cat "+when)
	b.write(func(s *settings) {
		s.Image, s.Rollout = "v25.4.2", "requireBackup: 24h\n    backupCommand: [./last-backup]"
	})
	assert.DeepEqual(t, b.plan().Unasked, []string{"rollout.backupCommand"})
	b.expect(12, "apply", "--auto-approve") // the timestamp file does not exist yet
	tells(time.Now().Add(-25 * time.Hour))
	b.expect(12, "plan", "--run-backup-command")
	tells(time.Now().Add(-23 * time.Hour))
	b.apply()
	b.expectSettled()
}
