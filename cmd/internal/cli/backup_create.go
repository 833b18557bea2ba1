package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
)

func backupCreateCommand(a *app) *cobra.Command {
	var from string
	var request session.BackupRequest
	cmd := &cobra.Command{
		Use: "create [FILE|-]", SuggestFor: []string{"save", "take"},
		Short: "Save a snapshot to a file, or a backup to the repository",
		Long: "With spec.archive, pass no FILE: the primary backs up to the repository. The backup " +
			"continues if the connection breaks, and a second command waits for the same backup.\n\n" +
			"Otherwise, save a snapshot in the database's standard format to FILE, or to standard output with -.\n\n" +
			"The command needs no lock and no quorum, and works while clusters are unreachable. It uses a voting member with a quorum. " +
			"If there is none, it prints a warning and uses the member with the highest revision. During a split brain, you must " +
			"choose the member with --from.\n\n" +
			"A temporary pod next to the member takes the snapshot, using spec.helperImage or the in-cluster DNS server's " +
			"image. FILE has mode 0600, and " +
			"is only replaced once the snapshot is complete and its checksum is verified. If the member has no quorum, is in a split " +
			"brain or belongs to another database, FILE must be new or empty. With -, check the exit code, because a failed command may " +
			"already have written part of the snapshot.\n\n" +
			"`quorate status` shows the age of the last backup. A backup to a file, from a member with a quorum, satisfies " +
			"rollout.requireBackup. The command needs the permissions printed by `quorate rbac --mode backup`.",
		Example: "  # To the repository\n  quorate backup create\n\n" +
			"  # To a snapshot file\n  quorate backup create ledger.db\n  quorate backup create ledger.db --from use1/ledger-0\n" +
			"  quorate backup create - | gzip > ledger.db.gz",
		Args: atMostOneArg("one file name, or - for standard output"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return backupCmd{a}.createArchiveBackup(cmd)
			}
			if cmd.Flags().Changed("receipt") && request.Receipt == "" { // an unset variable must not record a backup before its upload
				return failure.WithHint(failure.InvalidInput(errors.New("--receipt is empty")), "pass a file name")
			}
			if cmd.Flags().Changed("from") {
				ids, err := parseReplicaIDs("--from", []string{from})
				if err != nil {
					return err
				}
				request.From = ids[0]
			}
			return backupCmd{a}.createBackup(cmd.Context(), args[0], request)
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "take the snapshot from the member `cluster/pod`")
	cmd.Flags().StringVar(&request.PreferCluster, "prefer-cluster", "", "use a member in this `cluster` if one there has a quorum")
	cmd.Flags().StringVar(&request.Receipt, "receipt", "", "do not record the backup yet, but write a `file` for \"quorate backup record\"")
	cmd.MarkFlagsMutuallyExclusive("from", "prefer-cluster")
	return cmd
}

func (a backupCmd) createBackup(ctx context.Context, file string, request session.BackupRequest) error {
	out, style := a.out, a.stdoutStyle()
	switch {
	case file == "-" && a.outTerminal:
		return failure.WithHint(failure.InvalidInput(errors.New("refusing to write a binary snapshot to a terminal")),
			"pass a file name instead of -, or redirect standard output")
	case file == "-":
		request.Stream, out, style = a.strictOut, a.err, a.stderrStyle()
	case isTopologyFile(file):
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s is a topology file, and will not be overwritten", file)),
			"pass the topology file with -f, and the path of the new snapshot as the argument")
	default:
		request.Path = file
	}
	started := a.now()
	result, err := a.session.CreateBackup(ctx, request)
	if errors.Is(err, syscall.EPIPE) && request.Stream != nil && hasErrorType[*fs.PathError](err) {
		return failure.WithHint(fmt.Errorf("the snapshot is incomplete, because the reader of standard output has exited: %w", err),
			"fix the next command in the pipeline, then re-run the pipeline")
	}
	if err != nil {
		return withFallbackHint(err, "fix the cause shown above, then re-run the command. To use another member, pass --from CLUSTER/POD")
	}
	return a.printSnapshotReport(out, style, view.BackupReport{
		SnapshotSummary: newSnapshotSummary(result.Deployment, file, result.Snapshot, a.now().Sub(started), result.Warnings),
		Time:            result.Record.At, From: result.From, DatabaseID: result.Record.DatabaseID, Quorum: result.Record.Quorum,
		RecordedIn: append([]string{}, result.RecordedIn...), Qualifies: result.Qualifies,
	})
}
