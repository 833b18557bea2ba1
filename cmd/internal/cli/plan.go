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
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

type planCmd struct{ *app }

func planCommand(a *app) *cobra.Command {
	c := planCmd{a}
	var o planCommandOptions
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
		Args: atMostOneArg("at most one topology file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.useTopologyArg(cmd, args); err != nil {
				return err
			}
			if cmd.Flags().Changed("out") {
				if err := validatePlanFileName(o.outFile); err != nil {
					return failure.InvalidInput(err)
				}
			}
			return c.plan(cmd.Context(), o)
		},
	}
	cmd.Flags().BoolVar(&o.offline, "offline", false, "plan a first installation without contacting any cluster")
	cmd.Flags().BoolVar(&o.detailedExitCode, "detailed-exitcode", false, "exit with code 2 if there are changes, and 0 if there are none")
	cmd.Flags().BoolVar(&a.planOptions.ReadOnly, "read-only", false, "use only GET requests, without dry runs; the plan is less "+
		"complete and "+
		"cannot be applied")
	addPlanFlags(cmd, a)
	addExpectsSyncFlag(cmd, a, "assume-sync", "plan for \"quorate apply --wait-for-sync\", before Argo CD or Flux has applied the overlays")
	cmd.MarkFlagsMutuallyExclusive("assume-sync", "offline")
	addBackupCommandFlag(cmd)
	addAssumeSafeFlag(cmd)
	addReportFlag(cmd)
	cmd.Flags().StringVarP(&o.outFile, "out", "o", "", "save the plan to this `file` (mode 0600), to run with quorate apply FILE")
	return cmd
}

// planCommandOptions holds the flags that only `quorate plan` has.
type planCommandOptions struct {
	offline, detailedExitCode bool
	outFile                   string // empty means that the plan is not saved
}

func (a planCmd) validateFlags(o planCommandOptions) error {
	switch {
	case a.planOptions.ReadOnly && o.offline:
		return failure.InvalidInput(errors.New("--read-only and --offline cannot be used together"))
	case a.planOptions.ReadOnly && o.outFile != "":
		return failure.InvalidInput(errors.New("a plan made with --read-only cannot be saved or applied. Remove either --read-only or -o"))
	}
	if o.outFile != "" {
		if err := checkPlanFileWritable(o.outFile); err != nil {
			return err
		}
	}
	return a.validatePlanOptions(o.offline)
}

func (a planCmd) plan(ctx context.Context, o planCommandOptions) error {
	if err := a.validateFlags(o); err != nil {
		return err
	}
	plan, in, err := a.buildPlan(ctx, o)
	if err != nil {
		return err
	}
	a.reports.RecordPlan(plan, rollout.InitialHealth(in, plan))
	if err := a.printPlan(plan); err != nil {
		return err
	}
	if o.outFile != "" {
		saved := planner.Save(plan, in)
		if err := writeSavedPlan(o.outFile, saved); err != nil {
			return err
		}
		if session.CheckPlanRunnable(plan) == nil {
			assumed := lists.Map(plan.AssumedSafe, func(check string) string { return "--" + assumeSafeFlag + " " + check })
			if in.ExpectsOutage {
				assumed = append(assumed, "--"+expectUnavailableFlag)
			}
			command := a.applySavedPlanHint(o.outFile, append(saved.Baseline.OverrideFlags(), assumed...))
			fmt.Fprintf(a.err, "plan saved; to apply it, run: %s\n", command)
		}
	}
	if err := cmp.Or(session.CheckPlanRunnable(plan), session.DeferredStepsError(plan)); err != nil {
		return err
	}
	if o.detailedExitCode && !plan.Empty() {
		return changesPendingError{}
	}
	return nil
}

// buildPlan returns the plan and the planner input from which it was built.
func (a planCmd) buildPlan(ctx context.Context, o planCommandOptions) (*planner.Plan, planner.Input, error) {
	if o.offline {
		d, err := a.session.LoadDeployment(ctx)
		if err != nil {
			return nil, planner.Input{}, err
		}
		in := d.OfflinePlanInputWith(a.session.PlanOptions)
		in.Offline = true
		return planner.Build(in), in, nil
	}
	w, observed, err := a.session.LoadAndObserve(ctx, true, a.allowExternalPrograms(false))
	if err != nil {
		return nil, planner.Input{}, err
	}
	if err := w.ValidateExcludedRegions(observed); err != nil {
		return nil, planner.Input{}, err
	}
	plan := w.BuildPlan(ctx, observed, planner.Build)
	in := w.PlanInput(observed)
	a.addRollbackNote(ctx, w, observed, plan)
	return plan, in, a.session.WarnMissingPermissions(ctx, w, observed, plan)
}

func (a planCmd) printPlan(plan *planner.Plan) error {
	if !a.wantsJSON() {
		view.WritePlan(a.out, a.stdoutStyle(), plan)
		return nil
	}
	data, err := planner.Encode(view.WithoutURLPasswords(plan))
	if err != nil {
		return err
	}
	_, err = a.out.Write(data)
	return err
}
