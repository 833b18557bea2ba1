package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// applyCmd is one call of `quorate apply`.
type applyCmd struct{ *app }

func applyCommand(a *app) *cobra.Command {
	c := applyCmd{a}
	var how consent
	var unchecked bool
	cmd := &cobra.Command{
		Use: "apply [FILE]", SuggestFor: []string{"create", "up"},
		Short: "Show the plan, ask, and run it; or run a saved plan",
		Long: "apply shows the plan, asks for approval on a terminal (elsewhere pass --auto-approve), and runs it.\n" +
			"Before an installation it checks whether the clusters can run the deployment, as `quorate preflight` does.\n" +
			"FILE is the topology, as with -f, or a plan that `quorate plan -o FILE` saved. It runs such a plan without\n" +
			"asking, and repairs what went down meanwhile. If anything that the plan depends on has changed since, it says\n" +
			"what, changes nothing and exits 16. If the plan was saved with override flags, such as\n" +
			"--allow-removal or --force-manager, repeat them here.\n" +
			"Interrupt it once to stop after the current step, twice to abort now. After an interruption, a failure\n" +
			"or a crash run the same command again: it looks at the clusters and continues from there.\n" +
			"While a region does not answer, apply does elsewhere what the promise still allows, says what has to wait, and exits 17.",
		Example: "  quorate apply\n  quorate apply --auto-approve --output json\n  quorate plan -o bank.plan && quorate apply bank.plan",
		Args:    atMostOne("one topology, or a file that `quorate plan -o FILE` saved"),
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
	how.instead = "read the output of `quorate plan`, then pass --auto-approve; or save the plan with `quorate plan -o FILE`, and run it " +
		"with `quorate apply FILE`"
	cmd.Flags().BoolVar(&unchecked, "skip-preflight", false, "install without checking whether the clusters can run the deployment")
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
		fmt.Fprintf(a.err, "%v\nlooking at what can be done without it\n", err)
	}
}

// losses is how many clusters may fall silent during an apply, one after the other, before it gives up.
const losses = 3

// applyOnce makes a plan and runs it. If another plan may follow, the run does not wait long for a cluster that falls silent,
// unless a person would have to approve that plan and may be away.
func (a applyCmd) applyOnce(ctx context.Context, how consent, unchecked, follows bool) error {
	installs := ""
	err := a.change(ctx, change{
		consent: how,
		plan: func(ctx context.Context) (planned, error) {
			w, observed, err := a.session.Look(ctx, true, a.programs(!how.dryRun))
			if err != nil {
				return planned{}, err
			}
			if err := session.CheckWithout(w, observed); err != nil {
				return planned{}, err
			}
			if !how.dryRun {
				if observed, err = session.Outwait(ctx, a.session, w, observed); err != nil {
					return planned{}, err
				}
			}
			a.session.Showing(w, observed)
			if way := session.CutOff(a.session, w, observed); way != nil {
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
		fmt.Fprintf(a.err, "to work with the database: %s\n", installs)
	}
	return err
}

// clustersFit checks before an installation whether the clusters can run it.
func (a applyCmd) clustersFit(unchecked bool) func(context.Context, planned) error {
	return func(ctx context.Context, p planned) error {
		return a.session.CheckClusters(ctx, p.w, p.observed, p.plan, unchecked)
	}
}
