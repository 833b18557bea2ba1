package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/drillprobe"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill/writeaudit"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

type drillOptions struct {
	target                             string
	duration, observe, maxRecoveryTime time.Duration
	probes                             []string
	maxReplicas                        int // 0 means no limit
	write, bypassEndpoints             bool
	requiresAudit                      bool // the user asked for the count of lost writes, which not every profile supports
	maxLostWrites                      int
	expectUnavailable                  bool
	skipBackupCheck                    bool
	fromFile, fullRestart              bool
	isDeclared                         bool // in spec.schedules
	restore                            restoreDrillFlags
	approvalOptions
}

// settingName names a flag in an error. A drill file or a topology has a field of the same name.
func (o drillOptions) settingName(flag string) string {
	switch {
	case o.isDeclared:
		return fmt.Sprintf("field %q", flag)
	case o.fromFile:
		return "--" + flag + " (or its field in the drill file)"
	}
	return "--" + flag
}

// resolveAndValidate reads the drill file, if the argument names one, and returns the drill type.
func (o *drillOptions) resolveAndValidate(cmd *cobra.Command, argument string, now time.Time) (string, error) {
	name, err := resolveDrillArg(cmd, argument)
	if err != nil {
		return "", err
	}
	o.fromFile, o.fullRestart = name != argument, drillTypes()[name].fault == planner.FaultFullRestart
	o.requiresAudit = o.write && (cmd.Flags().Changed("write") || cmd.Flags().Changed("max-lost-writes"))
	if o.fullRestart {
		err = o.validateFullRestart(cmd.Flags())
		o.write, o.target = true, allReplicasTarget
	}
	if name == restoreDrill {
		err = o.completeRestore(cmd.Flags(), now).ErrorOrNil()
	}
	return name, multierror.Append(err, o.validate(), o.rejectOtherTypesFlags(cmd.Flags(), name).ErrorOrNil()).ErrorOrNil()
}

func (o drillOptions) validate() error {
	var problems *multierror.Error
	for _, p := range []struct {
		invalid bool
		text    string
	}{
		{
			o.duration < 10*time.Second || o.duration > maxDrillDuration,
			fmt.Sprintf("%s must be between 10s and %s, not %s", o.settingName("duration"), maxDrillDuration, o.duration),
		},
		{
			o.observe < 0 || o.observe > maxDrillDuration,
			fmt.Sprintf("%s must be between 0s and %s, not %s", o.settingName("observe"), maxDrillDuration, o.observe),
		},
		{
			o.maxRecoveryTime < drillprobe.MinRecoveryTimeObjective, fmt.Sprintf("%s must be at least %s, because %s is too short to "+
				"measure",
				o.settingName("max-recovery-time"), drillprobe.MinRecoveryTimeObjective, o.maxRecoveryTime),
		},
		{o.maxReplicas < 0, o.settingName("max-replicas") + " must not be negative"},
		{o.maxLostWrites < 0, o.settingName("max-lost-writes") + " must not be negative"},
		{o.maxLostWrites > 0 && !o.write, o.settingName("max-lost-writes") + " cannot be combined with --write=false"},
		{o.skipBackupCheck && !o.fullRestart, "--" + flagSkipBackupCheck + " applies only to drill type \"full-restart\""},
	} {
		if p.invalid {
			problems = multierror.Append(problems, errors.New(p.text))
		}
	}
	for _, address := range o.probes {
		if err := drillprobe.ValidateAddress(address); err != nil {
			problems = multierror.Append(problems, fmt.Errorf("%s: %w", o.settingName("probe"), err))
		}
	}
	return problems.ErrorOrNil()
}

