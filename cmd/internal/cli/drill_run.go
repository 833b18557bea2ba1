package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/drills"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/report"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/regions"
)

// drillOptions are the flags of drill run.
type drillOptions struct {
	lose                   string
	lasts, watch, recovers time.Duration
	asks                   []string
	most                   int // replicas that the drill may hit; 0: any number
	writes                 bool
	writesLost             int
	unavailable            bool
	consent
}

func (o drillOptions) check() error {
	var problems *multierror.Error
	for _, p := range []struct {
		wrong bool
		text  string
	}{
		{o.lasts < 10*time.Second || o.lasts > longestDrill, fmt.Sprintf("--lasts %s: a drill lasts 10s to %s", o.lasts, longestDrill)},
		{o.watch < 0 || o.watch > longestDrill, fmt.Sprintf("--watch %s: everything is watched for 0s to %s", o.watch, longestDrill)},
		{
			o.recovers < drills.ShortestAim, fmt.Sprintf("--recover %s: a drill measures times of %s and more", o.recovers,
				drills.ShortestAim),
		},
		{o.most < 0, fmt.Sprintf("--at-most %d: name a number of replicas", o.most)},
		{o.writesLost < 0, fmt.Sprintf("--writes-lost %d: name a number of writes", o.writesLost)},
		{o.writesLost > 0 && !o.writes, "--writes-lost is about writes that the drill makes: add --write"},
	} {
		if p.wrong {
			problems = multierror.Append(problems, errors.New(p.text))
		}
	}
	return problems.ErrorOrNil()
}

// longestDrill is longer than anybody watches a drill.
const longestDrill = 24 * time.Hour

func drillRunCommand(a *app) *cobra.Command {
	c := drillCmd{a}
	var o drillOptions
	names := presetNames()
	cmd := &cobra.Command{
		Use:   "run " + strings.Join(names, "|") + "|FILE",
		Short: "Lose a region, a zone or a replica, and measure until everything is well again",
		Long: "run ends the processes of the replicas in a region or a zone, and lets none of them start for a while; of a replica it\n" +
			"only ends the process. partition, dns-loss and api-loss let them run, and keep the other regions, all name servers or\n" +
			"the Kubernetes API from them, by NetworkPolicies. failover-failback empties a region in good order, as `quorate region\n" +
			"evacuate` does, and restores it. A drill begins only while all is well, and is refused where the database is not\n" +
			"expected to survive it.\n\n" +
			"Meanwhile the database is asked in a replica of every region that stays, and so is everything that you name with --ask.\n" +
			"The answer is how long each of them got none, and whether that is within --recover. With --write it also writes to the\n" +
			"database, once a second, and counts acknowledged writes that are gone at the end.\n\n" +
			"While a region or a zone is away, no pod starts in the deployment's namespaces there. What a drill breaks ends by itself\n" +
			"a minute after quorate died; `quorate drill revert` ends it at once. Interrupt the drill to end it early. After\n" +
			"failover-failback was killed, `quorate region restore` brings the region back. `quorate rehearse --lose` shows the same\n" +
			"on a model, without any risk.\n\n" +
			"A FILE has a drill written down, in YAML: its name as `drill`, and the other flags by their names. Flags of the command\n" +
			"line come before those of the file.",
		Example: "  quorate drill run region-loss --lose eu --ask https://shop.example.com/healthz --recover 30s\n" +
			"  quorate drill run replica-loss --lose use1/bank-0 --auto-approve\n" +
			"  quorate drill run failover-failback --lose eu --write\n" +
			"  quorate drill run eu.drill.yaml --dry-run",
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return names, cobra.ShellCompDirectiveDefault
		},
		Args: exactlyOne(drillArgument()),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := drillNamed(cmd, args[0])
			if err == nil {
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
	dryRunShows(cmd, "show the plan and what is expected, and change nothing")
	expectNodesFlag(cmd, a)
	backupCommandFlag(cmd)
	return cmd
}

func (o *drillOptions) flags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&o.lose, "lose", "", "`what` is lost: the name of a region or a zone, or a replica as in use1/bank-0 (needed)")
	flags.DurationVar(&o.lasts, "duration", 5*time.Minute, "how long it lasts, other than replica-loss")
	flags.DurationVar(&o.watch, "observe", time.Minute, "how long everything is watched before, and once it is whole again")
	flags.DurationVar(&o.recovers, "max-recovery-time", time.Minute, "how long after the loss everybody has to get answers again")
	flags.StringArrayVar(&o.asks, "probe", nil, "ask this `address` too, from this machine: http://…, https://…, tcp://host:port, "+
		"dns://server/name or exec:command; pod:command is run in a replica of each region that stays (repeatable)")
	flags.IntVar(&o.most, "max-replicas", 0, "refuse a drill that strikes more than `N` replicas; 0: any number")
	flags.BoolVar(&o.writes, "write", false, "write to the database too, and count acknowledged writes that are gone at the end")
	flags.IntVar(&o.writesLost, "max-lost-writes", 0, "how many acknowledged writes may be gone")
	flags.BoolVar(&o.unavailable, "expect-unavailable", false, "go on where the database is not expected to survive it")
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
		consent: o.consent, question: "Lose " + loss.Title() + " for real? Only 'yes' does it: ",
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
			wanted, err := session.PrepareDrill(ctx, p.w, drillOf(presets()[name], loss, o), p.observed)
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
		return err // there was no run
	}
	err = a.failback(ctx, p.w, p.plan, evacuates, err)
	if found.Times.Struck.IsZero() {
		return err // there was no drill
	}
	return a.judge(ctx, p.w, name, expected, o, found, err)
}

