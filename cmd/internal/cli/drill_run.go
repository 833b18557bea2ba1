package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/drills"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/regions"
)

type drillOptions struct {
	lose                   string
	lasts, watch, recovers time.Duration
	asks                   []string
	most                   int // 0 means no limit
	writes                 bool
	writesLost             int
	unavailable            bool
	fromFile               bool
	consent
}

// settingName names a flag in an error. If the drill comes from a file, it also names the file's field for that flag.
func (o drillOptions) settingName(flag string) string {
	if o.fromFile {
		return fmt.Sprintf("--%s (field %q in the drill file)", flag, drillField(flag))
	}
	return "--" + flag
}

func (o drillOptions) check() error {
	var problems *multierror.Error
	for _, p := range []struct {
		wrong bool
		text  string
	}{
		{
			o.lasts < 10*time.Second || o.lasts > longestDrill,
			fmt.Sprintf("%s must be between 10s and %s, not %s", o.settingName("duration"), longestDrill, o.lasts),
		},
		{
			o.watch < 0 || o.watch > longestDrill,
			fmt.Sprintf("%s must be between 0s and %s, not %s", o.settingName("observe"), longestDrill, o.watch),
		},
		{
			o.recovers < drills.ShortestAim, fmt.Sprintf("%s must be at least %s, because %s is too short to measure",
				o.settingName("max-recovery-time"), drills.ShortestAim, o.recovers),
		},
		{o.most < 0, o.settingName("max-replicas") + " must not be negative"},
		{o.writesLost < 0, o.settingName("max-lost-writes") + " must not be negative"},
		{o.writesLost > 0 && !o.writes, o.settingName("max-lost-writes") + " requires --write"},
	} {
		if p.wrong {
			problems = multierror.Append(problems, errors.New(p.text))
		}
	}
	return problems.ErrorOrNil()
}

const longestDrill = 24 * time.Hour

func drillRunCommand(a *app) *cobra.Command {
	c := drillCmd{a}
	var o drillOptions
	cmd := &cobra.Command{
		Use:   "run TYPE|FILE",
		Short: "Inject a failure and measure downtime and recovery",
		Long: "Inject a real failure into the running database, and measure the downtime until it recovers. TYPE is one of:\n\n" +
			"    region-loss        stop the replicas in a region, and keep them down\n" +
			"    zone-loss          stop the replicas in a zone, and keep them down\n" +
			"    replica-loss       terminate the process of one replica\n" +
			"    partition          isolate a region from the other regions\n" +
			"    dns-loss           block a region's access to all DNS servers\n" +
			"    api-loss           block a region's access to the Kubernetes API\n" +
			"    failover-failback  evacuate a region gracefully, then restore it\n\n" +
			"A drill starts only if the deployment is healthy, and is refused if the database is not expected to stay available. During " +
			"region-loss and zone-loss, no pod can start in the deployment's namespaces in that region or zone. partition, dns-loss and " +
			"api-loss use NetworkPolicies and leave the replicas running. failover-failback works like `quorate region evacuate`.\n\n" +
			"During the drill, quorate probes the database from one replica in each unaffected region, and also probes each --probe " +
			"address. It reports the downtime of each, and compares it with --max-recovery-time. With --write, it also writes to the " +
			"database once per second, and counts the acknowledged writes that were lost.\n\n" +
			"Press Ctrl-C to end a drill early. If quorate is killed, injected failures expire after one minute; `quorate drill revert` " +
			"removes them immediately. If failover-failback is killed, run `quorate region restore`. To simulate a failure without any " +
			"risk, use `quorate rehearse --lose`.\n\nFILE defines a drill in YAML, and flags override its fields. The fields are drill " +
			"(the type), lose, write, expect-nodes, expect-unavailable, ask (--probe), at-most (--max-replicas), lasts (--duration), " +
			"recover (--max-recovery-time), watch (--observe) and writes-lost (--max-lost-writes).",
		Example: "  quorate drill run region-loss --lose eu --max-recovery-time 30s \\\n    --probe https://shop.example.com/healthz\n" +
			"  quorate drill run replica-loss --lose use1/bank-0 --auto-approve\n" +
			"  quorate drill run failover-failback --lose eu --write\n  quorate drill run eu.drill.yaml --dry-run",
		ValidArgsFunction: cobra.FixedCompletions(presetNames(), cobra.ShellCompDirectiveDefault),
		Args:              exactlyOne(drillArgument()),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := drillNamed(cmd, args[0])
			if err == nil {
				o.fromFile = name != args[0]
				err = o.check()
			}
			if err != nil {
				return failure.Invalid(err)
			}
			return c.run(cmd.Context(), name, o)
		},
	}
	o.flags(cmd)
	changeFlags(cmd, &o.consent)
	dryRunShows(cmd, "show the plan and the expected outcome without changing anything")
	expectNodesFlag(cmd, a)
	backupCommandFlag(cmd)
	return cmd
}

