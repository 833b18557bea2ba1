package cli

import (
	"context"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/report"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

// judge evaluates a drill against its objectives, prints the verdict and records it in the clusters.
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
	record, note := drillRecord(name, verdict, o, found), drillNote(a.session.Who(), o, found)
	sentence := drill.Sentence(record, note)
	a.reports.Drill(report.Drill{
		Sentence: sentence, Drill: name, Run: found.Run, Who: note.Who, Lost: o.lose, Verdict: verdict, Reasons: reasons,
		Expected: expected, Aim: o.recovers, Times: found.Times, Accounts: found.Accounts,
		Writes: found.Writes,
	})
	view.Drill(view.Terms{Out: a.out, JSON: a.json(), Style: a.style()}, sentence, verdict, reasons, found.Finding)
	w.KeepDrill(context.WithoutCancel(ctx), record, note)
	if failed != nil {
		return failed
	}
	if verdict != drill.Passed {
		return failure.Advise(failedDrill{verdict}, "review the downtime of each probe above. To simulate the failure with other "+
			"replica layouts, use `quorate rehearse --lose`")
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

// failedDrill reports a drill that did not pass. The view has already printed the reasons.
type failedDrill struct{ verdict drill.Verdict }

func (f failedDrill) Error() string { return "the drill " + f.verdict.String() }
