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

// wishes are what the command line says about plans. Most flags directly set a field of the planner's input.
type wishes struct {
	planner.Input
	rebuilt  []string // clusters
	loseDisk []string // replicas; more than one is refused
}

// given returns what a plan gets from them, except for the disk: see checkWishes.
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

// planFlags adds the flags that plan and apply have in common.
func planFlags(cmd *cobra.Command, a *app) {
	flags := cmd.Flags()
	flags.StringArrayVar(&a.wishes.ForceManagers, "force-manager", nil, "overwrite fields that the field manager `NAME` has set to other "+
		"values (repeatable)")
	flags.StringArrayVar(&a.wishes.Without, "exclude-region", nil, "go on without the say of `REGION` in the lock, where it is silent and too "+
		"few others are left (repeatable)")
	flags.BoolVar(&a.wishes.Again, "reapply", false, "run pod templates that a rollback has left")
	flags.BoolVar(&a.wishes.NewCA, "new-ca", false, "where only disks are left of the database, make a new certificate authority: every "+
		"client needs a new certificate")
	flags.StringArrayVar(&a.wishes.loseDisk, "discard-volume", nil, "start this `REPLICA`, such as use1/bank-2, again with an empty disk, and "+
		"do nothing else: its volume claim is being deleted")
	flags.BoolVar(&a.wishes.RestartToGrow, "restart-to-expand", false, "where volumes do not grow while they are mounted, restart one "+
		"replica at a time")
	flags.BoolVar(&a.wishes.NewDisks, "new-volumes-only", false, "enlarge no volume, and give only new ones the size and class of the topology; "+
		"then run quorate replace --all")
	cmd.MarkFlagsMutuallyExclusive("restart-to-expand", "new-volumes-only")
	rebuiltFlag(cmd, a)
	expectNodesFlag(cmd, a)
	leaveClaimsFlag(cmd, a)
	allowRemovalFlag(cmd, a)
	gitOpsSuspendedFlag(cmd, a)
	skipDataVolumeChecksFlag(cmd, a)
}

// skipDataVolumeChecksFlag adds the flag to every command whose plan may change a pod template.
func skipDataVolumeChecksFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.wishes.SkipDataVolumeChecks, "skip-data-volume-checks", false, "allow a data directory to move, or not to be "+
		"on a PVC; replicas may restart without their data")
}

// allowRemovalFlag adds the flag to every command whose plan may remove replicas or clusters.
func allowRemovalFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().StringArrayVar(&a.wishes.AllowRemoval, "allow-removal", nil, "under scale-in protection, allow removing `CLUSTER` or "+
		"replicas from it (repeatable)")
}

// gitOpsSuspendedFlag adds the flag to every command whose plan may recreate a StatefulSet.
func gitOpsSuspendedFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.wishes.GitOpsSuspended, "gitops-suspended", false, "confirm that Argo CD or Flux is suspended, so that "+
		"StatefulSets can be recreated")
}

// rebuiltFlag adds the flag to every command that makes a plan to bring replicas back or to go on without them. No variable and
// no settings file can set it: the person who looked at this cluster has to say so.
func rebuiltFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().StringArrayVar(&a.wishes.rebuilt, "rebuilt", nil, "the Kubernetes cluster of `CLUSTER` was rebuilt: its context is right, "+
		"although another, empty one answers (repeatable)")
}

// expectNodesFlag adds the flag to every command that may restart replicas.
func expectNodesFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.wishes.ExpectNodes, "expect-nodes", false, "restart replicas also while no node could take them back, since "+
		"nodes are added once pods need them")
}

// checkWishes refuses flags that contradict one another or make no sense, and passes the disk on to plans.
func (a *app) checkWishes(offline bool) error {
	if offline && len(a.wishes.rebuilt) > 0 {
		return failure.Invalid(errors.New("--rebuilt is about a cluster that answers, but --offline contacts none: remove one of them"))
	}
	for _, manager := range a.wishes.ForceManagers {
		if manager == "" || manager == kube.ManagerQuorate || manager == kube.ManagerRollout {
			return failure.Invalid(fmt.Errorf("--force-manager %q: name the field manager of another tool or person, as shown in the "+
				"refusal of a plan", manager))
		}
	}
	disk, err := a.wishes.disk(offline)
	a.session.Given.LoseDisk = disk
	return err
}

// disk returns the replica that may lose its disk. It is zero if none was named.
func (w wishes) disk(offline bool) (regions.ReplicaID, error) {
	switch {
	case len(w.loseDisk) == 0:
		return regions.ReplicaID{}, nil
	case len(w.loseDisk) > 1:
		return regions.ReplicaID{}, failure.Advise(failure.Invalid(errors.New("--lose-disk takes one replica at a time")),
			"name the next one once the data of the first is whole again, which the command waits for")
	case offline || w.Again || w.NewDisks || w.RestartToGrow || len(w.ForceManagers)+len(w.Without) > 0:
		return regions.ReplicaID{}, failure.Invalid(errors.New("--lose-disk starts one replica again and does nothing else: remove " +
			"--offline, --again, --force-manager, --new-disks, --restart-to-grow and --without"))
	}
	id, err := regions.ParseReplicaID(w.loseDisk[0])
	if err != nil {
		return id, failure.Advise(failure.Invalid(fmt.Errorf("--lose-disk: %w", err)),
			"name it as `quorate plan` does, such as use1/bank-2")
	}
	return id, nil
}
