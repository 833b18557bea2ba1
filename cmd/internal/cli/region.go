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
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type regionCmd struct{ *app }

func regionCommand(a *app) *cobra.Command {
	return groupCommand("region", "Evacuate or restore a region", regionEvacuateCommand(a), regionRestoreCommand(a))
}

type evacuateOptions struct {
	consent
	unavailable bool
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
		Args:    exactlyOne("exactly one region name"),
		RunE:    func(cmd *cobra.Command, args []string) error { return c.evacuate(cmd.Context(), args[0], o) },
	}
	changeFlags(cmd, &o.consent)
	dryRunShows(cmd, "show the plan and its simulated outcome without changing anything")
	cmd.Flags().BoolVar(&o.unavailable, "expect-unavailable", false, "proceed even if the database is expected to become unavailable")
	return cmd
}

func regionRestoreCommand(a *app) *cobra.Command {
	c := applyCmd{a}
	var how consent
	cmd := &cobra.Command{
		Use:   "restore REGION",
		Short: "Start the replicas of an evacuated region again",
		Long: "Start the replicas of an evacuated region, one at a time, with their existing PVCs.\n\n" +
			"restore is an apply that includes the region, so it also rolls out the changes made in other regions since the evacuation. " +
			"After an interruption or crash, re-run the command to resume.",
		Example: "  quorate region restore eu\n  quorate region restore eu --auto-approve",
		Args:    exactlyOne("exactly one region name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkRegion(cmd.Context(), c.app, args[0]); err != nil {
				return err
			}
			a.session.Given.Returns = args
			return c.apply(cmd.Context(), how, false)
		},
	}
	changeFlags(cmd, &how)
	expectNodesFlag(cmd, a)
	rebuiltFlag(cmd, a)
	return cmd
}

func checkRegion(ctx context.Context, a *app, name string) error {
	read, err := a.session.Declare(ctx)
	if err != nil {
		return err
	}
	var known []string
	for _, r := range read.Topology.Spec.Regions {
		known = append(known, r.Name)
	}
	if !slices.Contains(known, name) {
		return failure.Invalid(fmt.Errorf("region %q not found in the topology (%s)", name, regions.Suggest(name, known)))
	}
	return nil
}

func (a regionCmd) evacuate(ctx context.Context, region string, o evacuateOptions) error {
	wish := planner.Evacuation{Region: region, Unavailable: o.unavailable}
	return a.change(ctx, change{
		consent: o.consent,
		plan: func(ctx context.Context) (planned, error) {
			if err := checkRegion(ctx, a.app, region); err != nil {
				return planned{}, err
			}
			a.session.Given.Returns = []string{region}
			w, observed, err := a.session.Look(ctx, false, session.CountVoters)
			if err != nil {
				return planned{}, err
			}
			w.Aside = true
			w.AskRoom(ctx, observed)
			return planned{w, observed, planner.BuildEvacuate(w.Input(observed), wish)}, nil
		},
		check: func(ctx context.Context, p planned) error {
			if !o.dryRun {
				return nil
			}
			return a.rehearseEvacuation(ctx, p.w, wish)
		},
	})
}

// rehearseEvacuation simulates the evacuation and prints the outcome.
func (a regionCmd) rehearseEvacuation(ctx context.Context, w *session.Clusters, wish planner.Evacuation) error {
	wanted := w.Wanted()
	s := scene{wanted: wanted, before: &wanted, file: "the topology", restart: 30 * time.Second}
	model, in, _, err := s.start(ctx)
	if err != nil {
		return err
	}
	course, err := model.Course(ctx, in, planner.BuildEvacuate(in, wish))
	if ctx.Err() != nil {
		return notEnded(ctx)
	}
	view.Course(a.err, a.narrationStyle(), course)
	return errors.Join(err, faults(model))
}
