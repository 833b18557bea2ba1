package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
)

type replaceCmd struct{ *app }

func replaceCommand(a *app) *cobra.Command {
	c := replaceCmd{a}
	var how consent
	var all bool
	var declaredLost string
	cmd := &cobra.Command{
		Use:   "replace CLUSTER/POD | --all",
		Short: "Replace a replica with a new member on an empty volume",
		Long: "Replace a replica whose volume is lost or corrupted, or whose cluster was rebuilt.\n\n" +
			"replace removes the old member from the database. The replica then joins as a new member with an empty volume, and copies " +
			"its data from the other replicas. The old PV is retained under a different PVC name; see `quorate volumes`. After an " +
			"interruption or crash, re-run the command to resume.\n\nWith --all, replace migrates the database to a new StorageClass or " +
			"volume size, after `quorate apply --new-volumes-only`. It replaces one replica at a time, and waits for the data to be " +
			"fully replicated before it continues.",
		Example: "  quorate replace use1/bank-2 --dry-run\n  quorate replace use1/bank-2\n  quorate replace --all",
		Args: func(cmd *cobra.Command, args []string) error {
			if all && len(args) == 0 || !all && len(args) == 1 && strings.Contains(args[0], "/") {
				return nil
			}
			return failure.Invalid(fmt.Errorf("`%s` requires either --all or one replica as CLUSTER/POD, such as use1/bank-2",
				cmd.CommandPath()))
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if all {
				return c.change(cmd.Context(), change{consent: how, plan: c.planAll})
			}
			return c.replace(cmd.Context(), args, declaredLost, how)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "replace every replica whose StorageClass or volume size differs from the topology")
	cmd.Flags().StringVar(&declaredLost, "declare-lost", "", "declare the data of `CLUSTER/POD` lost, so that the replica can be "+
		"replaced while the database has no quorum. Not all databases support this. The PV is retained")
	cmd.MarkFlagsMutuallyExclusive("all", "declare-lost")
	cmd.Flags().BoolVar(&a.wishes.SkipControllerChecks, "skip-controller-checks", false, "skip the server-side dry run of the new pod "+
		"and PVC; use this if an admission policy lets only the StatefulSet controller create them")
	changeFlags(cmd, &how)
	expectNodesFlag(cmd, a)
	leaveClaimsFlag(cmd, a)
	cmd.MarkFlagsMutuallyExclusive("all", "keep-pvc-names")
	return cmd
}

// planAll builds the plan that migrates all replicas to the topology's StorageClass and volume size.
func (a replaceCmd) planAll(ctx context.Context) (planned, error) {
	w, observed, err := a.session.Look(ctx, false, session.CountVoters)
	if err != nil {
		return planned{}, err
	}
	w.Aside, w.Given.NewDisks = true, true
	observed = w.AskMembers(ctx, observed)
	w.AskVolumeRights(ctx, w.Names())
	w.AskStorage(ctx, observed)
	w.AskRoom(ctx, observed)
	if all := w.Topology.Replicas(); len(all) > 0 {
		w.CheckRemoval(ctx, observed, all[0].ID) // one member is enough to verify the removal command
	}
	return planned{w, observed, session.BuildPrechecked(ctx, w, observed, planner.BuildReplaceAll)}, nil
}

func (a replaceCmd) replace(ctx context.Context, args []string, declaredLost string, how consent) error {
	if declaredLost != "" && declaredLost != args[0] {
		return failure.Advise(failure.Invalid(fmt.Errorf("--declare-lost %q does not match the replica to replace, %q", declaredLost,
			args[0])),
			"pass the same replica as the argument and to --declare-lost")
	}
	return a.change(ctx, change{consent: how, plan: func(ctx context.Context) (planned, error) {
		read, err := a.session.Declare(ctx)
		if err != nil {
			return planned{}, err
		}
		named, err := toRestart(read.Topology, args)
		if err != nil {
			return planned{}, err
		}
		w, observed, err := a.session.Look(ctx, false, session.CountVoters)
		if err != nil {
			return planned{}, err
		}
		w.Aside = true
		if declaredLost != "" {
			w.Given.DeclaredLost = named.Replica
		}
		observed = w.AskMembers(ctx, observed)
		w.AskVolumeRights(ctx, []string{named.Cluster})
		w.CheckRemoval(ctx, observed, named.Replica)
		build := func(in planner.Input) *planner.Plan { return planner.BuildReplace(in, named.Replica) }
		return planned{w, observed, session.BuildPrechecked(ctx, w, observed, build)}, nil
	}})
}

// leaveClaimsFlag is for commands that may retain PVCs.
func leaveClaimsFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.wishes.LeaveClaims, "keep-pvc-names", false, "keep the original name of a removed replica's PVC if quorate "+
		"cannot move its PV to a new PVC named kept-* (for example, because RBAC or a quota prevents it)")
}
