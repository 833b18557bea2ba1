package cli

import (
	"context"
	"errors"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/report"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// recordVerdict evaluates a drill against its objectives, prints the verdict and records it in the clusters.
func (a drillCmd) recordVerdict(
	ctx context.Context, p preparedPlan, name, expected string, o drillOptions, result session.DrillMeasurement, runErr error,
) error {
	switch {
	case errors.Is(runErr, rollout.ErrNotRecovered):
		result.NotRecovered = runErr.Error()
	case runErr != nil:
		result.Aborted = runErr.Error()
	}
	objectives := drill.Objectives{Recover: o.maxRecoveryTime, Lost: o.maxLostWrites, Duration: o.duration}
	if drillTypes()[name].fault == planner.FaultRestart || o.fullRestart {
		objectives.Duration = 0
	}
	verdict, reasons := drill.Evaluate(objectives, result.Measurements)
	record, note := newDrillRecord(name, verdict, o, result), newDrillNote(a.session.CurrentUser(), o, result)
	sentence := drill.FormatSummary(record, note)
	a.reports.RecordDrill(report.DrillResult{
		Summary: sentence, Drill: name, Run: result.Run, User: note.User, Lost: o.target, Verdict: verdict, Reasons: reasons,
		Expected: expected, RecoveryTimeObjective: o.maxRecoveryTime, Times: result.Times, Accounts: result.Accounts,
		Writes: result.Writes, Failure: describeFailure(p.plan), MaxLostWrites: o.maxLostWrites, NotMeasured: listNotMeasured(o, result),
	}, p.observed...)
	view.WriteDrillResult(view.OutputOptions{Out: a.out, JSON: a.wantsJSON(), Style: a.stdoutStyle()}, sentence, verdict, reasons,
		result.Measurements)
	p.clusters.RecordDrill(context.WithoutCancel(ctx), record, note)
	if runErr != nil {
		return runErr
	}
	if verdict != drill.Passed && o.fullRestart {
		return failure.WithHint(drillFailedError{verdict}, "all replicas have restarted. If writes were lost, check that the database and "+
			"its storage sync writes to disk. If recovery was too slow, review the downtime of each probe above")
	}
	if verdict != drill.Passed {
		return failure.WithHint(drillFailedError{verdict}, "review the downtime of each probe above. To simulate the failure with other "+
			"replica layouts, use `quorate rehearse --lose`")
	}
	return nil
}

// describeFailure returns the summaries of the steps that take replicas down.
func describeFailure(p *planner.Plan) string {
	return strings.Join(lists.Map(lists.Filter(p.Steps, planner.Step.Disruptive), func(s planner.Step) string { return s.Summary }), "; ")
}

func listNotMeasured(o drillOptions, result session.DrillMeasurement) []string {
	out := slices.Clone(result.NotMeasured)
	switch {
	case !o.write:
		out = append(out, "writes, and whether any were lost: only reads were measured")
	case result.Writes == nil:
		out = append(out, "whether writes were lost, because the profile defines no test write")
	case !result.ProbesEndpoints():
		out = append(out, "the exact downtime of test writes, which were only checked for loss and against the objective")
	}
	if !o.fullRestart {
		out = append(out, "clients next to the affected replicas")
	}
	if len(o.probes) == 0 {
		out = append(out, "your applications, whose connection pools and retries can add downtime")
	}
	return out
}

func newDrillRecord(name string, verdict drill.Verdict, o drillOptions, result session.DrillMeasurement) regions.DrillRecord {
	recovered := drill.MeasureRecovery(result.Accounts, result.Times)
	out := regions.DrillRecord{
		Run: result.Run, Began: result.Times.Begun.UTC(), Drill: name, Lost: o.target, Verdict: string(verdict),
		Least: recovered.Least, Most: recovered.Most, Never: recovered.Never, Objective: o.maxRecoveryTime,
	}
	if result.Writes != nil && result.Writes.Unread == "" && result.Writes.Acknowledged > 0 {
		out.WritesLost = &result.Writes.Lost
	}
	return out
}

func newDrillNote(user string, o drillOptions, result session.DrillMeasurement) regions.DrillNote {
	out := regions.DrillNote{Run: result.Run, User: user, ProbeScope: regions.ProbedDatabaseOnly}
	out.Gap, out.Failed = drill.MaxDowntime(result.Accounts, result.Times)
	if len(o.probes) > 0 {
		out.ProbeScope = regions.ProbedExtraTargets
	}
	if result.Writes != nil {
		out.Audited, out.Acknowledged = true, result.Writes.Acknowledged
	}
	return out
}

// drillFailedError reports a drill that did not pass. The view has already printed the reasons.
type drillFailedError struct{ verdict drill.Verdict }

func (f drillFailedError) Error() string { return "the drill " + f.verdict.String() }
