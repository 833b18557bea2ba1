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
	var approval approvalOptions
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
		Example: "  quorate replace use1/bank-0 --dry-run\n  quorate replace use1/bank-0\n  quorate replace --all",
		Args: func(cmd *cobra.Command, args []string) error {
			if all && len(args) == 0 || !all && len(args) == 1 && strings.Contains(args[0], "/") {
				return nil
			}
			return failure.InvalidInput(fmt.Errorf("`%s` requires either --all or one replica as CLUSTER/POD, such as use1/bank-2",
				cmd.CommandPath()))
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if all {
				return c.planAndRun(cmd.Context(), changeRequest{approvalOptions: approval, buildPlan: c.planReplaceAll})
			}
			return c.replaceReplica(cmd.Context(), args, declaredLost, approval)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "replace every replica whose StorageClass or volume size differs from the topology")
	cmd.Flags().StringVar(&declaredLost, "declare-lost", "", "declare the data of `CLUSTER/POD` lost, so that the replica can be "+
		"replaced while the database has no quorum. Not all databases support this. The PV is retained")
	cmd.MarkFlagsMutuallyExclusive("all", "declare-lost")
	cmd.Flags().BoolVar(&a.planOptions.SkipControllerChecks, "skip-controller-checks", false,
		"skip the server-side dry run of the new pod "+
			"and PVC; use this if an admission policy lets only the StatefulSet controller create them")
	addChangeFlags(cmd, &approval)
	addExpectNodesFlag(cmd, a)
	addKeepPVCNamesFlag(cmd, a)
	cmd.MarkFlagsMutuallyExclusive("all", "keep-pvc-names")
	return cmd
}

// planReplaceAll builds the plan that migrates all replicas to the topology's StorageClass and volume size.
func (a replaceCmd) planReplaceAll(ctx context.Context) (preparedPlan, error) {
	w, observed, err := a.session.LoadAndObserve(ctx, false, session.EnableVoterQuery, session.EnableCertMountChecks)
	if err != nil {
		return preparedPlan{}, err
	}
	w.IsMaintenance, w.PartialInput.NewVolumesOnly = true, true
	return preparePlan(ctx, w, observed, planner.BuildReplaceAll), nil
}

func (a replaceCmd) replaceReplica(ctx context.Context, args []string, declaredLost string, approval approvalOptions) error {
	if declaredLost != "" && declaredLost != args[0] {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("--declare-lost %q does not match the replica to replace, %q", declaredLost,
			args[0])),
			"pass the same replica as the argument and to --declare-lost")
	}
	return a.planAndRun(ctx, changeRequest{approvalOptions: approval, buildPlan: func(ctx context.Context) (preparedPlan, error) {
		declared, err := a.session.ReadTopology(ctx)
		if err != nil {
			return preparedPlan{}, err
		}
		target, err := parseRestartTarget(declared.Topology, args)
		if err != nil {
			return preparedPlan{}, err
		}
		w, observed, err := a.session.LoadAndObserve(ctx, false, session.EnableVoterQuery, session.EnableCertMountChecks)
		if err != nil {
			return preparedPlan{}, err
		}
		w.IsMaintenance = true
		if declaredLost != "" {
			w.PartialInput.DeclaredLost = target.Replica
		}
		return preparePlan(ctx, w, observed, func(in planner.Input) *planner.Plan { return planner.BuildReplace(in, target.Replica) }), nil
	}})
}

// addKeepPVCNamesFlag is for commands that may retain PVCs.
func addKeepPVCNamesFlag(cmd *cobra.Command, a *app) {
	cmd.Flags().BoolVar(&a.planOptions.KeepPVCNames, "keep-pvc-names", false, "keep the original name of a removed replica's PVC if "+
		"quorate "+
		"cannot move its PV to a new PVC named kept-* (for example, because RBAC or a quota prevents it)")
}
