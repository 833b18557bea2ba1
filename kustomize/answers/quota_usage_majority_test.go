package answers_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/answers"
)

func TestMajorityQuotaUsageIgnoresOutlier(t *testing.T) {
	truth := []answers.QuotaUsage{{Host: "a", Size: 90, Quota: 100, Alarm: true}, {Host: "b", Size: 95, Quota: 100, Alarm: true}}
	for _, other := range [][]answers.QuotaUsage{
		nil,
		{{Host: "a", Size: 1, Quota: 1000}},
		{{Host: "b", Size: 1000, Quota: 1}, {Host: "b", Size: 1000, Quota: 1}, {Host: "c", Size: 1}, {Host: "c", Size: 1}},
	} {
		assert.DeepEqual(t, answers.MajorityQuotaUsage([][]answers.QuotaUsage{other, truth, truth}), truth)
	}
	assert.DeepEqual(t, answers.MajorityQuotaUsage([][]answers.QuotaUsage{nil, nil, truth}), truth)
}