const maxDrillDuration = 24 * time.Hour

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
			"    failover-failback  evacuate a region gracefully, then restore it\n" +
			"    full-restart       delete every database pod in all clusters at once\n" +
			"    restore            restore a copy from spec.archive, check it, and delete it\n\n" +
			"restore injects no failure and takes no lock. It reports the recovery time, and how far the copy is behind the live " +
			"database.\n\nAny other drill starts only if the deployment is healthy, and is refused if the database is not expected to " +
			"stay available. During region-loss and zone-loss, no pod can start in the deployment's namespaces in that region or zone. " +
			"partition, dns-loss and api-loss use NetworkPolicies and leave the replicas running. failover-failback works like " +
			"`quorate region evacuate`.\n\n" +
			"full-restart causes an outage, so it requires --expect-unavailable and a recent backup. It always writes test data, " +
			"and passes only if every replica returns with the same volumes, the same database ID and every acknowledged " +
			"write.\n\n" +
			"During the drill, quorate probes the database from each unaffected region, through its endpoint if it has one, and also " +
			"probes each --probe address. It compares the downtime of each with --max-recovery-time. It writes test data, " +
			"and counts the acknowledged writes that were lost, if the profile can. With --write=false, it measures only reads.\n\n" +
			"Press Ctrl-C to end a drill early. If quorate is killed, injected failures expire after one minute; `quorate drill revert` " +
			"removes them immediately. If failover-failback is killed, run `quorate region restore`. To simulate a failure without any " +
			"risk, use `quorate rehearse --lose`.\n\nFILE defines a drill in YAML, and flags override its fields. The field " +
			"drill is the type, and the others have the names of their flags. To repeat a drill, declare it in spec.schedules.drills.",
		Example: "  quorate drill run region-loss --lose eu --max-recovery-time 30s \\\n    --probe https://shop.example.com/healthz\n" +
			"  quorate drill run replica-loss --lose use1/bank-0 --auto-approve\n" +
			"  quorate drill run failover-failback --lose eu\n  quorate drill run full-restart --expect-unavailable\n" +
			"  quorate drill run restore --restore-time random --max-recovery-time 30m\n  quorate drill run eu.drill.yaml --dry-run",
		ValidArgsFunction: cobra.FixedCompletions(drillTypeNames(), cobra.ShellCompDirectiveDefault),
		Args:              exactlyOneArg(drillArgUsage()),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := o.resolveAndValidate(cmd, args[0], a.now())
			if err != nil {
				return failure.InvalidInput(err)
			}
			if name == restoreDrill {
				return c.runRestoreDrill(cmd.Context(), o)
			}
			return c.runDrill(cmd.Context(), name, o)
		},
	}
	o.addFlags(cmd)
	addChangeFlags(cmd, &o.approvalOptions)
	setDryRunUsage(cmd, "show the plan and the expected outcome without changing anything")
	addExpectNodesFlag(cmd, a)
	addBackupCommandFlag(cmd)
	return cmd
}

func (o *drillOptions) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	o.restore.addFlags(flags)
	flags.StringVar(&o.target, "lose", "", "`target` of the failure: a region, an availability zone, or a replica such as use1/bank-0 "+
		"(required, except for full-restart and restore)")
	flags.DurationVar(&o.duration, "duration", 5*time.Minute, "how long the injected failure lasts; ignored for drill types "+
		"\"replica-loss\" and \"full-restart\"")
	flags.DurationVar(&o.observe, "observe", time.Minute, "how long to probe before the failure and after recovery")
	flags.DurationVar(&o.maxRecoveryTime, "max-recovery-time", time.Minute, "recovery time objective (RTO): maximum time from "+
		"the start of the failure until all probes succeed again; restore checks it only if it is set")
	flags.StringArrayVar(&o.probes, "probe", nil, "additional `address` to probe (repeatable). From this machine: "+
		"http://…, https://…, tcp://host:port, dns://server/name and exec:command. From a pod: pod:command, which runs in one replica of "+
		"each unaffected region")
	flags.IntVar(&o.maxReplicas, "max-replicas", 0, "refuse a drill that affects more than `N` replicas; 0 means no limit")
	flags.BoolVar(&o.write, "write", true, "measure commits and count lost writes; --write=false measures only reads")
	flags.BoolVar(&o.bypassEndpoints, "bypass-endpoints", false, "probe the database directly, instead of through spec.endpoints")
	flags.IntVar(&o.maxLostWrites, "max-lost-writes", 0, "number of acknowledged writes that may be lost without failing the drill")
	flags.BoolVar(&o.expectUnavailable, "expect-unavailable", false, "proceed even if the database is expected to become unavailable")
	flags.BoolVar(&o.skipBackupCheck, flagSkipBackupCheck, false, "run a full-restart drill without a backup from the last 24 hours; does "+
		"not override rollout.requireBackup")
}

func (a drillCmd) runDrill(ctx context.Context, name string, o drillOptions) error {
	loss, err := a.resolveTarget(ctx, name, o)
	if err != nil {
		return err
	}
	var p preparedPlan
	var result session.DrillMeasurement
	var evacuates, expected string
	prompt := "Inject a real failure into " + loss.Title() + "? Only 'yes' is accepted: "
	if o.fullRestart {
		prompt = "To delete every database pod of " + loss.Title() + " and cause an outage, type the deployment's name: "
	}
	err = a.planAndRun(ctx, changeRequest{
		approvalOptions: o.approvalOptions, prompt: prompt, confirmByName: o.fullRestart,
		buildPlan: func(ctx context.Context) (_ preparedPlan, err error) {
			p.clusters, p.observed, err = a.session.LoadAndObserve(ctx, false, session.EnableVoterQuery, session.EnableCertMountChecks)
			if err != nil {
				return p, err
			}
			p.clusters.IsMaintenance, p.clusters.Drill = true, &result
			a.allowExternalPrograms(!o.dryRun && a.session.Job == nil)(p.clusters)
			if result.Probes, err = buildDrillProbes(p.clusters, loss, o); err != nil {
				return p, failure.InvalidInput(err)
			}
			result.Auditor = newWriteAuditor(p.clusters, loss, o)
			p.clusters.ProbeThroughEndpoints(ctx, &result, p.observed,
				session.EndpointProbeOptions{Lost: loss.Replicas, Write: o.write, DeletesAll: o.fullRestart, Bypass: o.bypassEndpoints})
			spec, err := p.clusters.PrepareDrill(ctx, newDrillSpec(drillTypes()[name], loss, o), p.observed)
			if err != nil {
				return p, err
			}
			evacuates = spec.Evacuates
			p.plan = p.clusters.BuildPlan(ctx, p.observed, func(in planner.Input) *planner.Plan { return planner.BuildDrill(in, spec) })
			return p, nil
		},
		extraCheck: func(ctx context.Context, p preparedPlan) error {
			expected = a.predictOutcome(ctx, p.clusters, drillTypes()[name].fault, loss, o)
			return nil
		},
		afterApproval: func() error { return p.clusters.PrepareEndpointProbes(ctx, &result) },
	})
	if result.HeldLock { // otherwise another drill may be using them
		p.clusters.DeleteProbePolicies(ctx, &result)
	}
	if result.Run == "" {
		return err // the run never started
	}
	err = a.failBackIfAborted(ctx, p.clusters, p.plan, evacuates, err)
	if result.Times.Struck.IsZero() {
		return err // no failure was injected
	}
	return a.recordVerdict(ctx, p, name, expected, o, result, err)
}

