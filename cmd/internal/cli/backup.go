package cli

import (
	"io"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
)

type backupCmd struct{ *app }

func backupCommand(a *app) *cobra.Command {
	cmd := newGroupCommand("backup", "Create, verify and restore backups",
		backupCreateCommand(a), backupVerifyCommand(a), backupRestoreCommand(a), backupRecordCommand(a))
	cmd.SuggestFor = []string{"snapshot"}
	return cmd
}

func newSnapshotSummary(deployment, file string, s session.Snapshot, took time.Duration, warnings []string) view.SnapshotSummary {
	return view.SnapshotSummary{
		FormatVersion: planner.FormatVersion, Deployment: deployment, File: file, SizeBytes: s.Size, Digest: s.Digest,
		Revision: s.Revision, Keys: s.Keys, DurationSeconds: float64(took.Milliseconds()) / 1000, Warnings: warnings,
	}
}

// snapshotReport is the result of a backup command.
type snapshotReport interface {
	WriteJSON(w io.Writer) error
	WriteText(w io.Writer, style view.Style)
}

func (a backupCmd) printSnapshotReport(w io.Writer, style view.Style, report snapshotReport) error {
	if a.wantsJSON() {
		return report.WriteJSON(w)
	}
	report.WriteText(w, style)
	return nil
}
