package report

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/drill/restoredrill"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

const maliciousText = "</style></p><script>alert(1)</script><img src=http://other.example/x> \u202egnp.exe\x1b[31m"

var testStartTime = time.Date(2026, time.March, 1, 3, 0, 0, 0, time.UTC)

// sampleReports returns reports of simulated runs and of a drill, by name.
func sampleReports(t *testing.T) map[string]Report {
	t.Helper()
	s := session.Session{File: "../../../docs/examples/bank/topology.yaml"}
	d, err := s.LoadDeployment(t.Context())
	assert.NilError(t, err)
	simulator := simulator.New(d.Topology, simulator.Assumptions{Start: testStartTime, Restart: 30 * time.Second})
	planned := &Recorder{
		now: simulator.Now, report: Report{
			FormatVersion: FormatVersion, Type: "report", Command: "quorate plan", Version: "v1",
			Began: testStartTime, author: "ana@laptop",
		},
	}
	applied := &Recorder{now: simulator.Now, report: planned.report}
	applied.report.Command = "quorate apply"
	in := simulator.Observe(d.OfflinePlanInput())
	plan := planner.Build(in)
	planned.RecordPlan(plan, rollout.InitialHealth(in, plan))
	applied.RecordPlan(plan, rollout.InitialHealth(in, plan))
	assert.NilError(t, simulator.Run(context.Background(), in, plan, "20260301T030000Z-abc", applied.RecordEvent))
	applied.RecordEvent(rollout.Event{Type: rollout.EventNote, Message: maliciousText})
	planned.RecordResult(CommandResult{})
	applied.RecordResult(CommandResult{})
	stopped := applied.report
	stopped.Exit, stopped.Error, stopped.Next = 1, "update use1/bank-1: gave up: "+maliciousText, "run the same command again"
	drillReport := applied.report
	drillReport.Ended = testStartTime.Add(3 * time.Minute)
	drillReport.Command, drillReport.Exit, drillReport.Error, drillReport.Drill = "quorate drill run", 13, "the drill failed",
		sampleDrillResult(drillReport)
	restored := &Recorder{now: simulator.Now, report: drillReport}
	restored.report.Parts, restored.report.Drill = nil, nil
	restored.RecordRestore(sampleRestoreResult(), in.Observed)
	drillReport.Versions = restored.report.Versions
	return map[string]Report{
		"restore": restored.report, "plan": planned.report, "run": applied.report, "stopped": stopped, "drill": drillReport,
		"update": sampleUpdateReport(t, simulator, s.File),
	}
}

// sampleUpdateReport returns the report of an image update of the deployment that is installed in the simulator.
func sampleUpdateReport(t *testing.T, simulator *simulator.Simulator, topology string) Report {
	t.Helper()
	installed, err := os.ReadFile(topology)
	assert.NilError(t, err)
	s := session.Session{File: filepath.Join(t.TempDir(), "topology.yaml")}
	assert.NilError(t, os.WriteFile(s.File, bytes.Replace(installed, []byte(":v25.4.0"), []byte(":v25.4.1"), 1), 0o600))
	d, err := s.LoadDeployment(t.Context())
	assert.NilError(t, err)
	r := NewRecorder("quorate apply", "v1", simulator.Now)
	r.report.author = "ana@laptop"
	in := simulator.Observe(d.OfflinePlanInput())
	plan := planner.Build(in)
	r.RecordPlan(plan, rollout.InitialHealth(in, plan))
	assert.NilError(t, simulator.Run(t.Context(), in, plan, "20260301T040000Z-def", r.RecordEvent))
	r.RecordResult(CommandResult{})
	return r.report
}

func sampleDrillResult(r Report) *DrillResult {
	at := func(seconds int) time.Time { return r.Began.Add(time.Duration(seconds) * time.Second) }
	out := drill.Outage{After: at(60), Failed: at(61), Failing: at(95), Before: at(97), Samples: 70, Error: "503 " + maliciousText}
	return &DrillResult{
		Failure: "Take down region eu for 1m0s", NotMeasured: []string{"clients next to the affected replicas"},
		Lost: "eu", Verdict: drill.Failed, Reasons: []string{"recovery took at least 35s, which exceeds the recovery time objective of " +
			"30s"},
		RecoveryTimeObjective: 30 * time.Second,
		Expected:              "The database kept its quorum.", Times: drill.Timeline{
			Begun: r.Began, Struck: at(60), Reverted: at(120),
			AllRecovered: at(150),
		},
		Accounts: []drill.ProbeReport{
			{Probe: "the database", From: "us-east1", Interval: time.Second, Samples: 200, Resolution: time.Second},
			{
				Probe: "https://shop.example.com/healthz", Interval: 500 * time.Millisecond, Samples: 400, Outages: []drill.Outage{out},
				Skipped: 5 * time.Second,
			},
		},
	}
}

func sampleRestoreResult() restoredrill.Result {
	r := restoredrill.Result{
		Run: "20260301T030000Z-abc", User: "ana@laptop", Deployment: "bank", Cluster: "use1", Namespace: "quorate-restore-drill-bank",
		Objectives: restoredrill.Objectives{RecoveryPoint: time.Minute}, RecoveryTime: 95 * time.Second, Query: maliciousText,
		Restored: &archive.Point{
			Generation: "bank-20260201T000000Z-0123abcd", Backup: "20260228-030000F_20260301-020000D", SizeBytes: 5 << 30, LSN: "0/5000000",
			Time: testStartTime, Pages: 655360, QueryResult: "true",
		},
	}
	r.AddEvent(testStartTime, "Drill started")
	r.AddEvent(testStartTime.Add(r.RecoveryTime), "Backup restored and WAL replayed")
	r.CompareWithLive(restoredrill.Comparison{Primary: &archive.Report{Lag: &archive.Lag{Seconds: 75}}})
	r.Judge()
	return r
}

