package view

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

func TestTrendIgnoresMeasurementNoise(t *testing.T) {
	t.Parallel()
	const second = time.Second
	for want, test := range map[string]struct {
		before *time.Duration
		latest regions.DrillRecord
	}{
		"":          {nil, regions.DrillRecord{Least: 9 * second, Most: 10 * second}},
		"slower":    {new(5 * second), regions.DrillRecord{Least: 8 * second, Most: 10 * second}},
		"unchanged": {new(5 * second), regions.DrillRecord{Least: 6 * second, Most: 10 * second}},
		"faster":    {new(5 * second), regions.DrillRecord{Least: second, Most: 2 * second}},
	} {
		assert.Equal(t, describeTrend(drill.Trend{Before: test.before, Latest: test.latest}), want)
	}
	assert.Equal(t, describeTrend(drill.Trend{Before: new(5 * second), Latest: regions.DrillRecord{Never: true}}), "slower")
}

func TestDowntimeBoundsAreRoundedOutwards(t *testing.T) {
	t.Parallel()
	assert.Equal(t, DescribeNoDowntime(drill.ProbeReport{Resolution: 2130 * time.Millisecond}), "none observed (resolution 2.2s)")
	assert.Equal(t, describeRecoveryTime(regions.DrillRecord{Least: 2190 * time.Millisecond, Most: 3010 * time.Millisecond}),
		"2.1s to 3.1s")
}
