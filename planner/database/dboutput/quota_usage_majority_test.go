package dboutput_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/database/dboutput"
)

func TestMajorityQuotaUsageIgnoresOutlier(t *testing.T) {
	truth := []dboutput.QuotaUsage{{Host: "a", Size: 90, Quota: 100, Alarm: true}, {Host: "b", Size: 95, Quota: 100, Alarm: true}}
	for _, other := range [][]dboutput.QuotaUsage{
		nil,
		{{Host: "a", Size: 1, Quota: 1000}},
		{{Host: "b", Size: 1000, Quota: 1}, {Host: "b", Size: 1000, Quota: 1}, {Host: "c", Size: 1}, {Host: "c", Size: 1}},
	} {
		assert.DeepEqual(t, dboutput.MajorityQuotaUsage([][]dboutput.QuotaUsage{other, truth, truth}), truth)
	}
	assert.DeepEqual(t, dboutput.MajorityQuotaUsage([][]dboutput.QuotaUsage{nil, nil, truth}), truth)
}