// loss returns what the drill should take away, if that is allowed.
func (a drillCmd) loss(ctx context.Context, name string, o drillOptions) (fleet.Loss, error) {
	read, err := a.session.Declare(ctx)
	if err != nil {
		return fleet.Loss{}, err
	}
	loss, err := lossFor(read.Topology, name, o.lose)
	if err == nil && o.most > 0 && len(loss.Replicas) > o.most {
		err = fmt.Errorf("--at-most %d: this drill would strike %d replicas", o.most, len(loss.Replicas))
	}
	if err != nil {
		return loss, failure.Invalid(err)
	}
	return loss, nil
}

// audited returns the replica through which the drill writes, or nil if it does not write.
func audited(w *session.Clusters, loss fleet.Loss, o drillOptions) *regions.ReplicaID {
	for _, r := range w.Topology.Replicas() {
		if o.writes && !slices.Contains(loss.Replicas, r.ID) {
			return &r.ID
		}
	}
	return nil
}

// judge ends a drill with a verdict, which the clusters record.
func (a drillCmd) judge(
	ctx context.Context, w *session.Clusters, name, expected string, o drillOptions, found session.Drilled, failed error,
) error {
	if failed != nil {
		found.Aborted = failed.Error()
	}
	aims := drill.Objectives{Recover: o.recovers, Lost: o.writesLost, Lasts: o.lasts}
	if presets()[name].fault == planner.FaultRestart {
		aims.Lasts = 0
	}
	verdict, reasons := drill.Judge(aims, found.Finding)
	record, note := drillRecord(name, verdict, o, found), drillNote(session.Who(a.session), o, found)
	sentence := drill.Sentence(record, note)
	a.reports.Drill(report.Drill{
		Sentence: sentence, Drill: name, Run: found.Run, Who: note.Who, Lost: o.lose, Verdict: verdict, Reasons: reasons,
		Expected: expected, Aim: o.recovers, Times: found.Times, Accounts: found.Accounts,
		Writes: found.Writes,
	})
	view.Drill(view.Terms{Out: a.out, JSON: a.json(), Style: a.style()}, sentence, verdict, reasons, found.Finding)
	session.KeepDrill(context.WithoutCancel(ctx), w, record, note)
	if failed != nil {
		return failed
	}
	if verdict != drill.Passed {
		return failure.Advise(failedDrill{verdict}, "see above who got no answer, and for how long; `quorate rehearse --lose` tries "+
			"other layouts without any risk")
	}
	return nil
}

func drillRecord(name string, verdict drill.Verdict, o drillOptions, found session.Drilled) regions.DrillRecord {
	recovered := drill.Recovered(found.Accounts, found.Times)
	out := regions.DrillRecord{
		Run: found.Run, Began: found.Times.Begun.UTC(), Drill: name, Lost: o.lose, Verdict: string(verdict),
		Least: recovered.Least, Most: recovered.Most, Never: recovered.Never, Aim: o.recovers,
	}
	if found.Writes != nil && found.Writes.Unread == "" {
		out.WritesLost = &found.Writes.Lost
	}
	return out
}

func drillNote(who string, o drillOptions, found session.Drilled) regions.DrillNote {
	out := regions.DrillNote{Run: found.Run, Who: who, Asked: regions.AskedDatabase}
	out.Gap, out.Failed = drill.Gap(found.Accounts, found.Times)
	if len(o.asks) > 0 {
		out.Asked = regions.AskedMore
	}
	if found.Writes != nil {
		out.Audited, out.Acknowledged = true, found.Writes.Acknowledged
	}
	return out
}

// failedDrill is the error for a drill that did not pass. The view has printed why.
type failedDrill struct{ verdict drill.Verdict }

func (f failedDrill) Error() string { return "the drill " + f.verdict.String() }

// probesFor returns probes that ask the database in every region that stays, and the given addresses from this machine.
func probesFor(w *session.Clusters, loss fleet.Loss, o drillOptions) ([]drills.Probe, error) {
	probes := w.Database().Probes(loss.Replicas, o.recovers)
	var problems *multierror.Error
	for _, address := range o.asks {
		more, err := w.Database().ProbesOf(loss.Replicas, address, o.recovers)
		if err != nil {
			problems = multierror.Append(problems, fmt.Errorf("--ask: %w", err))
		}
		probes = append(probes, more...)
	}
	if o.writes && !w.Database().Audits() {
		problems = multierror.Append(problems, errors.New("--write: profile "+w.Topology.Spec.Profile+
			" does not know how to write to the database"))
	}
	if err := problems.ErrorOrNil(); err != nil {
		return nil, err
	}
	if len(probes) == 0 {
		return nil, errors.New("nobody would notice: profile " + w.Topology.Spec.Profile +
			" knows no question for the database, so name an address with --ask")
	}
	return probes, nil
}

// expect rehearses the loss on a model of the topology, and says how that ended. With some faults the replicas run on and still
// reach one another; then there is nothing to rehearse.
func (a drillCmd) expect(ctx context.Context, w *session.Clusters, fault planner.Fault, loss fleet.Loss, o drillOptions) string {
	if fault == planner.FaultNames || fault == planner.FaultAPI {
		const expected = "The replicas run on, and nobody notices as long as none of them restarts."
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
		fmt.Fprintf(a.err, "note: nobody knows what to expect, since the same could not be rehearsed on a model: %v\n", err)
	}
	return ""
}
