package answers_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/answers"
)

func TestOneClusterDecidesNothingAboutSpace(t *testing.T) {
	truth := []answers.Space{{Host: "a", Size: 90, Quota: 100, Alarm: true}, {Host: "b", Size: 95, Quota: 100, Alarm: true}}
	for _, other := range [][]answers.Space{
		nil,
		{{Host: "a", Size: 1, Quota: 1000}},
		{{Host: "b", Size: 1000, Quota: 1}, {Host: "b", Size: 1000, Quota: 1}, {Host: "c", Size: 1}, {Host: "c", Size: 1}},
	} {
		assert.DeepEqual(t, answers.AgreedSpace([][]answers.Space{other, truth, truth}), truth)
	}
	assert.DeepEqual(t, answers.AgreedSpace([][]answers.Space{nil, nil, truth}), truth)
}
