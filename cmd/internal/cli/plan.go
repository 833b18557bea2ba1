package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

type planCmd struct{ *app }

func planCommand(a *app) *cobra.Command {
	c := planCmd{a}
	var o planOptions
	cmd := &cobra.Command{
		Use:   "plan [FILE]",
		Short: "Show the changes that apply would make, step by step",
		Long: "Show the changes that `quorate apply` would make. Nothing is changed.\n\n" +
			"plan compares the topology with every cluster, using server-side dry runs, and prints the steps in order. For each step it " +
			"shows why the step is needed, which replicas it takes down, and which failures the database tolerates while it runs.",
		Example: "  quorate plan\n\n  # Plan a first installation without contacting any cluster\n  quorate plan --offline\n\n" +
			"  # Save the plan for review; run it with `quorate apply bank.plan`\n  quorate plan -o bank.plan\n\n" +
			"  # Plan with read-only permissions; the plan lists what was not checked\n  quorate plan --read-only\n\n" +
			"  # Exit with code 2 if there are changes\n  quorate plan --detailed-exitcode --output json",
		Args: atMostOne("at most one topology file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.namedTopology(cmd, args); err != nil {
				return err
			}
			if cmd.Flags().Changed("out") {
				if err := checkPlanName(o.save); err != nil {
					return failure.Invalid(err)
				}
			}
			return c.plan(cmd.Context(), o)
		},
	}
	cmd.Flags().BoolVar(&o.offline, "offline", false, "plan a first installation without contacting any cluster")
	cmd.Flags().BoolVar(&o.detailed, "detailed-exitcode", false, "exit with code 2 if there are changes, and 0 if there are none")
	cmd.Flags().BoolVar(&a.wishes.ReadOnly, "read-only", false, "use only GET requests, without dry runs; the plan is less complete and "+
		"cannot be applied")
	planFlags(cmd, a)
	backupCommandFlag(cmd)
	reportFlag(cmd)
	cmd.Flags().StringVarP(&o.save, "out", "o", "", "save the plan to this `file` (mode 0600), to run with quorate apply FILE")
	return cmd
}

// planOptions holds the flags that only `quorate plan` has.
type planOptions struct {
	offline, detailed bool
	save              string // empty means that the plan is not saved
}

func (a planCmd) check(o planOptions) error {
	switch {
	case a.wishes.ReadOnly && o.offline:
		return failure.Invalid(errors.New("--read-only and --offline cannot be used together"))
	case a.wishes.ReadOnly && o.save != "":
		return failure.Invalid(errors.New("a plan made with --read-only cannot be saved or applied. Remove either --read-only or -o"))
	}
	if o.save != "" {
		if err := mayWritePlan(o.save); err != nil {
			return err
		}
	}
	return a.checkWishes(o.offline)
}

func (a planCmd) plan(ctx context.Context, o planOptions) error {
	if err := a.check(o); err != nil {
		return err
	}
	plan, in, err := a.makePlan(ctx, o)
	if err != nil {
		return err
	}
	a.reports.Plan(plan, rollout.HealthAtFirst(in, plan))
	if err := a.printPlan(plan); err != nil {
		return err
	}
	if o.save != "" {
		saved := planner.Save(plan, in)
		if err := writePlan(o.save, saved); err != nil {
			return err
		}
		if session.Runnable(plan) == nil {
			fmt.Fprintf(a.err, "plan saved; to apply it, run: %s\n", a.applyFile(o.save, overrideFlags(saved.Basis)))
		}
	}
	if err := cmp.Or(session.Runnable(plan), session.LeftOut(plan)); err != nil {
		return err
	}
	if o.detailed && !plan.Empty() {
		return pendingChanges{}
	}
	return nil
}

// makePlan returns the plan and the planner input from which it was built.
func (a planCmd) makePlan(ctx context.Context, o planOptions) (*planner.Plan, planner.Input, error) {
	if o.offline {
		d, err := a.session.Load(ctx)
		if err != nil {
			return nil, planner.Input{}, err
		}
		in := d.WantedWith(a.session.Given)
		in.Offline = true
		return planner.Build(in), in, nil
	}
	w, observed, err := a.session.Look(ctx, true, a.programs(false))
	if err != nil {
		return nil, planner.Input{}, err
	}
	if err := w.CheckWithout(observed); err != nil {
		return nil, planner.Input{}, err
	}
	in := w.Input(observed)
	plan := planner.Build(in)
	a.noteWayOut(ctx, w, observed, plan)
	return plan, in, a.session.NoteMissingRights(ctx, w, observed, plan)
}

func (a planCmd) printPlan(plan *planner.Plan) error {
	if !a.json() {
		view.Plan(a.out, a.style(), plan)
		return nil
	}
	data, err := planner.Encode(plan)
	if err != nil {
		return err
	}
	_, err = a.out.Write(data)
	return err
}
