package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// plannerFlags holds the flags that affect planning. Most of them directly set a field of the planner's input.
type plannerFlags struct {
	planner.Input
	rebuilt       []string // cluster names
	discardVolume []string // replicas; more than one is rejected
}

// plannerInput converts the flags to planner input, except for --discard-volume, which validatePlanOptions sets.
func (w plannerFlags) plannerInput() planner.Input {
	in := w.Input
	in.ForceManagers, in.ExcludedRegions = sortedUnique(in.ForceManagers), sortedUnique(in.ExcludedRegions)
	in.AllowRemoval = sortedUnique(in.AllowRemoval)
	in.CleanUp, in.DropTombstones = sortedUnique(in.CleanUp), sortedUnique(in.DropTombstones)
	in.Rebuilt = map[string]string{}
	for _, name := range w.rebuilt {
		in.Rebuilt[name] = ""
	}
	return in
}

func sortedUnique(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// addPlanFlags adds the override flags shared by plan, apply and rehearse.
func addPlanFlags(cmd *cobra.Command, a *app) {
	flags := cmd.Flags()
	flags.StringArrayVar(&a.planOptions.ForceManagers, "force-manager", nil, "overwrite conflicting fields owned by the field manager "+
		"`NAME` "+
		"(repeatable)")
	addExcludeRegionFlag(cmd, a)
	flags.BoolVar(&a.planOptions.Reapply, "reapply", false, "re-apply a change that was rolled back")
	flags.BoolVar(&a.planOptions.NewCA, "new-ca", false, "create a new CA if the previous CA is lost and only the database's PVCs remain. "+
		"Every client then needs a new certificate")
	flags.StringArrayVar(&a.planOptions.discardVolume, "discard-volume", nil, "discard the data of a `REPLICA` (such as use1/bank-2) "+
		"whose PVC is "+
		"Terminating, and restart it with an empty volume. No other change is applied")
	flags.BoolVar(&a.planOptions.RestartToExpand, "restart-to-expand", false,
		"restart replicas one at a time to expand volumes that do not "+
			"support online expansion")
	flags.BoolVar(&a.planOptions.NewVolumesOnly, "new-volumes-only", false,
		"apply a new storage size or StorageClass only to new PVCs. To "+
			"migrate "+
			"existing PVCs after this run, use \"quorate replace --all\"")
	flags.StringArrayVar(&a.planOptions.CleanUp, "clean-up", nil, "stop the replicas of the tombstoned `CLUSTER`, retain its volumes, "+
		"delete its CA key and objects, and drop its tombstone. No other change is applied (repeatable)")
	flags.StringArrayVar(&a.planOptions.DropTombstones, "drop-tombstone", nil, "forget the tombstoned `CLUSTER` without cleaning it up; "+
		"use this if it was deleted or rebuilt. No other change is applied (repeatable)")
	cmd.MarkFlagsMutuallyExclusive("restart-to-expand", "new-volumes-only")
	addRebuiltFlag(cmd, a)
	addExpectNodesFlag(cmd, a)
	addKeepPVCNamesFlag(cmd, a)
	addAllowRemovalFlag(cmd, a)
	addGitOpsSuspendedFlag(cmd, a)
	addSkipDataVolumeChecksFlag(cmd, a)
	addAllowVotingChangeFlag(cmd, a)
	addRepairOutageFlag(cmd)
}

// addAllowVotingChangeFlag is for commands that apply a topology.
func addAllowVotingChangeFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.planOptions.AllowVotingChange, "allow-voting-change", false,
		"confirm that a change of spec.nonVotingPools matches the database's configuration")
}

// addSkipDataVolumeChecksFlag is for commands whose plan may change a pod template.
func addSkipDataVolumeChecksFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.planOptions.SkipDataVolumeChecks, "skip-data-volume-checks", false,
		"skip the checks that the data directory is unchanged and on a PVC. Replicas may then restart without their data")
}

// addAllowRemovalFlag is for commands whose plan may remove replicas or clusters.
func addAllowRemovalFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().StringArrayVar(&a.planOptions.AllowRemoval, "allow-removal", nil, "override scale-in protection to remove `CLUSTER` or "+
		"some "+
		"of its replicas (repeatable)")
}

