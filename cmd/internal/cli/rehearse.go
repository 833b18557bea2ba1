package cli

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// rehearseOptions are the flags of rehearse.
type rehearseOptions struct {
	from      string        // a topology file; empty: from nothing
	replace   string        // CLUSTER/POD; empty: it is an apply
	restart   time.Duration // of a replica
	lose      string        // LOSS[@STEP]; empty: nothing
	everyLoss bool
	away      time.Duration // how long it is lost
}

func (o rehearseOptions) check(cmd *cobra.Command, args []string) error {
	switch {
	case o.restart < time.Second || o.restart > time.Hour:
		return fmt.Errorf("--restart %s: a replica restarts within 1s to 1h", o.restart)
	case cmd.Flags().Changed("replace") && !strings.Contains(o.replace, "/"):
		return errors.New("--replace needs one replica as `quorate status` names it, such as use1/bank-2")
	case o.replace != "" && (cmd.Flags().Changed("from") || len(args) > 0):
		return errors.New("--replace starts from what the topology describes: leave out --from and the plan")
	case cmd.Flags().Changed("from") && len(args) > 0:
		return errors.New("a saved plan knows what it starts from: leave out --from, or the plan")
	case cmd.Flags().Changed("from") && o.from == "":
		return errors.New("--from names no file: name a topology, or leave it out to start from empty clusters")
	}
	return o.checkLoss(cmd)
}

func (o rehearseOptions) checkLoss(cmd *cobra.Command) error {
	switch {
	case cmd.Flags().Changed("lose") && o.lose == "":
		return errors.New("--lose names nothing: name a region, a zone, a replica, or quorate")
	case o.lose != "" && o.everyLoss:
		return errors.New("--every-loss tries what --lose names too: leave out one of them")
	case cmd.Flags().Changed("outage-duration") && o.lose == "" && !o.everyLoss:
		return errors.New("--away says how long something is lost: add --lose or --every-loss")
	case o.away < time.Second || o.away > longestLoss:
		return fmt.Errorf("--away %s: something is lost for 1s to %s", o.away, longestLoss)
	}
	return nil
}

// longestLoss is longer than any region stays away that comes back at all.
const longestLoss = 7 * 24 * time.Hour

// rehearseCmd is one call of `quorate rehearse`.
type rehearseCmd struct{ *app }

func rehearseCommand(a *app) *cobra.Command {
	c := rehearseCmd{a}
	var o rehearseOptions
	var losses []string
	cmd := &cobra.Command{
		Use:   "rehearse [PLAN]",
		Short: "Run a plan on a model of the clusters: how it goes, how long it takes, what may fail meanwhile",
		Long: "rehearse runs what apply would run, with the same engine, on a model of the topology's clusters. It needs no\n" +
			"cluster and no rights, changes nothing, and hours pass in a second. It starts from empty clusters; with --from, from\n" +
			"those that another topology file describes; with a PLAN that `quorate plan -o PLAN` saved, from what that plan found.\n" +
			"The model has the replicas' controllers, names and database; what it cannot know is how long your replicas take to\n" +
			"restart (--restart), and what is special about your clusters: see `quorate preflight`.\n\n" +
			"--replace rehearses `quorate replace` instead: the deployment runs as the topology describes it, and one disk is lost.\n\n" +
			"--lose loses something meanwhile, and starts the same command again until everything is well: a region or a zone by its\n" +
			"name, a replica (use1/bank-0), its node (node:use1/bank-0), or the machine that runs quorate (quorate). STEP is the ID or\n" +
			"the number of a step in the plan; without it, the loss comes when it does the most harm. --every-loss tries each of them\n" +
			"at each step, and shows the worst moment of each.",
		Example: "  quorate rehearse                              # an installation from nothing\n" +
			"  git show main:topology.yaml > before.yaml\n" +
			"  quorate rehearse --from before.yaml           # an upgrade, or more or fewer replicas, before it is merged\n" +
			"  quorate rehearse bank.plan                    # a saved plan\n" +
			"  quorate rehearse --replace use1/bank-2        # a replica whose disk is lost gets a new one\n" +
			"  quorate rehearse --from before.yaml --lose eu # the same, and region eu is lost at the worst moment\n" +
			"  quorate rehearse --from topology.yaml --every-loss   # what may happen while nothing changes",
		Args: atMostOne("a file that `quorate plan -o FILE` saved"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(losses) > 1 {
				return failure.Invalid(errors.New("--lose is there more than once: one thing is lost in a rehearsal"))
			}
			o.lose = strings.Join(losses, "")
			if err := o.check(cmd, args); err != nil {
				return failure.Invalid(err)
			}
			return afterRehearsal(c.rehearse(cmd.Context(), o, strings.Join(args, "")))
		},
	}
	cmd.Flags().StringVar(&o.from, "from", "", "start from what this topology `FILE` describes")
	cmd.Flags().StringVar(&o.replace, "replace", "", "lose the disk of replica `CLUSTER/POD`, and replace it")
	cmd.Flags().DurationVar(&o.restart, "restart-time", 30*time.Second, "how long a replica is away when it is restarted")
	cmd.Flags().StringArrayVar(&losses, "lose", nil, "lose `LOSS[@STEP]` meanwhile: a region, a zone, a replica, its node, or quorate")
	cmd.Flags().BoolVar(&o.everyLoss, "every-loss", false, "try every loss at every step, and show the worst of each")
	cmd.Flags().DurationVar(&o.away, "outage-duration", 10*time.Minute, "how long a region, a zone or a node is lost")
	skipDataVolumeChecksFlag(cmd, a)
	return cmd
}

