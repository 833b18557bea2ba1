package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
)

func profileApproveCommand(a *app) *cobra.Command {
	var approval approvalOptions
	cmd := &cobra.Command{
		Use:   "approve",
		Short: "Allow the commands of a new or changed profile to run",
		Long: "Show the new and changed commands of the profile directory in spec.profile, and record the profile's digest in every " +
			"reachable cluster. Nothing else is changed.\n\n" +
			"Until a cluster records the digest, read-only commands such as plan and status run none of the profile's commands there. " +
			"`quorate apply` also records it. Use this command if a plan is refused with profile-not-approved.",
		Example: "  quorate profile approve\n  quorate profile approve --dry-run",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.planAndRun(cmd.Context(), changeRequest{
				approvalOptions: approval, prompt: "Allow these commands to run in the replicas? Only 'yes' is accepted: ",
				buildPlan: func(ctx context.Context) (preparedPlan, error) { return planProfileApproval(ctx, a) },
			})
		},
	}
	addChangeFlags(cmd, &approval)
	cmd.Flags().StringArrayVar(&a.planOptions.ExcludedRegions, "exclude-region", nil,
		"exclude the unreachable `REGION` from the lock quorum "+
			"(repeatable)")
	return cmd
}

func planProfileApproval(ctx context.Context, a *app) (preparedPlan, error) {
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return preparedPlan{}, err
	}
	if !w.Topology.UsesProfileDirectory() {
		return preparedPlan{}, failure.WithHint(failure.InvalidInput(fmt.Errorf("profile %q is built in, and needs no approval",
			w.Topology.Spec.Profile)), "to use your own profile, set spec.profile to its directory")
	}
	w.IsMaintenance = true
	session.IncludeRemovedClusters(w)
	observed, err := w.Observe(ctx, false)
	if err == nil {
		err = w.ValidateExcludedRegions(observed)
	}
	if err != nil {
		return preparedPlan{}, err
	}
	return preparePlan(ctx, w, observed, planner.BuildProfileApproval), nil
}
