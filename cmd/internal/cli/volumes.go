package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type volumesCmd struct{ *app }

func volumesCommand(a *app) *cobra.Command {
	c := volumesCmd{a}
	cmd := &cobra.Command{
		Use: "volumes", SuggestFor: []string{"disks", "pvc"},
		Short: "List or delete the retained PVCs of removed replicas",
		Long: "List the retained PVCs of removed and replaced replicas.\n\n" +
			"When a replica is removed or replaced, its PV is rebound to a PVC with a different name, so that no pod can start with the " +
			"old data. The storage is still billed until you run `quorate volumes delete`. The list shows each volume's previous " +
			"replica, retention time and size, and includes retained PVs in removed clusters.\n\n" +
			"The state is normally \"retained\". The other states are:\n\n" +
			"    retained (not renamed)  the PVC has its original name (--keep-pvc-names)\n" +
			"    staging                 a restore prepared the PVC, but has not used it\n" +
			"    deleting                the volume is being deleted\n" +
			"    unbound                 the PV has no PVC, after an interrupted operation\n" +
			"    in-use                  the PV is still bound to its replica's PVC, after\n" +
			"                            an interrupted operation\n    unknown                 the PV could not be read",
		Example: "  quorate volumes\n  quorate volumes --output json",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return unknownCommandError(cmd, args)
			}
			return c.listRetainedPVCs(cmd.Context())
		},
	}
	cmd.AddCommand(volumesDeleteCommand(c))
	return cmd
}

func volumesDeleteCommand(c volumesCmd) *cobra.Command {
	var approval approvalOptions
	cmd := &cobra.Command{
		Use: "delete NAME...", SuggestFor: []string{"rm", "remove"},
		Short: "Delete retained PVCs and their data",
		Long: "Delete retained PVCs, by the names that `quorate volumes` lists. You can omit the cluster if only one cluster has a " +
			"PVC with that name.\n\nFor each volume, the command restores the PV's original reclaim policy, deletes the PVC, and waits " +
			"until the PV is deleted. If the policy is Retain, it reports which disk remains at the storage provider. It refuses to " +
			"delete a PVC that belongs to a current replica. After an interruption or crash, re-run the command to resume.",
		Example: "  quorate volumes delete use1/kept-data-bank-3-v5f0c21d7 --dry-run\n  quorate volumes delete kept-data-bank-3-v5f0c21d7",
		Args:    validatePVCNameArgs, ValidArgsFunction: c.completeRetainedPVCs,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.deleteRetainedPVCs(cmd.Context(), args, approval)
		},
	}
	addChangeFlags(cmd, &approval)
	return cmd
}

func validatePVCNameArgs(cmd *cobra.Command, args []string) error {
	malformed := func(name string) bool {
		parts := strings.Split(name, "/")
		return len(parts) > 2 || slices.Contains(parts, "")
	}
	if len(args) == 0 || slices.ContainsFunc(args, malformed) {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("`%s` requires one or more retained PVCs, each as NAME or CLUSTER/NAME",
			cmd.CommandPath())),
			"run `quorate volumes` to list the retained PVCs")
	}
	return nil
}

func (a volumesCmd) listRetainedPVCs(ctx context.Context) error {
	w, observed, err := a.session.LoadAndObserve(ctx, false)
	if err != nil {
		return err
	}
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return err
	}
	w.FindRetainedVolumes(ctx, observed)
	volumes := view.NewRetainedVolumeList(w.Topology.Metadata.Name, observed)
	for _, removed := range a.session.ReadRemovedClusters(ctx, w, observed) {
		volumes.AddRemovedCluster(removed.Cluster, removed.Disks, removed.ReadErr)
	}
	if a.wantsJSON() {
		err = volumes.WriteJSON(a.out)
	} else {
		volumes.WriteText(a.out, a.stdoutStyle())
	}
	return errors.Join(err, session.UnreachableError(observed))
}

func (a volumesCmd) deleteRetainedPVCs(ctx context.Context, names []string, approval approvalOptions) error {
	return a.planAndRun(ctx, changeRequest{approvalOptions: approval, buildPlan: func(ctx context.Context) (preparedPlan, error) {
		declared, err := a.session.ReadTopology(ctx)
		if err != nil {
			return preparedPlan{}, err
		}
		clusters := regions.ClusterNames(declared.Topology)
		for _, name := range names {
			if cluster, _, qualified := strings.Cut(name, "/"); qualified && !slices.Contains(clusters, cluster) {
				return preparedPlan{}, failure.WithHint(failure.InvalidInput(fmt.Errorf("%q: cluster %q not found in the topology",
					name, cluster)),
					"specify one of these clusters: "+strings.Join(clusters, ", ")+". If the PVC is in a removed cluster, run `quorate "+
						"volumes` to see the kubectl commands that delete it")
			}
		}
		w, observed, err := a.session.LoadAndObserve(ctx, false)
		if err != nil {
			return preparedPlan{}, err
		}
		w.IsMaintenance = true
		build := func(in planner.Input) *planner.Plan { return planner.BuildDeleteRetainedPVCs(in, names) }
		return preparePlan(ctx, w, observed, build), nil
	}})
}

// completionTimeout is how long shell completion waits for a cluster.
const completionTimeout = 3 * time.Second

// completeRetainedPVCs offers the retained PVCs of reachable clusters, except those already on the command line.
func (a volumesCmd) completeRetainedPVCs(cmd *cobra.Command, given []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var out []cobra.Completion
	if a.loadSettings(cmd) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	w, observed, _ := a.session.LoadAndObserve(cmd.Context(), false, func(w *session.Clusters) { w.Timeout = completionTimeout })
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	w.FindRetainedVolumes(ctx, observed)
	for _, state := range planner.ReachableStates(observed) {
		for _, pvc := range regions.UnusedVolumes(state) {
			name := pvc.Name()
			if prefix != "" && strings.HasPrefix(pvc.PVC, prefix) {
				name = pvc.PVC
			}
			alreadyGiven := slices.Contains(given, pvc.Name()) || slices.Contains(given, pvc.PVC)
			valid := len(validation.IsDNS1123Subdomain(pvc.PVC)) == 0 // recorded names are untrusted
			if valid && !alreadyGiven && strings.HasPrefix(name, prefix) {
				out = append(out, cobra.CompletionWithDesc(name, "retained from "+texts.SafeValue(pvc.Replica.String())))
			}
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}
