package cli

import (
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/session"
)

// runBackupCommand allows the topology's backup command to run during planning. QUORATE_RUN_BACKUP_COMMAND also sets it. Settings files
// and drill files cannot, because they may come from the same source as the topology.
const runBackupCommand = "run-backup-command"

// backupCommandFlag is for commands that can show a plan that depends on backups without running it.
func backupCommandFlag(cmd *cobra.Command) {
	cmd.Flags().Bool(runBackupCommand, false, "run the program in rollout.backupCommand even when only planning")
}

// programs returns an option that allows the programs named in the topology to run, if the command runs its plan or --run-backup-command
// is set.
func (a *app) programs(runs bool) func(*session.Clusters) {
	return func(w *session.Clusters) {
		w.RunsPrograms = runs || a.settings.GetBool(runBackupCommand)
	}
}
