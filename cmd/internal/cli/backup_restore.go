package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
)

type backupRestoreCmd struct {
	recoveryRun
	overwrite           string
	undo, skipPreflight bool
	fileOptions         snapshotfile.Options
	source              sourceFlags
}

func backupRestoreCommand(a *app) *cobra.Command {
	c := &backupRestoreCmd{recoveryRun: recoveryRun{app: a}}
	cmd := &cobra.Command{
		Use:   "restore [FILE | --undo]",
		Short: "Restore a snapshot, or a point in time from the repository",
		Long: "Restore a snapshot from `quorate backup create` or the database's own tool, into empty clusters or over an existing " +
			"deployment. The " +
			"database needs no quorum, but every cluster must be reachable or named in --lost. " + snapshotFileHelp + "\n\n" +
			"restore first restores the snapshot onto new PVCs and verifies them. Only then does it stop all replicas, retain their " +
			"volumes, and start the replicas on the new ones. The restored database has a new ID and a higher revision. Data written " +
			"after the snapshot is missing from it. No volume is deleted, and --undo returns to the previous volumes and database ID.\n\n" +
			"With spec.archive, pass no FILE. The command then installs the deployment, which must have no data, from the repository: " +
			"its latest state, or that at --time. It uses the latest undamaged backup that reaches that point. If it ends at a gap " +
			"in the archive, the database is running, but the exit code is 1.\n\n" +
			"After an interruption or crash, re-run the command to resume. See `quorate explain guides/disaster-recovery`.",
		Example: "  quorate backup restore ledger.db --dry-run\n  quorate backup restore ledger.db\n\n" +
			"  # Without a prompt, over the existing deployment \"ledger\"\n" +
			"  quorate backup restore ledger.db --overwrite ledger --auto-approve\n\n  quorate backup restore --undo\n\n" +
			"  # From a repository, into the new deployment of restored.yaml\n" +
			"  quorate backup restore -f restored.yaml --time 2026-03-02T04:00:00Z",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := c.source.rejectSplitTime(cmd, args); err != nil {
				return err
			}
			if len(args) == 0 || !c.undo && len(args) == 1 {
				return nil
			}
			return failure.InvalidInput(fmt.Errorf("`%s` requires either one snapshot file or --undo", cmd.CommandPath()))
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && !c.undo {
				return c.restoreArchive(cmd)
			}
			if err := rejectFlags(cmd, "a snapshot file or --undo", sourceFlagNames()...); err != nil {
				return err
			}
			c.request.Operation = planner.OperationUndo
			if !c.undo {
				c.request.Operation, c.snapshot.Path = planner.OperationRestore, args[0]
			}
			return c.restore(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&c.overwrite, "overwrite", "", "confirm that the data of the existing deployment `NAME` is replaced; "+
		"required with --auto-approve")
	cmd.Flags().BoolVar(&c.undo, "undo", false, "return to the volumes and the database ID from before the last restore or "+
		"recovery; removed clusters stay removed")
	cmd.Flags().BoolVar(&c.skipPreflight, "skip-preflight", false, "skip the preflight checks for clusters without the deployment")
	addSnapshotFileFlags(cmd, &c.fileOptions)
	c.addFlags(cmd)
	c.source.addFlags(cmd)
	return cmd
}

func (c *backupRestoreCmd) restore(ctx context.Context) error {
	return c.runRecovery(ctx, changeRequest{extraCheck: c.checkBeforeApproval}, func(file session.TopologyFile) error {
		if name := file.Topology.Metadata.Name; c.overwrite != "" && c.overwrite != name {
			err := fmt.Errorf("--overwrite %q does not match deployment %s in %s; nothing was changed", c.overwrite, name, file.File)
			return failure.WithHint(failure.InvalidInput(err), "check that this is the right topology file, and pass its deployment's name")
		}
		if c.undo {
			return nil
		}
		profile, err := kustomize.ProfileOf(file.Topology)
		if err != nil {
			return failure.InvalidInput(err)
		}
		if profile.Archive != nil {
			return session.ErrNoFiles
		}
		c.snapshot, err = snapshotfile.Check(ctx, c.snapshot.Path, profile, c.fileOptions)
		c.request.Snapshot = c.snapshot.Digest
		for _, warning := range c.snapshot.Warnings() {
			fmt.Fprintln(c.err, "warning: "+warning)
		}
		return err
	})
}

// checkBeforeApproval requires the deployment's name before existing data is replaced. Without --overwrite, the prompt asks for it.
func (c *backupRestoreCmd) checkBeforeApproval(ctx context.Context, p preparedPlan) error {
	if p.plan.ReplacesExistingData() && c.overwrite == "" && c.approval.autoApprove && !c.approval.dryRun {
		return failure.WithHint(failure.UnsafePlan(errors.New("refused: this plan replaces the data of an existing deployment (nothing "+
			"was changed)")), "to confirm, re-run the command with --overwrite "+p.plan.Deployment)
	}
	return c.session.RunInstallPreflight(ctx, p.clusters, p.observed, p.plan, c.skipPreflight)
}
