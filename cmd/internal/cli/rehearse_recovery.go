package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

// recoveryOptions select a rehearsal of `quorate backup restore` or `quorate recover`.
type recoveryOptions struct {
	restore, recovers bool
	lost              []string // regions or clusters
}

func (o *recoveryOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.restore, "restore", false, "simulate restoring a snapshot over the deployment")
	cmd.Flags().BoolVar(&o.recovers, "recover", false, "simulate recovering from the permanent loss of the regions in --lost")
	cmd.Flags().StringSliceVar(&o.lost, "lost", nil, "with --restore or --recover, the `REGIONS` (or clusters) that are permanently lost")
}

func (o recoveryOptions) isSet() bool { return o.restore || o.recovers }

func (o recoveryOptions) validate(cmd *cobra.Command, args []string) error {
	others := lists.Filter([]string{"from", "replace", "lose", "every-loss"}, cmd.Flags().Changed)
	switch {
	case o.restore && o.recovers:
		return errors.New("--restore and --recover cannot be used together")
	case o.recovers && len(o.lost) == 0:
		return errors.New("--recover requires --lost with the regions that are permanently lost")
	case !o.isSet() && cmd.Flags().Changed("lost"):
		return errors.New("--lost requires --restore or --recover. To simulate a temporary outage, use --lose")
	case o.isSet() && len(others)+len(args) > 0:
		return errors.New("--restore and --recover cannot be combined with --from, --replace, --lose, --every-loss or a saved plan, " +
			"because they are always simulated from the current topology")
	}
	return nil
}

// recoveryScenario is a restore or recovery of a deployment that matches the topology file.
type recoveryScenario struct {
	file    *regions.Topology
	request planner.RecoveryRequest
}

// startFromDisaster makes the remaining clusters the desired state, as the real commands do.
func (a rehearseCmd) startFromDisaster(ctx context.Context, s *rehearsalScenario, d *session.Deployment, o recoveryOptions) error {
	for _, name := range o.lost {
		if !hasCluster(d.Topology, name) && len(planner.ClustersInRegions(d.Topology, []string{name})) == 0 {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--lost: the topology has no region or cluster %q", name)),
				"use the names in "+d.File)
		}
	}
	file, err := a.session.ReadTopology(ctx)
	if err == nil {
		file, err = (&recoveryRun{app: a.app}).withDynamicMembership(file)
	}
	if err != nil {
		return err
	}
	remaining, err := a.session.BuildRemainingDeployment(file, session.LostClusterSelection{Lost: o.lost})
	if err != nil {
		return err
	}
	lost := slices.Sorted(slices.Values(lists.Difference(regions.ClusterNames(file.Topology), regions.ClusterNames(remaining.Topology))))
	s.recovery = &recoveryScenario{file.Topology, planner.RecoveryRequest{Operation: planner.OperationRecover, Lost: lost, Unfenced: lost}}
	if o.restore {
		s.recovery.request.Operation, s.recovery.request.Snapshot = planner.OperationRestore, "simulated"
	}
	s.initial, s.initialFile, s.desired = new(d.OfflinePlanInput()), d.File, remaining.OfflinePlanInputWith(s.desired)
	return nil
}

// planAfterDisaster makes the lost clusters unreachable, and plans the command.
func (r recoveryScenario) planAfterDisaster(ctx context.Context, sim *simulator.Simulator, in planner.Input) (planner.Input,
	*planner.Plan,
) {
	simulator.LoseClusters(ctx, sim, r.request.Lost)
	in, plan := simulator.PlanRecovery(ctx, sim, in, r.file, r.request)
	if plan.Recovery.ReplacesData && len(plan.Refusals) == 0 {
		plan.Notes = append(plan.Notes, "the simulated database is empty, so copying its data takes no time. To measure a real restore, "+
			"run `quorate backup verify FILE`")
	}
	return in, clearSimulatedClusterInfo(plan)
}
