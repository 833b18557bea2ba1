package cli

import (
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/session"
)

// flagRunBackupCommand allows the topology's backup command to run during planning. QUORATE_RUN_BACKUP_COMMAND also sets it. Settings files
// and drill files cannot, because they may come from the same source as the topology.
const flagRunBackupCommand = "run-backup-command"

// addBackupCommandFlag is for commands that can show a plan that depends on backups without running it.
func addBackupCommandFlag(cmd *cobra.Command) {
	cmd.Flags().Bool(flagRunBackupCommand, false, "run the program in rollout.backupCommand even when only planning")
}

// allowExternalPrograms returns an option that allows the programs named in the topology to run, if the command runs its plan or
// --run-backup-command is set.
func (a *app) allowExternalPrograms(runsPlan bool) func(*session.Clusters) {
	return func(w *session.Clusters) {
		w.AllowPrograms = runsPlan || a.settings.GetBool(flagRunBackupCommand)
	}
}
