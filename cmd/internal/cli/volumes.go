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
			"    deleting                the volume is being deleted\n" +
			"    unbound                 the PV has no PVC, after an interrupted operation\n" +
			"    in-use                  the PV is still bound to its replica's PVC, after\n" +
			"                            an interrupted operation\n    unknown                 the PV could not be read",
		Example: "  quorate volumes\n  quorate volumes --output json",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return unknownCommand(cmd, args)
			}
			return c.list(cmd.Context())
		},
	}
	cmd.AddCommand(volumesDeleteCommand(c))
	return cmd
}

func volumesDeleteCommand(c volumesCmd) *cobra.Command {
	var how consent
	cmd := &cobra.Command{
		Use: "delete NAME...", SuggestFor: []string{"rm", "remove"},
		Short: "Delete retained PVCs and their data",
		Long: "Delete retained PVCs, by the names that `quorate volumes` lists. You can omit the cluster if only one cluster has a " +
			"PVC with that name.\n\nFor each volume, the command restores the PV's original reclaim policy, deletes the PVC, and waits " +
			"until the PV is deleted. If the policy is Retain, it reports which disk remains at the storage provider. It refuses to " +
			"delete a PVC that belongs to a current replica. After an interruption or crash, re-run the command to resume.",
		Example: "  quorate volumes delete use1/kept-data-bank-3-v5f0c21d7 --dry-run\n  quorate volumes delete kept-data-bank-3-v5f0c21d7",
		Args:    diskNames, ValidArgsFunction: c.complete,
		RunE: func(cmd *cobra.Command, args []string) error { return c.delete(cmd.Context(), args, how) },
	}
	changeFlags(cmd, &how)
	return cmd
}

func diskNames(cmd *cobra.Command, args []string) error {
	malformed := func(name string) bool {
		parts := strings.Split(name, "/")
		return len(parts) > 2 || slices.Contains(parts, "")
	}
	if len(args) == 0 || slices.ContainsFunc(args, malformed) {
		return failure.Advise(failure.Invalid(fmt.Errorf("`%s` requires one or more retained PVCs, each as NAME or CLUSTER/NAME",
			cmd.CommandPath())),
			"run `quorate volumes` to list the retained PVCs")
	}
	return nil
}

func (a volumesCmd) list(ctx context.Context) error {
	w, observed, err := a.session.Look(ctx, false)
	if err != nil {
		return err
	}
	if err := w.WrongClusters(observed); err != nil {
		return err
	}
	w.FindRetainedVolumes(ctx, observed)
	volumes := view.NewVolumes(w.Topology.Metadata.Name, observed)
	for _, removed := range a.session.ReadRemovedClusters(ctx, w, observed) {
		volumes.AddRemoved(removed.Cluster, removed.Disks, removed.Unchecked)
	}
	if a.json() {
		err = volumes.JSON(a.out)
	} else {
		volumes.Text(a.out, a.style())
	}
	return errors.Join(err, session.Silence(observed))
}

func (a volumesCmd) delete(ctx context.Context, names []string, how consent) error {
	return a.change(ctx, change{consent: how, plan: func(ctx context.Context) (planned, error) {
		read, err := a.session.Declare(ctx)
		if err != nil {
			return planned{}, err
		}
		clusters := regions.ClusterNames(read.Topology)
		for _, name := range names {
			if cluster, _, placed := strings.Cut(name, "/"); placed && !slices.Contains(clusters, cluster) {
				return planned{}, failure.Advise(failure.Invalid(fmt.Errorf("%q: cluster %q not found in the topology", name, cluster)),
					"specify one of these clusters: "+strings.Join(clusters, ", ")+". If the PVC is in a removed cluster, run `quorate "+
						"volumes` to see the kubectl commands that delete it")
			}
		}
		w, observed, err := a.session.Look(ctx, false)
		if err != nil {
			return planned{}, err
		}
		w.FindRetainedVolumes(ctx, observed)
		w.Aside = true
		build := func(in planner.Input) *planner.Plan { return planner.BuildDiscard(in, names) }
		return planned{w, observed, session.BuildPrechecked(ctx, w, observed, build)}, nil
	}})
}

// completionPatience is how long shell completion waits for a cluster.
const completionPatience = 3 * time.Second

// complete offers the retained PVCs of reachable clusters, except those already on the command line.
func (a volumesCmd) complete(cmd *cobra.Command, given []string, start string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var out []cobra.Completion
	if a.configure(cmd) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	w, observed, _ := a.session.Look(cmd.Context(), false, func(w *session.Clusters) { w.Patience = completionPatience })
	ctx, cancel := context.WithTimeout(cmd.Context(), completionPatience)
	defer cancel()
	w.FindRetainedVolumes(ctx, observed)
	for _, state := range planner.States(observed) {
		for _, disk := range regions.Aside(state) {
			name := disk.Name()
			if start != "" && strings.HasPrefix(disk.Claim, start) {
				name = disk.Claim
			}
			named := slices.Contains(given, disk.Name()) || slices.Contains(given, disk.Claim)
			valid := len(validation.IsDNS1123Subdomain(disk.Claim)) == 0 // recorded names are untrusted
			if valid && !named && strings.HasPrefix(name, start) {
				out = append(out, cobra.CompletionWithDesc(name, "retained from "+regions.InLine(disk.Replica.String())))
			}
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}