func (o *drillOptions) flags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&o.lose, "lose", "", "`target` of the failure: a region, an availability zone, or a replica such as use1/bank-0 "+
		"(required)")
	flags.DurationVar(&o.lasts, "duration", 5*time.Minute, "how long the injected failure lasts; ignored for drill type \"replica-loss\"")
	flags.DurationVar(&o.watch, "observe", time.Minute, "how long to probe before the failure and after recovery")
	flags.DurationVar(&o.recovers, "max-recovery-time", time.Minute, "recovery time objective (RTO): maximum time from the start of the "+
		"failure until all probes succeed again")
	flags.StringArrayVar(&o.asks, "probe", nil, "additional `address` to probe (repeatable). These are probed from this machine: "+
		"http://…, https://…, tcp://host:port, dns://server/name and exec:command. pod:command runs in one replica of each unaffected "+
		"region")
	flags.IntVar(&o.most, "max-replicas", 0, "refuse a drill that affects more than `N` replicas; 0 means no limit")
	flags.BoolVar(&o.writes, "write", false, "write to the database during the drill, and count lost acknowledged writes")
	flags.IntVar(&o.writesLost, "max-lost-writes", 0, "number of acknowledged writes that may be lost without failing the drill")
	flags.BoolVar(&o.unavailable, "expect-unavailable", false, "proceed even if the database is expected to become unavailable")
}

func (a drillCmd) run(ctx context.Context, name string, o drillOptions) error {
	loss, err := a.loss(ctx, name, o)
	if err != nil {
		return err
	}
	var p planned
	var found session.Drilled
	var evacuates, expected string
	err = a.change(ctx, change{
		consent: o.consent, question: "Inject a real failure into " + loss.Title() + "? Only 'yes' is accepted: ",
		plan: func(ctx context.Context) (_ planned, err error) {
			if p.w, p.observed, err = a.session.Look(ctx, false, session.CountVoters); err != nil {
				return p, err
			}
			p.w.Aside, p.w.Drilled = true, &found
			a.programs(!o.dryRun)(p.w)
			if found.Probes, err = probesFor(p.w, loss, o); err != nil {
				return p, failure.Invalid(err)
			}
			found.Audited = audited(p.w, loss, o)
			wanted, err := p.w.PrepareDrill(ctx, drillOf(presets()[name], loss, o), p.observed)
			if err != nil {
				return p, err
			}
			evacuates, p.plan = wanted.Evacuates, planner.BuildDrill(p.w.Input(p.observed), wanted)
			return p, nil
		},
		check: func(ctx context.Context, p planned) error {
			expected = a.expect(ctx, p.w, presets()[name].fault, loss, o)
			return nil
		},
	})
	if found.Run == "" {
		return err // the run never started
	}
	err = a.failback(ctx, p.w, p.plan, evacuates, err)
	if found.Times.Struck.IsZero() {
		return err // no failure was injected
	}
	return a.judge(ctx, p.w, name, expected, o, found, err)
}

// loss returns the failure to inject, and enforces --max-replicas.
func (a drillCmd) loss(ctx context.Context, name string, o drillOptions) (fleet.Loss, error) {
	read, err := a.session.Declare(ctx)
	if err != nil {
		return fleet.Loss{}, err
	}
	loss, err := lossFor(read.Topology, name, o.lose)
	if err == nil && o.most > 0 && len(loss.Replicas) > o.most {
		err = fmt.Errorf("this drill would affect %d replicas, but %s allows only %d", len(loss.Replicas), o.settingName("max-replicas"),
			o.most)
	}
	if err != nil {
		return loss, failure.Invalid(err)
	}
	return loss, nil
}

// audited returns an unaffected replica through which to send test writes, or nil without --write.
func audited(w *session.Clusters, loss fleet.Loss, o drillOptions) *regions.ReplicaID {
	for _, r := range w.Topology.Replicas() {
		if o.writes && !slices.Contains(loss.Replicas, r.ID) {
			return &r.ID
		}
	}
	return nil
}

// probesFor returns a database probe for each unaffected region, and the probes for the --probe addresses.
func probesFor(w *session.Clusters, loss fleet.Loss, o drillOptions) ([]drills.Probe, error) {
	probes := w.Database().Probes(loss.Replicas, o.recovers)
	var problems *multierror.Error
	for _, address := range o.asks {
		more, err := w.Database().ProbesOf(loss.Replicas, address, o.recovers)
		if err != nil {
			problems = multierror.Append(problems, fmt.Errorf("--probe: %w", err))
		}
		probes = append(probes, more...)
	}
	if o.writes && !w.Database().Audits() {
		problems = multierror.Append(problems, errors.New("--write is not supported: profile \""+w.Topology.Spec.Profile+
			"\" does not define a test write"))
	}
	if err := problems.ErrorOrNil(); err != nil {
		return nil, err
	}
	if len(probes) == 0 {
		return nil, errors.New("cannot measure downtime: profile \"" + w.Topology.Spec.Profile + "\" does not define a database probe. " +
			"Specify an address to probe with --probe")
	}
	return probes, nil
}

// expect simulates the failure, and prints and returns the expected outcome. DNS and API faults are not simulated, because the replicas
// keep running and can still reach each other.
func (a drillCmd) expect(ctx context.Context, w *session.Clusters, fault planner.Fault, loss fleet.Loss, o drillOptions) string {
	if fault == planner.FaultNames || fault == planner.FaultAPI {
		const expected = "The replicas keep running, and clients are unaffected as long as no replica restarts."
		fmt.Fprintln(a.err, "Expected: "+expected)
		return expected
	}
	wanted := w.Wanted()
	s := scene{wanted: wanted, before: &wanted, file: "the topology", restart: 30 * time.Second}
	expected, err := try(ctx, s, fleet.Trial{Loss: loss, Away: o.lasts})
	switch {
	case err == nil:
		view.Expected(a.err, a.narrationStyle(), expected)
		return view.Service(expected)
	case ctx.Err() == nil:
		fmt.Fprintf(a.err, "note: the expected outcome is unknown, because simulating the drill failed: %v\n", err)
	}
	return ""
}