// modelStart returns the time at which every model begins. It is always the same, so that the same rehearsal prints the same text.
func modelStart() time.Time { return time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC) }

// roomForGarbage is how much garbage a rehearsal may collect, in percent of the memory in use (GOGC). It uses little and
// discards much, so that four times the usual room halves its time.
const roomForGarbage = 400

func (a rehearseCmd) rehearse(ctx context.Context, o rehearseOptions, planFile string) error {
	defer debug.SetGCPercent(debug.SetGCPercent(roomForGarbage))
	scene, err := a.scene(ctx, o, planFile)
	if err != nil {
		return err
	}
	model, in, plan, err := scene.start(ctx)
	if err != nil {
		return err
	}
	losing := o.lose != "" || o.everyLoss
	if err := session.Runnable(plan); err != nil || plan.Empty() && !losing {
		return errors.Join(a.announce(plan), err)
	}
	if a.json() {
		if err := a.announce(plan); err != nil {
			return err
		}
	}
	if losing {
		return a.lose(ctx, scene, plan, o)
	}
	narrator := a.narrator(model, plan, o)
	err = model.Run(ctx, in, plan, "rehearsal", narrator.Event)
	if ctx.Err() != nil { // the state of an interrupted model says nothing
		return notEnded(ctx)
	}
	narrator.End(err)
	return errors.Join(err, faults(model))
}

func notEnded(ctx context.Context) error {
	return fmt.Errorf("the rehearsal did not end: %w", context.Cause(ctx))
}

func (a rehearseCmd) narrator(model *fleet.Fleet, plan *planner.Plan, o rehearseOptions) *view.Rehearsal {
	return view.NewRehearsal(view.Terms{Out: a.out, JSON: a.json(), Style: a.style(), Now: model.Now}, plan, o.restart)
}

// modelled removes what only the model says about the clusters from a plan.
func modelled(plan *planner.Plan) *planner.Plan {
	for i := range plan.Clusters {
		plan.Clusters[i].Version, plan.Clusters[i].Sandbox = "", false
	}
	return plan
}

// noteNameServer notes what the model hides: it answers the replicas' names itself.
func noteNameServer(plan *planner.Plan, topology *regions.Topology) {
	if refusal, missing := planner.NoNameServer(topology); missing {
		plan.Notes = append(plan.Notes, fmt.Sprintf("the model answers the replicas' names, and so does a sandbox; other clusters need "+
			"someone who does, or the plan is refused (%s): %s",
			refusal.Code, refusal.Hint))
	}
}

// afterRehearsal gives advice after a rehearsal that stopped. Unlike a run, the next one cannot continue it.
func afterRehearsal(err error) error {
	switch {
	case exitCode(err) == ExitAborted:
		return failure.Advise(err, "run the same command again; it starts from the beginning")
	case !is[*rollout.Stopped](err):
		return err
	}
	return failure.Advise(err, "fix the cause in the topology, or say with --restart how long your replicas take; then run the same "+
		"command again")
}

// faults returns an error with the rules that the engine broke on the model.
func faults(model *fleet.Fleet) error {
	broken := model.Broken()
	if len(broken) == 0 {
		return nil
	}
	return fmt.Errorf("quorate broke a rule of its own in this rehearsal: do not run this plan, and report it with the topology: %s",
		strings.Join(broken, "; "))
}
