package regions

import (
	"math"
	"testing"

	"gotest.tools/v3/assert"
)

func TestLatestEpoch(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		told []int
		want int
	}{
		"no epoch recorded":          {nil, 0},
		"some are behind":            {[]int{7, 9, 0}, 9},
		"one is far ahead":           {[]int{7, math.MaxInt, 8}, 8},
		"a majority is far ahead":    {[]int{epochsApart * 3, epochsApart*3 + 1, 8}, epochsApart*3 + 1},
		"of two clusters":            {[]int{epochsApart + 9, 8}, 8},
		"one alone":                  {[]int{epochsApart * 2}, epochsApart * 2},
		"one cluster at the maximum": {[]int{math.MaxInt}, 0},
		"negative":                   {[]int{-5}, 0},
	} {
		assert.Equal(t, LatestEpoch(test.told), test.want, name)
	}
	assert.Assert(t, LaterEpoch(8, 7) && !LaterEpoch(7, 7) && !LaterEpoch(math.MaxInt, 7) && !LaterEpoch(-5, 7))
}
