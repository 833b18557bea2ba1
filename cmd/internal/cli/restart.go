package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type restartCmd struct{ *app }

func restartCommand(a *app) *cobra.Command {
	c := restartCmd{a}
	var approval approvalOptions
	var abandonPrevious bool
	cmd := &cobra.Command{
		Use: "restart [CLUSTER[/POD]]", SuggestFor: []string{"rollout restart"},
		Short: "Perform a rolling restart of the replicas",
		Long: "Restart all replicas, the replicas of one cluster, or a single replica, without changing their configuration.\n\n" +
			"restart deletes one pod at a time. As in an update, it transfers leadership first, and waits for the database to be " +
			"healthy before it restarts the next replica. After an interruption or crash, re-run the command: replicas that have " +
			"already restarted are skipped.",
		Example: "  quorate restart\n  quorate restart use1 --dry-run\n  quorate restart use1/bank-0",
		Args:    atMostOneArg("at most one cluster or replica name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.restartReplicas(cmd.Context(), args, abandonPrevious, approval)
		},
	}
	addChangeFlags(cmd, &approval)
	addRepairOutageFlag(cmd)
	cmd.Flags().BoolVar(&abandonPrevious, "abandon-previous", false, "abandon an earlier restart that did not finish, and start the "+
		"requested "+
		"restart instead")
	addExpectNodesFlag(cmd, a)
	return cmd
}

func (a restartCmd) restartReplicas(ctx context.Context, args []string, abandonPrevious bool, approval approvalOptions) error {
	return a.planAndRun(ctx, changeRequest{approvalOptions: approval, buildPlan: func(ctx context.Context) (preparedPlan, error) {
		declared, err := a.session.ReadTopology(ctx)
		if err != nil {
			return preparedPlan{}, err
		}
		request, err := parseRestartTarget(declared.Topology, args)
		if err != nil {
			return preparedPlan{}, err
		}
		request.AbandonsPrevious = abandonPrevious
		w, observed, err := a.session.LoadAndObserve(ctx, false, session.EnableVoterQuery, session.EnableCertMountChecks)
		if err != nil {
			return preparedPlan{}, err
		}
		w.IsMaintenance = true
		return preparePlan(ctx, w, observed, func(in planner.Input) *planner.Plan { return planner.BuildRestart(in, request) }), nil
	}})
}

// parseRestartTarget parses an optional CLUSTER or CLUSTER/POD argument. No argument selects all replicas.
func parseRestartTarget(t *regions.Topology, args []string) (planner.Restart, error) {
	if len(args) == 0 {
		return planner.Restart{}, nil
	}
	var clusters, replicas []string
	for _, c := range t.OrderedClusters() {
		clusters = append(clusters, c.Name)
	}
	name, _, hasPod := strings.Cut(args[0], "/")
	if !slices.Contains(clusters, name) {
		return planner.Restart{}, failure.InvalidInput(fmt.Errorf("cluster %q not found in the topology; available clusters: %s", name,
			strings.Join(clusters, ", ")))
	}
	if !hasPod {
		return planner.Restart{Cluster: name}, nil
	}
	for _, r := range t.Replicas() {
		if r.ID.String() == args[0] {
			return planner.Restart{Cluster: name, Replica: r.ID}, nil
		}
		if r.ID.Cluster == name {
			replicas = append(replicas, r.ID.String())
		}
	}
	return planner.Restart{}, failure.InvalidInput(fmt.Errorf("replica %q not found in the topology; replicas in cluster %s: %s", args[0],
		name, strings.Join(replicas, ", ")))
}