func mustWriteReport(t *testing.T, r Report, extension string) []byte {
	t.Helper()
	var text bytes.Buffer
	assert.NilError(t, r.writeFormat(view.NewSanitizingWriter(&text), extension))
	return text.Bytes()
}

func TestHTMLIsSelfContainedAndEscaped(t *testing.T) {
	t.Parallel()
	for name, r := range sampleReports(t) {
		document, err := html.Parse(strings.NewReader(string(mustWriteReport(t, r, ".html"))))
		assert.NilError(t, err)
		var texts strings.Builder
		headings := 0
		for n := range document.Descendants() {
			switch n.Type {
			case html.TextNode:
				texts.WriteString(n.Data + "\n")
			case html.ElementNode:
				assert.Assert(t, !slices.Contains([]string{"script", "img", "iframe", "object", "form", "a"}, n.Data), "%s has <%s>",
					name, n.Data)
				for _, a := range n.Attr {
					assert.Assert(t, !strings.HasPrefix(a.Key, "on") && !strings.Contains(a.Val, "//"), "%s: %s=%q", name, a.Key, a.Val)
				}
				if n.Data == "h1" {
					headings++
				}
			default:
			}
		}
		assert.Equal(t, headings, 1, name)
		assert.Assert(t, !strings.ContainsAny(texts.String(), "\u202e\x1b"), "%s contains control characters", name)
		hasUndoHint := strings.Contains(texts.String(), "\nUndo\n")
		assert.Equal(t, hasUndoHint, name == "plan", "%s: only a plan should have an Undo section", name)
		if name != "plan" && name != "update" {
			assert.Assert(t, strings.Contains(texts.String(), "<script>alert(1)</script>"), "%s does not show the untrusted text", name)
		}
	}
}

func TestJSONReportRoundTrip(t *testing.T) {
	t.Parallel()
	r := sampleReports(t)["run"]
	var back Report
	assert.NilError(t, json.Unmarshal(mustWriteReport(t, r, ".json"), &back))
	assert.Equal(t, back.FormatVersion, FormatVersion)
	run := back.Parts[0].Run
	assert.Equal(t, len(run.Steps), len(back.Parts[0].Plan.Steps))
	for _, s := range run.Steps {
		assert.Assert(t, s.State == StepDone || s.State == StepSkipped, "%s is %s", s.ID, s.State)
		assert.Assert(t, !s.Ended.Before(s.Began))
	}
	assert.Assert(t, len(run.HealthChanges) > 1)
}

// Some tools show only one test of each name, and some show a failure's content instead of its attribute.
func TestJUnitReportsEachRefusal(t *testing.T) {
	t.Parallel()
	plan := planner.Plan{
		Deployment: "bank", Refusals: []planner.Refusal{
			{Code: "certificates-unfit", Message: "one"}, {Code: "certificates-unfit", Message: "two"},
		},
	}
	var got junitTestSuites
	assert.NilError(t, xml.Unmarshal(mustWriteReport(t, Report{Command: "quorate plan", Parts: []*PlanRecord{{Plan: &plan}}}, ".xml"),
		&got))
	cases := got.Suites[0].Cases
	assert.Equal(t, len(cases), 2)
	assert.Assert(t, cases[0].Name != cases[1].Name)
	assert.DeepEqual(t, *cases[1].Failure, junitProblem{"two", "two"})
}

func TestJUnitCountsMatchTestCases(t *testing.T) {
	t.Parallel()
	all := sampleReports(t)
	for name, want := range map[string]struct{ failures, errors, skipped int }{
		"plan": {}, "run": {}, "stopped": {failures: 1}, "drill": {failures: 1},
	} {
		var got junitTestSuites
		assert.NilError(t, xml.Unmarshal(mustWriteReport(t, all[name], ".xml"), &got))
		failures, broken, skipped := 0, 0, 0
		for _, s := range got.Suites {
			assert.Equal(t, s.Tests, len(s.Cases))
			failures, broken, skipped = failures+s.Failures, broken+s.Errors, skipped+s.Skipped
		}
		assert.DeepEqual(t, []int{failures, broken, skipped}, []int{want.failures, want.errors, want.skipped})
	}
}

func TestShowsFaultToleranceAfterMembershipChange(t *testing.T) {
	t.Parallel()
	after := regions.FaultTolerance{Survives: map[regions.Failure]bool{regions.FailureNode: true}, QuorumMargin: 7}
	step := planner.Step{Kind: planner.KindDecommission, FaultTolerance: &after}
	assert.Assert(t, strings.Contains(string(renderFaultTolerance(PlanRecord{Plan: &planner.Plan{Steps: []planner.Step{step}}})),
		after.String()))
	step.Payload.Replaces = true
	assert.Assert(t, !strings.Contains(string(renderFaultTolerance(PlanRecord{Plan: &planner.Plan{Steps: []planner.Step{step}}})),
		after.String()))
}