// addGitOpsSuspendedFlag is for commands whose plan may delete or recreate a StatefulSet.
func addGitOpsSuspendedFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.planOptions.GitOpsSuspended, "gitops-suspended", false, "confirm that Argo CD or Flux is suspended, so that "+
		"StatefulSets can be deleted or recreated")
}

func addExcludeRegionFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().StringArrayVar(&a.planOptions.ExcludedRegions, "exclude-region", nil,
		"exclude the unreachable `REGION` from the lock quorum; "+
			"use this if too few regions are reachable to acquire the deployment lock (repeatable)")
}

// addRebuiltFlag is for commands whose plan may restore replicas or proceed without them. No environment variable or settings file can set
// the flag, because it confirms that the user has inspected this cluster.
func addRebuiltFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().StringArrayVar(&a.planOptions.rebuilt, "rebuilt", nil, "confirm that `CLUSTER` was rebuilt, so its kubeconfig context now "+
		"points to a new, empty cluster (repeatable)")
}

// addExpectNodesFlag is for commands that may restart replicas.
func addExpectNodesFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.planOptions.ExpectNodes, "expect-nodes", false, "restart replicas even if their pods fit on no existing "+
		"node; use "+
		"this if an autoscaler adds nodes on demand")
}

// validatePlanOptions rejects invalid or conflicting flags, and passes --discard-volume to the session.
func (a *app) validatePlanOptions(offline bool) error {
	if offline && len(a.planOptions.rebuilt) > 0 {
		return failure.InvalidInput(errors.New("--rebuilt and --offline cannot be used together"))
	}
	for _, manager := range a.planOptions.ForceManagers {
		if manager == "" || manager == kube.ManagerQuorate || manager == kube.ManagerRollout {
			return failure.InvalidInput(fmt.Errorf("invalid --force-manager %q: specify the field manager of another tool or user, as "+
				"shown "+
				"in the plan's field conflict", manager))
		}
	}
	if err := cmp.Or(a.planOptions.validateTombstoneFlags(offline), a.planOptions.validateSyncedManagers()); err != nil {
		return err
	}
	replica, err := a.planOptions.parseDiscardVolume(offline)
	a.session.PlanOptions.DiscardVolume = replica
	return err
}

func (w plannerFlags) validateTombstoneFlags(offline bool) error {
	if w.ChangesTombstones() && (offline || len(w.discardVolume)+len(w.rebuilt) > 0) {
		return failure.InvalidInput(errors.New("--clean-up and --drop-tombstone cannot be combined with --offline, --discard-volume or " +
			"--rebuilt"))
	}
	for _, cluster := range w.CleanUp {
		if slices.Contains(w.DropTombstones, cluster) {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("both --clean-up and --drop-tombstone name cluster %q", cluster)),
				"remove --drop-tombstone: a clean-up also drops the tombstone")
		}
	}
	return nil
}

// parseDiscardVolume returns the replica named by --discard-volume, or the zero value.
func (w plannerFlags) parseDiscardVolume(offline bool) (regions.ReplicaID, error) {
	switch {
	case len(w.discardVolume) == 0:
		return regions.ReplicaID{}, nil
	case len(w.discardVolume) > 1:
		return regions.ReplicaID{}, failure.WithHint(failure.InvalidInput(errors.New("--discard-volume accepts only one replica at a "+
			"time")),
			"run the command once for each replica; each run waits until the data is fully replicated")
	case offline || w.Reapply || w.NewVolumesOnly || w.RestartToExpand || len(w.ForceManagers)+len(w.ExcludedRegions) > 0:
		return regions.ReplicaID{}, failure.InvalidInput(errors.New("--discard-volume cannot be combined with --offline, --reapply, " +
			"--force-manager, --new-volumes-only, --restart-to-expand or --exclude-region"))
	}
	id, err := regions.ParseReplicaID(w.discardVolume[0])
	if err != nil {
		return id, failure.WithHint(failure.InvalidInput(fmt.Errorf("--discard-volume: %w", err)),
			"specify the replica as CLUSTER/POD, such as use1/bank-2")
	}
	return id, nil
}
