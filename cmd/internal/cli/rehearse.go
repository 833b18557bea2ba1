package cli

import (
	"cmp"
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
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

type rehearseOptions struct {
	from           string // a topology file; empty means empty clusters
	replace        string // CLUSTER/POD; empty simulates an apply
	restartTime    time.Duration
	lose           string // LOSS[@STEP]; empty injects no failure
	everyLoss      bool
	outageDuration time.Duration
	recovery       recoveryOptions
}

func (o rehearseOptions) validate(cmd *cobra.Command, args []string) error {
	switch {
	case o.restartTime < time.Second || o.restartTime > time.Hour:
		return fmt.Errorf("--restart-time %s is out of range: must be between 1s and 1h", o.restartTime)
	case cmd.Flags().Changed("replace") && !strings.Contains(o.replace, "/"):
		return errors.New("--replace requires one replica as CLUSTER/POD, such as use1/bank-2")
	case o.replace != "" && (cmd.Flags().Changed("from") || len(args) > 0):
		return errors.New("--replace cannot be combined with --from or a saved plan, because a replacement is always simulated from the " +
			"current topology")
	case cmd.Flags().Changed("from") && len(args) > 0:
		return errors.New("--from cannot be combined with a saved plan, which already contains the starting state")
	case cmd.Flags().Changed("from") && o.from == "":
		return errors.New("--from is empty: specify a topology file, or omit the flag to start from empty clusters")
	}
	return cmp.Or(o.recovery.validate(cmd, args), o.validateFailureFlags(cmd))
}

func (o rehearseOptions) validateFailureFlags(cmd *cobra.Command) error {
	switch {
	case cmd.Flags().Changed("lose") && o.lose == "":
		return errors.New("--lose is empty: specify a region, an availability zone, a replica, a replica's node, or \"quorate\" (the " +
			"machine that runs quorate)")
	case o.lose != "" && o.everyLoss:
		return errors.New("--lose and --every-loss cannot be used together")
	case cmd.Flags().Changed("outage-duration") && o.lose == "" && !o.everyLoss:
		return errors.New("--outage-duration requires --lose or --every-loss")
	case o.outageDuration < time.Second || o.outageDuration > maxOutageDuration:
		return fmt.Errorf("--outage-duration %s is out of range: must be between 1s and %s", o.outageDuration, maxOutageDuration)
	}
	return nil
}

const maxOutageDuration = 7 * 24 * time.Hour

type rehearseCmd struct{ *app }

func rehearseCommand(a *app) *cobra.Command {
	c := rehearseCmd{a}
	var o rehearseOptions
	var losses []string
	cmd := &cobra.Command{
		Use:   "rehearse [PLAN]",
		Short: "Simulate a rollout or a failure without touching any cluster",
		Long: "Simulate a rollout to see its steps, duration and fault tolerance.\n\n" +
			"rehearse runs the same engine as apply against simulated clusters. It needs no cluster access, changes nothing, and " +
			"simulates hours in about a second. By default it starts from empty clusters. With --from, it starts from the state that " +
			"another topology file describes. With a PLAN saved by `quorate plan -o PLAN`, it starts from the state recorded in that " +
			"plan.\n\nThe simulator covers the StatefulSet controllers, DNS and the database. It cannot know how long your replicas " +
			"take to restart (set --restart-time), or how your clusters are configured (use `quorate preflight`).\n\n" +
			"rehearse has the refusals of apply that need no live cluster or image, and takes the same override flags, such as " +
			"--allow-removal. The regions in --exclude-region are unreachable.\n\n" +
			"--replace simulates `quorate replace` instead: the deployment matches the topology, and one replica loses its volume.\n\n" +
			"--restore and --recover simulate `quorate backup restore` and `quorate recover` for a deployment that matches the " +
			"topology. The regions in --lost are unreachable and never return.\n\n" +
			"--lose injects a simulated failure, and re-runs the command until the deployment has recovered. LOSS is the name of a " +
			"region or availability zone, a replica (use1/bank-0), a replica's node (node:use1/bank-0), or the machine that runs " +
			"quorate (quorate). STEP is the ID or number of a plan step; by default, it is the worst possible step. The failure occurs " +
			"at the worst moment of that step. --every-loss simulates each of these failures at each step, and shows the worst case " +
			"for each failure.",
		Example: "  # Simulate a new installation\n  quorate rehearse\n\n  # Simulate an upgrade or a scaling change before merging it\n" +
			"  git show main:topology.yaml > before.yaml\n  quorate rehearse --from before.yaml\n\n" +
			"  # Simulate the same change with an outage of region eu at the worst step\n" +
			"  quorate rehearse --from before.yaml --lose eu\n\n  # Simulate a saved plan\n  quorate rehearse bank.plan\n\n" +
			"  # Simulate replacing a replica that has lost its volume\n  quorate rehearse --replace use1/bank-0\n\n" +
			"  # Simulate recovering from the loss of two regions\n  quorate rehearse --recover --lost eu,us-west\n\n" +
			"  # Simulate every failure in steady state\n  quorate rehearse --from topology.yaml --every-loss",
		Args: atMostOneArg("at most one saved plan"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(losses) > 1 {
				return failure.InvalidInput(errors.New("--lose can be specified only once: each simulation injects one failure"))
			}
			o.lose = strings.Join(losses, "")
			if err := o.validate(cmd, args); err != nil {
				return failure.InvalidInput(err)
			}
			return addRehearsalHint(c.rehearse(cmd.Context(), o, strings.Join(args, "")))
		},
	}
	cmd.Flags().StringVar(&o.from, "from", "", "start from the state that this topology `FILE` describes")
	cmd.Flags().StringVar(&o.replace, "replace", "", "simulate replacing replica `CLUSTER/POD` after it loses its volume")
	cmd.Flags().DurationVar(&o.restartTime, "restart-time", 30*time.Second, "simulated time that a replica takes to restart")
	cmd.Flags().StringArrayVar(&losses, "lose", nil, "failure to simulate, as `LOSS[@STEP]`. LOSS is a region, an availability zone, a "+
		"replica, a replica's node, or \"quorate\" (the machine that runs quorate). STEP is the plan step at which the failure occurs")
	cmd.Flags().BoolVar(&o.everyLoss, "every-loss", false, "simulate every failure at every step, and show the worst case of each")
	cmd.Flags().DurationVar(&o.outageDuration, "outage-duration", 10*time.Minute, "simulated duration of a region, zone or node outage")
	o.recovery.addFlags(cmd)
	addPlanFlags(cmd, a)
	addAssumeSafeFlag(cmd)
	return cmd
}

// simulationStartTime is fixed, so that the output of a rehearsal is reproducible.
func simulationStartTime() time.Time { return time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC) }

