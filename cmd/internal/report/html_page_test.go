package report

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestPageTitleAndAuthor(t *testing.T) {
	t.Parallel()
	all := sampleReports(t)
	rollback, scale := all["update"], all["update"]
	rollback.Command = "quorate rollback"
	scale.Parts = []*PlanRecord{{Run: &RunRecord{}, Plan: &planner.Plan{
		Goal: planner.SurvivalGoal{Applies: true}, Summary: planner.Summary{Removed: 1},
		Steps: []planner.Step{{Kind: planner.KindDecommission}},
	}}}
	for want, r := range map[string]Report{
		"Installation planned":                      all["plan"],
		"Installation complete":                     all["run"],
		"Installation did not complete":             all["stopped"],
		"Update from v25.4.0 to v25.4.1 complete":   all["update"],
		"Rollback from v25.4.0 to v25.4.1 complete": rollback,
		"Scale-down complete":                       scale,
		"The drill failed":                          all["drill"],
	} {
		page := string(mustWriteReport(t, r, ".html"))
		assert.Check(t, cmp.Contains(page, "<h1>"+want+"</h1>"))
		assert.Check(t, cmp.Contains(page, "<dd>ana@laptop</dd>"), want)
	}
	assert.Check(t, cmp.Contains(NewRecorder("quorate apply", "v1", time.Now).report.author, "@"))
}

func TestDescribeImageVersions(t *testing.T) {
	t.Parallel()
	for change, want := range map[imageChange]string{
		{"host:5000/db:v1", "host:5000/db:v2@sha256:" + strings.Repeat("ab", 32)}: "from v1 to v2",
		{"db:v1", "mirror/db:v1"}: "from db:v1 to mirror/db:v1",
		{"host:5000/db", "db:v2"}: "from host:5000/db to db:v2",
	} {
		assert.Equal(t, change.describeVersions(), want)
	}
}

func TestFaultToleranceLevelsHaveDistinctStyles(t *testing.T) {
	t.Parallel()
	seen := map[styleClass]bool{}
	for _, f := range append(regions.FailureKinds(), regions.FailureNone) {
		level := faultToleranceStyle(&rollout.Health{FaultTolerance: regions.FaultTolerance{Survives: map[regions.Failure]bool{f: true}}},
			true)
		assert.Check(t, !seen[level], f)
		assert.Check(t, cmp.Contains(stylesheet, "i."+string(level)+" {"))
		seen[level] = true
	}
}

// Every probe's timeline has an axis, and events are drawn outside the bar.
func TestDrillTimeline(t *testing.T) {
	t.Parallel()
	r := sampleReports(t)["drill"]
	section := string(renderDrillSection(r))
	assert.Equal(t, strings.Count(section, `class="axis"`), len(r.Drill.Accounts))
	assert.Check(t, cmp.Contains(section, `<span style="left:33.33%">1m</span>`))
	assert.Check(t, cmp.Contains(section, `<span style="left:33.33%">▼</span>`))
	assert.Check(t, cmp.Contains(section, `<div class="strip" aria-hidden="true"></div>`), "a probe without downtime has an empty strip")
}

func TestAxisTickLabels(t *testing.T) {
	t.Parallel()
	for total, want := range map[time.Duration]string{
		time.Millisecond: "1s", 40 * time.Second: "10s", 3 * time.Minute: "1m", 2 * time.Hour: "30m", 3 * time.Hour: "1h",
		49 * time.Hour: "10h",
	} {
		assert.Equal(t, tickLabel(tickInterval(total)), want)
	}
	assert.Equal(t, timeScale{testStartTime, testStartTime}.renderAxis(), safeHTML(""))
}
