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

// planCmd is one call of `quorate plan`.
type planCmd struct{ *app }

func planCommand(a *app) *cobra.Command {
	c := planCmd{a}
	var o planOptions
	cmd := &cobra.Command{
		Use:   "plan [FILE]",
		Short: "Show what apply would do, step by step, and which failures the system survives meanwhile",
		Long: "plan asks every cluster (by a server-side dry run; nothing is changed) and prints the steps in their order:\n" +
			"why each is needed, which replicas it takes down, and which failures the system survives meanwhile.",
		Example: "  quorate plan\n" +
			"  quorate plan --offline                    # a first installation; no cluster is contacted\n" +
			"  quorate plan -o bank.plan                 # save it for a review; to run it: quorate apply bank.plan\n" +
			"  quorate plan --read-only                  # for users who may only read; it says what it cannot see\n" +
			"  quorate plan --detailed-exitcode --output json  # 0: nothing to do, 2: changes",
		Args: atMostOne("one topology"),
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
	cmd.Flags().BoolVar(&o.offline, "offline", false, "plan a first installation, without contacting any cluster")
	cmd.Flags().BoolVar(&o.detailed, "detailed-exitcode", false, "exit 2 if there are changes, 0 if there are none")
	cmd.Flags().BoolVar(&a.wishes.ReadOnly, "read-only", false, "only read from the clusters (GET, no dry run): the plan sees less, and "+
		"cannot be run")
	planFlags(cmd, a)
	backupCommandFlag(cmd)
	reportFlag(cmd)
	cmd.Flags().StringVarP(&o.save, "out", "o", "", "save the plan in `file` (mode 0600), for: quorate apply FILE")
	return cmd
}

// planOptions are the flags that only plan has.
type planOptions struct {
	offline, detailed bool
	save              string // a file; empty: not saved
}

// check refuses flags that do not go together.
func (a planCmd) check(o planOptions) error {
	switch {
	case a.wishes.ReadOnly && o.offline:
		return failure.Invalid(errors.New("--read-only reads the clusters, but --offline contacts none: remove one of them"))
	case a.wishes.ReadOnly && o.save != "":
		return failure.Invalid(errors.New("a plan made with --read-only cannot be run, so it cannot be saved: remove --read-only or -o"))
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
			fmt.Fprintf(a.err, "the plan is saved; to run it: %s\n", a.applyFile(o.save, overrideFlags(saved.Basis)))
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

// makePlan returns the plan and what it was made from.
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
	if err := session.CheckWithout(w, observed); err != nil {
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
