package cli

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
)

func backupVerifyCommand(a *app) *cobra.Command {
	var cluster string
	var options snapshotfile.Options
	var source sourceFlags
	cmd := &cobra.Command{
		Use: "verify [FILE]", SuggestFor: []string{"check", "test"},
		Short: "Test a backup by restoring it in a scratch namespace",
		Long: "Test that a snapshot can be restored, and report its revision, its number of keys and how long the restore took. " +
			snapshotFileHelp + "\n\n" +
			"The command creates a namespace with a random name in one cluster, restores FILE onto a new PVC there, starts a server " +
			"on the restored data, and counts the keys. That server listens only on loopback, has its own temporary CA, and has no " +
			"Service or DNS " +
			"name. The running database is not contacted, and need not be installed.\n\n" +
			"Afterwards the command deletes the namespace and its PV, also after a failure or Ctrl-C. It uses spec.helperImage or the " +
			"in-cluster DNS server's image, and needs the permissions printed by `quorate rbac --mode backup-verify`.\n\n" +
			"With spec.archive, pass no FILE: the scratch replica restores from the repository, checks every page, and reports the point " +
			"that it reached. By default, that is the latest state of the deployment's own generation. The command then also fails " +
			"if a gap follows, or if it had to skip a damaged backup.",
		Example: "  # From a repository\n  quorate backup verify --time 2026-03-02T04:00:00Z\n\n" +
			"  # From a snapshot\n  quorate backup verify ledger.db\n  quorate backup verify ledger.db --cluster use1 --output json",
		Args: func(cmd *cobra.Command, args []string) error {
			return cmp.Or(source.rejectSplitTime(cmd, args), atMostOneArg("one snapshot file")(cmd, args))
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return backupCmd{a}.verifyArchive(cmd, cluster, source)
			}
			if err := rejectFlags(cmd, "a snapshot file", sourceFlagNames()...); err != nil {
				return err
			}
			return backupCmd{a}.verifyBackup(cmd.Context(), args[0], cluster, options)
		},
	}
	cmd.Flags().StringVar(&cluster, "cluster", "", "restore the snapshot in this `cluster` (default: the first reachable one)")
	addSnapshotFileFlags(cmd, &options)
	source.addFlags(cmd)
	addReportFlag(cmd)
	cmd.Flags().Lookup("report").Usage = "write a report to `FILE`: .html, .json, or .xml for JUnit (repeatable)"
	return cmd
}

const snapshotFileHelp = "FILE may be a gzip, zip or tar file that contains a single snapshot and unpacks to at most 16 GiB."

func addSnapshotFileFlags(cmd *cobra.Command, o *snapshotfile.Options) {
	cmd.Flags().BoolVar(&o.AllowRawCopy, snapshotfile.RawCopyFlag, false, "accept a copy of a member's database file, such as "+
		"member/snap/db; it has no checksum and may lack the latest writes")
}

func (a backupCmd) verifyBackup(ctx context.Context, file, cluster string, options snapshotfile.Options) error {
	result, err := a.session.VerifyBackup(ctx, file, cluster, options)
	if !a.recordVerification(result) {
		return withFallbackHint(err, "if the database rejected the snapshot, use another backup. Otherwise fix the cause shown above, or "+
			"choose another cluster with --cluster, and re-run the command")
	}
	s := result.Snapshot
	return errors.Join(err, a.printSnapshotReport(a.out, a.stdoutStyle(), view.VerifyReport{
		Cluster: result.Cluster, Namespace: result.Namespace, SnapshotSummary: view.SnapshotSummary{
			FormatVersion: planner.FormatVersion, Deployment: result.Deployment, File: file, SizeBytes: s.SizeBytes, Digest: s.Digest,
			Revision: s.Revision, Keys: s.Keys, DurationSeconds: result.RecoveryTime.Seconds(), Warnings: result.Warnings,
		},
	}))
}

// recordVerification adds a result, which may be nil, to the report. It reports whether the restore has finished without an error.
func (a backupCmd) recordVerification(result *session.Verified) bool {
	if result == nil {
		return false
	}
	a.reports.RecordRestore(result.Result, result.Observed)
	return result.Completed
}
