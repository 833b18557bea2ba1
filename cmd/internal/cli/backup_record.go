package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/planner"
)

func backupRecordCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "record RECEIPT-FILE",
		Short: "Record a backup after its upload has succeeded",
		Long: "Record the backup for which `quorate backup create --receipt` wrote RECEIPT-FILE. Run this command once the snapshot is " +
			"stored.\n\nThe backup then counts for `quorate status` and rollout.requireBackup, with the time of the snapshot. Repeating " +
			"the command is safe, and it never replaces the record of a newer backup. It needs the permissions printed by " +
			"`quorate rbac --mode backup`.",
		Example: "  quorate backup record receipt.json",
		Args:    exactlyOneArg("one receipt file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			result, err := a.session.RecordBackup(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if a.wantsJSON() {
				return json.NewEncoder(a.out).Encode(map[string]any{
					"format_version": planner.FormatVersion, "deployment": result.Deployment, "time": result.Record.At,
					"recorded_in": append([]string{}, result.RecordedIn...), "qualifies": result.Qualifies,
					"warnings": append([]string{}, result.Warnings...),
				})
			}
			outcome := "recorded in " + strings.Join(result.RecordedIn, ", ")
			if a.dryRun {
				outcome = "would be recorded"
			}
			_, err = fmt.Fprintf(a.out, "Backup of %s from %s %s.\n", result.Deployment, result.Record.At.Format(time.RFC3339), outcome)
			return err
		},
	}
	cmd.Flags().BoolVar(&a.dryRun, "dry-run", false, "check the receipt against the clusters without recording it")
	return cmd
}
