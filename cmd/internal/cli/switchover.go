package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func switchoverCommand(a *app) *cobra.Command {
	var approval approvalOptions
	cmd := &cobra.Command{
		Use: "switchover REGION|CLUSTER/POD", SuggestFor: []string{"promote", "move-leader", "leader"},
		Short: "Transfer leadership to a region or a replica",
		Long: "Make a replica the leader of the database. If you name a region, quorate selects a healthy voter in it. No pod " +
			"restarts.\n\n" +
			"The target must be a ready voter within the profile's replication lag limit. Both the target and the current leader must " +
			"pass the database health check, and a majority of regions must be reachable. Other replicas may be down. Writes that are " +
			"in progress during the transfer may fail.\n\n" +
			"If the profile supports it, a replica that has every acknowledged write can also take over from a leader that is down or " +
			"cannot commit. Once the transfer has started in a pod, an interrupt does not stop it.\n\n" +
			"To have rollouts return the leader to a region, set spec.preferredLeaderRegions. See `quorate explain guides/leader`.",
		Example: "  quorate switchover us-east1\n  quorate switchover use1/db-1 --dry-run",
		Args:    exactlyOneArg("one region or replica name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.planAndRun(cmd.Context(), changeRequest{
				approvalOptions: approval,
				buildPlan:       func(ctx context.Context) (preparedPlan, error) { return planSwitchover(ctx, a, args[0]) },
			})
		},
	}
	addChangeFlags(cmd, &approval)
	return cmd
}

func planSwitchover(ctx context.Context, a *app, target string) (preparedPlan, error) {
	declared, err := a.session.ReadTopology(ctx)
	if err != nil {
		return preparedPlan{}, err
	}
	request, err := parseSwitchoverTarget(declared.Topology, target)
	if err != nil {
		return preparedPlan{}, err
	}
	w, observed, err := a.session.LoadAndObserve(ctx, false, session.EnableVoterQuery)
	if err != nil {
		return preparedPlan{}, err
	}
	w.IsMaintenance = true
	return preparePlan(ctx, w, observed, func(in planner.Input) *planner.Plan { return planner.BuildSwitchover(in, request) }), nil
}

func parseSwitchoverTarget(t *regions.Topology, target string) (planner.Switchover, error) {
	if strings.Contains(target, "/") {
		parsed, err := parseRestartTarget(t, []string{target})
		return planner.Switchover{Replica: parsed.Replica}, err
	}
	known := lists.Map(t.Spec.Regions, func(r regions.Region) string { return r.Name })
	if !slices.Contains(known, target) {
		return planner.Switchover{}, failure.WithHint(failure.InvalidInput(fmt.Errorf("region %q not found in the topology", target)),
			"name a replica as CLUSTER/POD, or one of these regions: "+strings.Join(known, ", "))
	}
	return planner.Switchover{Region: target}, nil
}