// simulationGCPercent is the GOGC value during a rehearsal. The simulator has a small heap and allocates heavily, so four times the default
// halves its run time.
const simulationGCPercent = 400

func (a rehearseCmd) rehearse(ctx context.Context, o rehearseOptions, planFile string) error {
	defer debug.SetGCPercent(debug.SetGCPercent(simulationGCPercent))
	scenario, err := a.loadScenario(ctx, o, planFile)
	if err != nil {
		return err
	}
	sim, in, plan, err := scenario.newSimulation(ctx)
	if err != nil {
		return err
	}
	plan.Notes = append(plan.Notes, scenario.assumptions()...)
	injectsFailure := o.lose != "" || o.everyLoss
	if err := session.CheckPlanRunnable(plan); err != nil || plan.Empty() && !injectsFailure {
		return errors.Join(a.showPlan(plan), err)
	}
	if a.wantsJSON() {
		if err := a.showPlan(plan); err != nil {
			return err
		}
	}
	if injectsFailure {
		return a.rehearseFailures(ctx, scenario, plan, o)
	}
	printer := view.NewRehearsalReport(a.rehearsalOutput(sim), plan, o.restartTime)
	trace, err := sim.TraceRun(ctx, in, plan, printer.Event)
	if ctx.Err() != nil { // the state of an interrupted simulation is meaningless
		return simulationAbortedError(ctx)
	}
	printer.Finish(trace, err)
	return errors.Join(err, invariantViolationError(sim))
}

func simulationAbortedError(ctx context.Context) error {
	return fmt.Errorf("the simulation did not finish: %w", context.Cause(ctx))
}

func (a rehearseCmd) rehearsalOutput(sim *simulator.Simulator) view.OutputOptions {
	return view.OutputOptions{Out: a.out, JSON: a.wantsJSON(), Style: a.stdoutStyle(), Now: sim.Now}
}

// clearSimulatedClusterInfo removes the Kubernetes version and sandbox flag from a plan, because they describe only the simulator.
func clearSimulatedClusterInfo(plan *planner.Plan) *planner.Plan {
	for i := range plan.Clusters {
		plan.Clusters[i].Version, plan.Clusters[i].Sandbox = "", false
	}
	return plan
}

// noteMissingDNSServer adds a note if real clusters would have no DNS server. The simulator hides that problem by providing its own.
func noteMissingDNSServer(plan *planner.Plan, topology *regions.Topology) {
	if refusal, missing := planner.MissingDNSServerRefusal(topology); missing {
		plan.Notes = append(plan.Notes, fmt.Sprintf("on real clusters this plan would be refused (%s), because no DNS server is "+
			"configured for the replicas' host names. The simulation continues with a simulated DNS server. Before you apply the plan, "+
			"%s", refusal.Code, refusal.Hint))
	}
}

// addRehearsalHint replaces the hint for a stopped rehearsal, which, unlike a real run, cannot be resumed.
func addRehearsalHint(err error) error {
	switch {
	case exitCode(err) == ExitAborted:
		return failure.WithHint(err, "re-run the command; the simulation restarts from the beginning")
	case !hasErrorType[*rollout.StoppedError](err):
		return err
	}
	return failure.WithHint(err, "this was only a simulation, so no cluster was changed. Fix the cause shown above, then re-run the "+
		"command to simulate from the beginning. If the step timed out, the simulated replicas may start too slowly: set --restart-time "+
		"to the time that your replicas really take")
}

// invariantViolationError returns an error that lists the safety rules that the engine violated in the simulation, or nil.
func invariantViolationError(sim *simulator.Simulator) error {
	violations := sim.Violations()
	if len(violations) == 0 {
		return nil
	}
	return fmt.Errorf("quorate violated one of its safety rules in this simulation: %s. Do not apply this plan. Report this bug, and "+
		"include your topology file", strings.Join(violations, "; "))
}
