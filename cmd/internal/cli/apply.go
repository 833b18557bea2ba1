package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

type applyCmd struct{ *app }

func applyCommand(a *app) *cobra.Command {
	c := applyCmd{a}
	var how consent
	var unchecked bool
	cmd := &cobra.Command{
		Use: "apply [FILE]", SuggestFor: []string{"create", "up"},
		Short: "Install, upgrade or change the database to match the topology",
		Long: "Install, upgrade or change the database so that it matches the topology file.\n\n" +
			"apply shows the plan, prompts for approval, and runs it. Without a terminal, pass --auto-approve. Before an installation " +
			"it runs the checks of `quorate preflight`. To upgrade the database, change spec.image in the topology file first.\n\n" +
			"Press Ctrl-C once to stop after the current step, or twice to abort immediately. After an interruption, failure or crash, " +
			"re-run the command: it resumes from the current state of the clusters. If a region is unreachable, apply makes the changes " +
			"in the other regions that the survival goal allows, lists the deferred changes, and exits with code 17.\n\n" +
			"FILE is either a topology file (as with -f) or a plan saved by `quorate plan -o FILE`. A saved plan runs without a prompt, " +
			"and also repairs replicas that have failed since it was saved. If anything else that the plan depends on has changed, " +
			"apply reports the differences, changes nothing, and exits with code 16.\n\n" +
			"Override flags must be repeated when you apply a saved plan, so that a tampered plan file cannot set them. The override " +
			"flags are --allow-removal, --discard-volume, --expect-nodes, --force-manager, --gitops-suspended, --keep-pvc-names, " +
			"--new-ca, --new-volumes-only, --reapply, --rebuilt, --restart-to-expand and --skip-data-volume-checks.",
		Example: "  quorate apply\n\n  # Apply without a prompt, and print progress as JSON\n" +
			"  quorate apply --auto-approve --output json\n\n  # Save a plan, then apply exactly that plan\n" +
			"  quorate plan -o bank.plan && quorate apply bank.plan",
		Args: atMostOne("one topology file or saved plan"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && !isTopology(args[0]) {
				return c.applySaved(cmd.Context(), args[0], how.dryRun, unchecked)
			}
			if err := a.namedTopology(cmd, args); err != nil {
				return err
			}
			return c.apply(cmd.Context(), how, unchecked)
		},
	}
	changeFlags(cmd, &how)
	how.instead = "review the output of `quorate plan`, then re-run the command with --auto-approve. Alternatively, save the plan with " +
		"`quorate plan -o FILE` and run `quorate apply FILE`"
	cmd.Flags().BoolVar(&unchecked, "skip-preflight", false, "skip the preflight checks before an installation")
	planFlags(cmd, a)
	return cmd
}

func (a applyCmd) apply(ctx context.Context, how consent, unchecked bool) error {
	if err := a.checkWishes(false); err != nil {
		return err
	}
	for left := losses; ; left-- {
		err := a.applyOnce(ctx, how, unchecked, left > 0)
		if left == 0 || !is[*rollout.Stopped](err) || exitCode(err) != ExitUnreachable {
			return err
		}
		fmt.Fprintf(a.err, "%v\nre-planning without the unreachable cluster\n", err)
	}
}

// losses limits how often apply plans again after a cluster becomes unreachable.
const losses = 3

// applyOnce builds one plan and runs it. If apply can re-plan without a prompt, the run stops early when a cluster becomes unreachable.
// Otherwise it keeps waiting, because the user may not be there to approve the next plan.
func (a applyCmd) applyOnce(ctx context.Context, how consent, unchecked, follows bool) error {
	installs := ""
	err := a.change(ctx, change{
		consent: how,
		plan: func(ctx context.Context) (planned, error) {
			w, observed, err := a.session.Look(ctx, true, a.programs(!how.dryRun))
			if err != nil {
				return planned{}, err
			}
			if err := w.CheckWithout(observed); err != nil {
				return planned{}, err
			}
			if !how.dryRun {
				if observed, err = a.session.Outwait(ctx, w, observed); err != nil {
					return planned{}, err
				}
			}
			a.session.Showing(w, observed)
			if way := a.session.CutOff(w, observed); way != nil {
				return a.goOnBack(ctx, w, *way, how)
			}
			plan := planner.Build(w.Input(observed))
			a.noteWayOut(ctx, w, observed, plan)
			if w.Profile.Client != nil && plan.Installs() {
				installs = w.Profile.Client.Usage()
			}
			w.GoesOn, w.ByHand = a.goesOn(w, planner.Build), !follows || !how.approved
			return planned{w, observed, plan}, nil
		},
		check: a.clustersFit(unchecked),
	})
	if err == nil && installs != "" && !how.dryRun {
		fmt.Fprintf(a.err, "to connect to the database: %s\n", installs)
	}
	return err
}

// clustersFit returns the check that the clusters can run a new installation.
func (a applyCmd) clustersFit(unchecked bool) func(context.Context, planned) error {
	return func(ctx context.Context, p planned) error {
		return a.session.CheckClusters(ctx, p.w, p.observed, p.plan, unchecked)
	}
}
