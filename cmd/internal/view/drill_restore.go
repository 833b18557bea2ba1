package view

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill/restoredrill"
	"quorate.dev/quorate/regions"
)

// WriteRestoreDrillPlan prints what a restore drill is about to do. state describes the data that it restores.
func WriteRestoreDrillPlan(t OutputOptions, r restoredrill.Result, state string) {
	if t.JSON {
		_ = json.NewEncoder(t.Out).Encode(map[string]any{ // write errors are reported when the command exits
			"format_version": planner.FormatVersion, "type": "restore_drill_plan", "deployment": r.Deployment, "cluster": r.Cluster,
			"namespace": r.Namespace, "objectives": r.Objectives, "query": r.Query,
		})
		return
	}
	t.Style.writeWrapped(t.Out, fmt.Sprintf("Restore %s onto a new volume in cluster %s, namespace %s. Then check the copy, and delete "+
		"it. An earlier restore drill of %s that is still running is aborted.", state, r.Cluster, r.Namespace, r.Deployment), 0)
	if r.Query != "" {
		fmt.Fprintln(Verbatim(t.Out), "Query: "+r.Query)
	}
}

// WriteRestoreResult prints a restore drill's summary, its verdict with reasons, and its measurements.
func WriteRestoreResult(t OutputOptions, r restoredrill.Result) {
	if t.JSON {
		_ = json.NewEncoder(t.Out).Encode(struct { // write errors are reported when the command exits
			FormatVersion string `json:"format_version"`
			Type          string `json:"type"`
			restoredrill.Result
		}{planner.FormatVersion, "restore_drill", r})
		return
	}
	t.Style.writeWrapped(t.Out, r.Summary, 0)
	text := t.Style.paintVerdict(string(r.Verdict), "The drill "+r.Verdict.String())
	if len(r.Problems) > 0 {
		text += ": " + strings.Join(r.Reasons(), "; ")
	}
	t.Style.writeWrapped(t.Out, text+".", 0)
	t.Style.writeIndentedTable(t.Out, lists.Map(RestoreFacts(r), func(f [2]string) []string { return []string{f[0] + ":", f[1]} }))
}

// RestoreFacts returns the names and values of what a trial restore has measured.
func RestoreFacts(r restoredrill.Result) [][2]string {
	withObjective := func(value string, objective time.Duration) string {
		if objective == 0 {
			return value + " (no objective)"
		}
		return value + " (objective " + objective.String() + ")"
	}
	facts := [][2]string{{"Recovery time", withObjective(describeRestoreTime(r.RecoveryTime), r.Objectives.RecoveryTime)}}
	if r.Run != "" {
		point := withObjective(describeRecoveryPoint(r.RecoveryPoint), r.Objectives.RecoveryPoint)
		facts = append(facts, [2]string{"Recovery point", point})
	}
	if p := r.Restored; p != nil {
		facts = append(facts, [2]string{"Backup", fmt.Sprintf("%s (%d MiB) of generation %s", p.Backup, p.SizeBytes>>20, p.Generation)},
			[2]string{"Last commit", p.Time.UTC().Format(time.RFC3339) + ", LSN " + p.LSN}, [2]string{"Query result", p.QueryResult},
			[2]string{"Disabled in the copy", strings.Join(p.Disabled, "; ")})
		if p.Pages > 0 {
			facts = append(facts, [2]string{"Pages", fmt.Sprintf("%d checked, no checksum errors", p.Pages)})
		}
	}
	if s := r.Snapshot; s != nil {
		facts = append(facts, [2]string{"Snapshot", s.File}, [2]string{"Digest", s.Digest})
		if r.RecoveryTime > 0 {
			facts = append(facts, [2]string{"Revision", fmt.Sprint(s.Revision)}, [2]string{"Keys", fmt.Sprint(s.Keys)})
		}
	}
	return slices.DeleteFunc(facts, func(f [2]string) bool { return f[1] == "" })
}

func describeRestoreTime(d time.Duration) string {
	if d == 0 {
		return "not restored"
	}
	return FormatUpperBound(d)
}

func describeRecoveryPoint(behind *time.Duration) string {
	switch {
	case behind == nil:
		return "not measured"
	case *behind == 0:
		return "no commit missing"
	}
	return FormatUpperBound(*behind) + " behind"
}

// writeRestoreDrills adds the table of restore drills to the text output, if there are any.
func (t OutputOptions) writeRestoreDrills(records []regions.RestoreDrillRecord) {
	if t.JSON || len(records) == 0 {
		return
	}
	rows := [][]string{{"STARTED (UTC)", "CLUSTER", "RESULT", "RECOVERY TIME", "RECOVERY POINT", "PROBLEMS", "RUN"}}
	for _, d := range records {
		rows = append(rows, []string{
			formatTableTime(d.Began), texts.SafeValue(d.Cluster), t.Style.paintVerdict(d.Verdict, texts.SafeValue(d.Verdict)),
			describeRestoreTime(d.RecoveryTime), describeRecoveryPoint(d.RecoveryPoint), texts.SafeLine(strings.Join(d.Problems, ", ")),
			texts.SafeValue(d.Run),
		})
	}
	fmt.Fprintln(t.Out, "\nRestore drills:")
	t.Style.writeTableWithHeader(t.Out, "  ", rows)
}
