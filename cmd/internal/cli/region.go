package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type regionCmd struct{ *app }

func regionCommand(a *app) *cobra.Command {
	return newGroupCommand("region", "Evacuate or restore a region", regionEvacuateCommand(a), regionRestoreCommand(a))
}

type evacuateOptions struct {
	approvalOptions
	expectUnavailable bool
}

func regionEvacuateCommand(a *app) *cobra.Command {
	c := regionCmd{a}
	var o evacuateOptions
	cmd := &cobra.Command{
		Use:   "evacuate REGION",
		Short: "Gracefully stop all replicas in a region",
		Long: "Gracefully stop all replicas in a region, for example before a planned outage or when the region is unreliable.\n\n" +
			"evacuate transfers leadership to another region, terminates the replicas, and removes their DNS records. Their PVCs are " +
			"kept. It starts only if the deployment is healthy, and is refused if the remaining replicas would have no quorum.\n\n" +
			"No command starts replicas in the region until you run `quorate region restore REGION`. `quorate apply` still updates the " +
			"other regions, as far as the quorum allows. After an interruption or crash, re-run the command to resume.",
		Example: "  quorate region evacuate eu --dry-run\n  quorate region evacuate eu",
		Args:    exactlyOneArg("exactly one region name"),
		RunE:    func(cmd *cobra.Command, args []string) error { return c.evacuateRegion(cmd.Context(), args[0], o) },
	}
	addChangeFlags(cmd, &o.approvalOptions)
	setDryRunUsage(cmd, "show the plan and its simulated outcome without changing anything")
	cmd.Flags().BoolVar(&o.expectUnavailable, "expect-unavailable", false, "proceed even if the database is expected to become unavailable")
	return cmd
}

func regionRestoreCommand(a *app) *cobra.Command {
	c := applyCmd{app: a}
	var approval approvalOptions
	var skipPreflight bool
	cmd := &cobra.Command{
		Use:   "restore REGION",
		Short: "Start the replicas of an evacuated region again",
		Long: "Start the replicas of an evacuated region, one at a time, with their existing PVCs.\n\n" +
			"restore is an apply that includes the region, so it also rolls out the changes made in other regions since the evacuation. " +
			"After an interruption or crash, re-run the command to resume.",
		Example: "  quorate region restore eu\n  quorate region restore eu --auto-approve",
		Args:    exactlyOneArg("exactly one region name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkRegionExists(cmd.Context(), c.app, args[0]); err != nil {
				return err
			}
			a.session.PlanOptions.Returns = args
			return c.apply(cmd.Context(), approval, skipPreflight)
		},
	}
	addChangeFlags(cmd, &approval)
	addRepairOutageFlag(cmd)
	addExpectNodesFlag(cmd, a)
	addSkipRepositoryCheckFlag(cmd, &skipPreflight)
	addRebuiltFlag(cmd, a)
	addExcludeRegionFlag(cmd, a)
	return cmd
}

func checkRegionExists(ctx context.Context, a *app, name string) error {
	declared, err := a.session.ReadTopology(ctx)
	if err != nil {
		return err
	}
	known := lists.Map(declared.Topology.Spec.Regions, func(r regions.Region) string { return r.Name })
	if !slices.Contains(known, name) {
		return failure.InvalidInput(fmt.Errorf("region %q not found in the topology (%s)", name, texts.SuggestName(name, known)))
	}
	return nil
}

func (a regionCmd) evacuateRegion(ctx context.Context, region string, o evacuateOptions) error {
	evacuation := planner.Evacuation{Region: region, Unavailable: o.expectUnavailable}
	return a.planAndRun(ctx, changeRequest{
		approvalOptions: o.approvalOptions,
		buildPlan: func(ctx context.Context) (preparedPlan, error) {
			if err := checkRegionExists(ctx, a.app, region); err != nil {
				return preparedPlan{}, err
			}
			a.session.PlanOptions.Returns = []string{region}
			w, observed, err := a.session.LoadAndObserve(ctx, false, session.EnableVoterQuery)
			if err != nil {
				return preparedPlan{}, err
			}
			w.IsMaintenance = true
			return preparePlan(ctx, w, observed, func(in planner.Input) *planner.Plan { return planner.BuildEvacuate(in, evacuation) }), nil
		},
		extraCheck: func(ctx context.Context, p preparedPlan) error {
			if !o.dryRun {
				return nil
			}
			return a.rehearseEvacuation(ctx, p.clusters, evacuation)
		},
	})
}

// rehearseEvacuation simulates the evacuation and prints the outcome.
func (a regionCmd) rehearseEvacuation(ctx context.Context, w *session.Clusters, evacuation planner.Evacuation) error {
	wanted := w.OfflinePlanInput()
	s := rehearsalScenario{desired: wanted, initial: &wanted, initialFile: "the topology", restartTime: 30 * time.Second}
	sim, in, _, err := s.newSimulation(ctx)
	if err != nil {
		return err
	}
	course, err := sim.MeasureRun(ctx, in, planner.BuildEvacuate(in, evacuation))
	if ctx.Err() != nil {
		return simulationAbortedError(ctx)
	}
	view.WriteSimulatedRun(a.err, a.stderrStyle(), course)
	return errors.Join(err, invariantViolationError(sim))
}
