package drill

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestTrendsGroupByDrillAndTarget(t *testing.T) {
	t.Parallel()
	second := time.Second
	at := func(n int) time.Time { return time.Unix(int64(n), 0) }
	latest := regions.DrillRecord{Began: at(5), Drill: "region-loss", Lost: "eu", Verdict: string(Failed), Never: true}
	once := regions.DrillRecord{Began: at(3), Drill: "region-loss", Lost: "us", Verdict: string(Passed), Most: second}
	assert.DeepEqual(t, Trends([]regions.DrillRecord{
		latest,
		{Began: at(4), Drill: "region-loss", Lost: "eu", Verdict: string(Passed), Most: 9 * second},
		once,
		{Began: at(2), Drill: "region-loss", Lost: "eu", Verdict: string(Failed), Never: true, Most: 99 * second},
		{Began: at(2), Drill: "region-loss", Lost: "eu", Verdict: string(Passed), Most: 3 * second},
		{Began: at(1), Drill: "region-loss", Lost: "eu", Verdict: string(Passed), Most: 4 * second},
	}), []Trend{
		{Drill: "region-loss", Lost: "eu", Runs: 5, Passed: 3, Latest: latest, Before: new(4 * second)},
		{Drill: "region-loss", Lost: "us", Runs: 1, Passed: 1, Latest: once},
	})
}
