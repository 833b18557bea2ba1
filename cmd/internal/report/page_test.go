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

func TestTitle(t *testing.T) {
	t.Parallel()
	all := samples(t)
	rollback, scale := all["update"], all["update"]
	rollback.Command = "quorate rollback"
	scale.Parts = []*Part{{Run: &Run{}, Plan: &planner.Plan{
		Promise: planner.Promise{InForce: true}, Summary: planner.Summary{Removed: 1}, Steps: []planner.Step{{Kind: planner.KindRemove}},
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
		page := string(written(t, r, ".html"))
		assert.Check(t, cmp.Contains(page, "<h1>"+want+"</h1>"))
		assert.Check(t, cmp.Contains(page, "<dd>ana@laptop</dd>"), want)
	}
	assert.Check(t, cmp.Contains(New("quorate apply", "v1", time.Now).report.author, "@"))
}

func TestVersions(t *testing.T) {
	t.Parallel()
	for change, want := range map[imageChange]string{
		{"host:5000/db:v1", "host:5000/db:v2@sha256:ab"}: "from v1 to v2",
		{"db:v1", "mirror/db:v1"}:                        "from db:v1 to mirror/db:v1",
		{"host:5000/db", "db:v2"}:                        "from host:5000/db to db:v2",
	} {
		assert.Equal(t, change.versions(), want)
	}
}

func TestToleranceLevelsDiffer(t *testing.T) {
	t.Parallel()
	seen := map[tone]bool{}
	for _, f := range append(regions.Failures(), regions.FailureNone) {
		level := exposureTone(&rollout.Health{Exposure: regions.Exposure{Survives: map[regions.Failure]bool{f: true}}}, true)
		assert.Check(t, !seen[level], f)
		assert.Check(t, cmp.Contains(sheet, "i."+string(level)+" {"))
		seen[level] = true
	}
}

// Every probe's timeline has an axis, and events are drawn outside the bar.
func TestDrillTimeline(t *testing.T) {
	t.Parallel()
	r := samples(t)["drill"]
	section := string(drilled(r))
	assert.Equal(t, strings.Count(section, `class="axis"`), len(r.Drill.Accounts))
	assert.Check(t, cmp.Contains(section, `<span style="left:33.33%">1m</span>`))
	assert.Check(t, cmp.Contains(section, `<span style="left:33.33%">▼</span>`))
	assert.Check(t, cmp.Contains(section, `<div class="strip" aria-hidden="true"></div>`), "a probe without downtime has an empty strip")
}

func TestTicks(t *testing.T) {
	t.Parallel()
	for whole, want := range map[time.Duration]string{
		time.Millisecond: "1s", 40 * time.Second: "10s", 3 * time.Minute: "1m", 2 * time.Hour: "30m", 3 * time.Hour: "1h",
		49 * time.Hour: "10h",
	} {
		assert.Equal(t, tickLabel(tickInterval(whole)), want)
	}
	assert.Equal(t, scale{start, start}.axis(), markup(""))
}
