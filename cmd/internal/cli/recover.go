package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/regions"
)

type recoverCmd struct {
	recoveryRun
	skipVolumes  []string
	snapshotDir  string
	skipSnapshot bool
}

func recoverCommand(a *app) *cobra.Command {
	c := &recoverCmd{recoveryRun: recoveryRun{app: a}}
	cmd := &cobra.Command{
		Use:   "recover --lost REGIONS | --keep CLUSTERS",
		Short: "Recover from the loss of a majority of regions, or a split brain",
		Long: "Continue with the surviving clusters after a majority of the database's voters is permanently lost. Do not use this " +
			"command if the regions may only be unreachable from here: they may still be serving.\n\n" +
			"recover fences the lost clusters, stops the surviving replicas and retains their volumes. It then rebuilds the database " +
			"from the most recent surviving data, under a new database ID. Writes that had not reached a survivor are lost. Finally, it " +
			"removes the lost clusters from the deployment lock and the state. If the survivors already have a quorum, nothing is " +
			"rebuilt. Afterwards, add regions with `quorate apply`.\n\n" +
			"In a split brain, --keep chooses the side that continues. recover saves a snapshot of the other side, stops its replicas " +
			"and retains its volumes. If that side is running and no snapshot can be taken, recover refuses unless you pass " +
			"--skip-snapshot.\n\n" +
			"No volume is deleted. After an interruption or crash, re-run the command to resume. See " +
			"`quorate explain guides/disaster-recovery`.",
		Example: "  quorate recover --lost us-east,ap-south --dry-run\n  quorate recover --lost us-east,ap-south\n\n" +
			"  # End a split brain: name every cluster of the side that continues\n  quorate recover --keep eu1,us2,ap2\n\n" +
			"  # After a manual restore\n  quorate recover --accept-database-id 14841639068965178418",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.recoverDatabase(cmd.Context()) },
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&c.selection.Keep, "keep", nil, "continue with these `CLUSTERS`, and save and fence all others")
	flags.StringVar(&c.request.DatabaseID, "accept-database-id", "", "record this database `ID`, which the replicas report after a manual "+
		"restore")
	flags.StringArrayVar(&c.skipVolumes, "skip-volume", nil, "do not read the volume of the surviving `REPLICA`, such as eu1/ledger-1; "+
		"it is still retained (repeatable)")
	flags.StringVar(&c.snapshotDir, "snapshot-dir", ".", "with --keep, the `directory` for the snapshot of the clusters "+
		"that are fenced")
	flags.BoolVar(&c.skipSnapshot, "skip-snapshot", false, "with --keep, save no snapshot of the fenced clusters; their "+
		"volumes are still retained")
	flags.BoolVar(&c.request.SkipTrial, "skip-preflight", false, "do not test the helper pods first; use this if the nodes or a "+
		"ResourceQuota have no capacity for them until the replicas stop")
	flags.BoolVar(&c.request.Archive.SkipArchive, "skip-archive", false, "with spec.archive, do not read the repository; the commits "+
		"that only it has are lost")
	flags.StringVar((*string)(&c.request.Archive.Prefer), "prefer", "", "with spec.archive, the `side` to keep if they have diverged: "+
		"survivor or archive")
	flags.BoolVar(&c.request.Archive.AllowSingleCopy, "allow-single-copy", false, "acknowledge commits until a standby has "+
		"been added, for a database that would block them")
	flags.BoolVar(&c.request.Archive.AllowDamaged, allowDamagedFlag, false, "with --prefer archive, use a backup with corrupt pages if "+
		"no sound one reaches the end of the archive")
	c.addFlags(cmd)
	cmd.MarkFlagsMutuallyExclusive("lost", "keep")
	return cmd
}

func (c *recoverCmd) recoverDatabase(ctx context.Context) (err error) {
	if len(c.selection.Lost)+len(c.selection.Keep) == 0 && c.request.DatabaseID == "" {
		return failure.WithHint(failure.InvalidInput(errors.New("`quorate recover` requires --lost, --keep or --accept-database-id")),
			"run `quorate status`, which names the next command, or see `quorate explain guides/disaster-recovery`")
	}
	c.request.Operation, c.request.ChoosesSide = planner.OperationRecover, len(c.selection.Keep) > 0
	c.request.RequireSnapshot = !c.skipSnapshot
	if c.request.SkipVolumes, err = parseReplicaIDs("--skip-volume", c.skipVolumes); err != nil {
		return err
	}
	return c.runRecovery(ctx, changeRequest{afterApproval: func() error { return c.saveOtherSide(ctx) }},
		func(file session.TopologyFile) error { return checkArchiveOptions(file.Topology, c.request.Archive) })
}

func checkArchiveOptions(t *regions.Topology, o archive.RecoveryOptions) error {
	problem := ""
	switch {
	case o.AllowDamaged && o.Prefer != archive.SideArchive:
		problem = "--" + allowDamagedFlag + " needs --prefer archive"
	case o != (archive.RecoveryOptions{}) && t.ProfileFacts().Archive == nil:
		problem = fmt.Sprintf("--skip-archive, --prefer and --allow-single-copy do not apply to profile %q", t.Spec.Profile)
	case o.Prefer != "" && o.Prefer != archive.SideSurvivor && o.Prefer != archive.SideArchive:
		problem = fmt.Sprintf("--prefer must be survivor or archive, not %q", o.Prefer)
	case o.Prefer == archive.SideArchive && (o.SkipArchive || t.Spec.Archive == nil):
		problem = "--prefer archive needs spec.archive, and cannot be combined with --skip-archive"
	default:
		return nil
	}
	return failure.WithHint(failure.InvalidInput(errors.New(problem)), "correct the flags, then re-run the command")
}

// saveOtherSide saves a snapshot of the database that is about to be fenced, so that its writes can be read without its volumes.
func (c *recoverCmd) saveOtherSide(ctx context.Context) error {
	w, from := c.prepared.clusters, c.prepared.plan.Recovery.Serving
	if from == (regions.ReplicaID{}) || c.skipSnapshot {
		return nil
	}
	name := fmt.Sprintf("%s-%s-%s.db", c.prepared.plan.Deployment, from.Cluster, c.now().UTC().Format("20060102T150405Z"))
	path := filepath.Join(c.snapshotDir, name)
	if err := c.session.SaveSnapshot(ctx, w, from, path); err != nil {
		return failure.WithHint(fmt.Errorf("cannot save a snapshot of %s before fencing it (nothing was stopped): %w", from, err),
			"fix the cause and re-run the command. If NetworkPolicies isolate the replicas, check that you have all permissions of "+
				"`quorate rbac --mode restore`. To rely on the retained volumes alone, pass --skip-snapshot")
	}
	fmt.Fprintf(c.err, "saved a snapshot of %s to %s. Writes after this moment are only on its retained volumes\n", from, path)
	return nil
}
