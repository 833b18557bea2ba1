package cli

import (
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/session"
)

// runBackupCommand is a flag, which can also be set by the variable QUORATE_RUN_BACKUP_COMMAND. No settings file and no drill
// file can set it: such a file may be from the same source as the topology, whose program the flag allows.
const runBackupCommand = "run-backup-command"

// backupCommandFlag adds the flag to a command that may only look at a plan although the plan depends on backups.
func backupCommandFlag(cmd *cobra.Command) {
	cmd.Flags().Bool(runBackupCommand, false, "run the program in rollout.backupCommand even when only planning")
}

// programs lets a command run the programs that the topology names, if it runs the plan or if the operator allows it.
func (a *app) programs(runs bool) func(*session.Clusters) {
	return func(w *session.Clusters) {
		w.RunsPrograms = runs || a.settings.GetBool(runBackupCommand)
	}
}