// resolveTarget returns the failure to inject, and enforces --max-replicas.
func (a drillCmd) resolveTarget(ctx context.Context, name string, o drillOptions) (simulator.Failure, error) {
	declared, err := a.session.ReadTopology(ctx)
	if err != nil {
		return simulator.Failure{}, err
	}
	return findLimitedDrillTarget(declared.Topology, name, o)
}

func findLimitedDrillTarget(t *regions.Topology, name string, o drillOptions) (simulator.Failure, error) {
	loss, err := findDrillTarget(t, name, o.target)
	if err == nil && o.maxReplicas > 0 && len(loss.Replicas) > o.maxReplicas {
		err = fmt.Errorf("this drill would affect %d replicas, but %s allows only %d", len(loss.Replicas), o.settingName("max-replicas"),
			o.maxReplicas)
	}
	if err != nil {
		return loss, failure.InvalidInput(err)
	}
	return loss, nil
}

// newWriteAuditor returns an auditor that writes through an unaffected replica or, in a full restart, the first one. It returns nil
// if there are no test writes.
func newWriteAuditor(w *session.Clusters, loss simulator.Failure, o drillOptions) *writeaudit.Auditor {
	for _, r := range w.Topology.MemberReplicas() {
		if o.write && w.DrillDatabase().SupportsWriteAudit() && (o.fullRestart || !slices.Contains(loss.Replicas, r.ID)) {
			return w.DrillDatabase().NewWriteAuditor(r.ID)
		}
	}
	return nil
}

// buildDrillProbes returns a database probe for each unaffected region, and the probes for the --probe addresses. A full restart
// probes from every region.
func buildDrillProbes(w *session.Clusters, loss simulator.Failure, o drillOptions) ([]drillprobe.Probe, error) {
	database := w.DrillDatabase()
	if o.fullRestart {
		if !database.SupportsWriteAudit() {
			return nil, nil // the plan is refused
		}
		database.ProbesDeletedPods, loss.Replicas = true, nil
	}
	probes := database.DefaultProbes(loss.Replicas, o.maxRecoveryTime)
	var problems *multierror.Error
	for _, address := range o.probes {
		more, err := database.ProbesForAddress(loss.Replicas, address, o.maxRecoveryTime)
		if err != nil {
			problems = multierror.Append(problems, fmt.Errorf("--probe: %w", err))
		}
		probes = append(probes, more...)
	}
	if o.requiresAudit && !database.SupportsWriteAudit() {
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

// predictOutcome simulates the failure, and prints and returns the expected outcome. DNS and API faults are not simulated, because the
// replicas keep running and can still reach each other.
func (a drillCmd) predictOutcome(ctx context.Context, w *session.Clusters, fault planner.Fault, loss simulator.Failure,
	o drillOptions,
) string {
	if fault == planner.FaultDNS || fault == planner.FaultAPI {
		const expected = "The replicas keep running, and clients are unaffected as long as no replica restarts."
		fmt.Fprintln(a.err, "Expected: "+expected)
		return expected
	}
	if o.fullRestart {
		const expected = "The database is unavailable until a quorum of replicas has restarted."
		fmt.Fprintln(a.err, "Expected: "+expected)
		return expected
	}
	var expected simulator.ScenarioOutcome
	wanted, err := a.session.SimulationInput(w.Deployment)
	if err == nil {
		s := rehearsalScenario{desired: wanted, initial: &wanted, initialFile: "the topology", restartTime: 30 * time.Second}
		expected, err = simulateFailure(ctx, s, simulator.FailureScenario{Loss: loss, Away: o.duration})
	}
	switch {
	case err == nil:
		view.WriteSimulatedFailure(a.err, a.stderrStyle(), expected)
		return view.DescribeAvailability(expected)
	case ctx.Err() == nil:
		fmt.Fprintf(a.err, "note: the expected outcome is unknown, because simulating the drill failed: %v\n", err)
	}
	return ""
}
