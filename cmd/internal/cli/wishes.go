package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// wishes holds the flags that affect planning. Most of them directly set a field of the planner's input.
type wishes struct {
	planner.Input
	rebuilt  []string // cluster names
	loseDisk []string // replicas; more than one is rejected
}

// given converts the flags to planner input, except for --discard-volume, which validatePlanOptions sets.
func (w wishes) given() planner.Input {
	in := w.Input
	in.ForceManagers, in.Without = sorted(in.ForceManagers), sorted(in.Without)
	in.AllowRemoval = sorted(in.AllowRemoval)
	in.Rebuilt = map[string]string{}
	for _, name := range w.rebuilt {
		in.Rebuilt[name] = ""
	}
	return in
}

func sorted(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// planFlags adds the flags shared by plan and apply.
func planFlags(cmd *cobra.Command, a *app) {
	flags := cmd.Flags()
	flags.StringArrayVar(&a.wishes.ForceManagers, "force-manager", nil, "overwrite conflicting fields owned by the field manager `NAME` "+
		"(repeatable)")
	flags.StringArrayVar(&a.wishes.Without, "exclude-region", nil, "exclude the unreachable `REGION` from the lock quorum; use this if "+
		"too few regions are reachable to acquire the deployment lock (repeatable)")
	flags.BoolVar(&a.wishes.Again, "reapply", false, "re-apply a change that was rolled back")
	flags.BoolVar(&a.wishes.NewCA, "new-ca", false, "create a new CA if the previous CA is lost and only the database's PVCs remain. "+
		"Every client then needs a new certificate")
	flags.StringArrayVar(&a.wishes.loseDisk, "discard-volume", nil, "discard the data of a `REPLICA` (such as use1/bank-2) whose PVC is "+
		"Terminating, and restart it with an empty volume. No other change is applied")
	flags.BoolVar(&a.wishes.RestartToGrow, "restart-to-expand", false, "restart replicas one at a time to expand volumes that do not "+
		"support online expansion")
	flags.BoolVar(&a.wishes.NewDisks, "new-volumes-only", false, "apply a new storage size or StorageClass only to new PVCs. To migrate "+
		"existing PVCs after this run, use \"quorate replace --all\"")
	cmd.MarkFlagsMutuallyExclusive("restart-to-expand", "new-volumes-only")
	rebuiltFlag(cmd, a)
	expectNodesFlag(cmd, a)
	leaveClaimsFlag(cmd, a)
	allowRemovalFlag(cmd, a)
	gitOpsSuspendedFlag(cmd, a)
	skipDataVolumeChecksFlag(cmd, a)
}

// skipDataVolumeChecksFlag is for commands whose plan may change a pod template.
func skipDataVolumeChecksFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.wishes.SkipDataVolumeChecks, "skip-data-volume-checks", false,
		"skip the checks that the data directory is unchanged and on a PVC. Replicas may then restart without their data")
}

// allowRemovalFlag is for commands whose plan may remove replicas or clusters.
func allowRemovalFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().StringArrayVar(&a.wishes.AllowRemoval, "allow-removal", nil, "override scale-in protection to remove `CLUSTER` or some "+
		"of its replicas (repeatable)")
}

// gitOpsSuspendedFlag is for commands whose plan may recreate a StatefulSet.
func gitOpsSuspendedFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.wishes.GitOpsSuspended, "gitops-suspended", false, "confirm that Argo CD or Flux is suspended, so that "+
		"StatefulSets can be recreated")
}

// rebuiltFlag is for commands whose plan may restore replicas or proceed without them. No environment variable or settings file can set
// the flag, because it confirms that the user has inspected this cluster.
func rebuiltFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().StringArrayVar(&a.wishes.rebuilt, "rebuilt", nil, "confirm that `CLUSTER` was rebuilt, so its kubeconfig context now "+
		"points to a new, empty cluster (repeatable)")
}

// expectNodesFlag is for commands that may restart replicas.
func expectNodesFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.wishes.ExpectNodes, "expect-nodes", false, "restart replicas even if their pods fit on no existing node; use "+
		"this if an autoscaler adds nodes on demand")
}

// checkWishes rejects invalid or conflicting flags, and passes --discard-volume to the session.
func (a *app) checkWishes(offline bool) error {
	if offline && len(a.wishes.rebuilt) > 0 {
		return failure.Invalid(errors.New("--rebuilt and --offline cannot be used together"))
	}
	for _, manager := range a.wishes.ForceManagers {
		if manager == "" || manager == kube.ManagerQuorate || manager == kube.ManagerRollout {
			return failure.Invalid(fmt.Errorf("invalid --force-manager %q: specify the field manager of another tool or user, as shown "+
				"in the plan's field conflict", manager))
		}
	}
	disk, err := a.wishes.disk(offline)
	a.session.Given.LoseDisk = disk
	return err
}

// disk returns the replica named by --discard-volume, or the zero value.
func (w wishes) disk(offline bool) (regions.ReplicaID, error) {
	switch {
	case len(w.loseDisk) == 0:
		return regions.ReplicaID{}, nil
	case len(w.loseDisk) > 1:
		return regions.ReplicaID{}, failure.Advise(failure.Invalid(errors.New("--discard-volume accepts only one replica at a time")),
			"run the command once for each replica; each run waits until the data is fully replicated")
	case offline || w.Again || w.NewDisks || w.RestartToGrow || len(w.ForceManagers)+len(w.Without) > 0:
		return regions.ReplicaID{}, failure.Invalid(errors.New("--discard-volume cannot be combined with --offline, --reapply, " +
			"--force-manager, --new-volumes-only, --restart-to-expand or --exclude-region"))
	}
	id, err := regions.ParseReplicaID(w.loseDisk[0])
	if err != nil {
		return id, failure.Advise(failure.Invalid(fmt.Errorf("--discard-volume: %w", err)),
			"specify the replica as CLUSTER/POD, such as use1/bank-2")
	}
	return id, nil
}
