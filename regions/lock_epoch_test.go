package regions

import (
	"math"
	"testing"

	"gotest.tools/v3/assert"
)

func TestLatestEpochIgnoresOutliers(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		reported []int
		want     int
	}{
		"no epoch recorded":          {nil, 0},
		"some are behind":            {[]int{7, 9, 0}, 9},
		"one is far ahead":           {[]int{7, math.MaxInt, 8}, 8},
		"a majority is far ahead":    {[]int{maxEpochGap * 3, maxEpochGap*3 + 1, 8}, maxEpochGap*3 + 1},
		"of two clusters":            {[]int{maxEpochGap + 9, 8}, 8},
		"one alone":                  {[]int{maxEpochGap * 2}, maxEpochGap * 2},
		"one cluster at the maximum": {[]int{math.MaxInt}, 0},
		"negative":                   {[]int{-5}, 0},
	} {
		assert.Equal(t, LatestEpoch(test.reported), test.want, name)
	}
	assert.Assert(t, IsLaterEpoch(8, 7) && !IsLaterEpoch(7, 7) && !IsLaterEpoch(math.MaxInt, 7) && !IsLaterEpoch(-5, 7))
}
