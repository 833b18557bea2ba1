package regions

import (
	"math"
	"slices"
)

const (
	// epochsApart is the largest plausible difference between the epochs of two runs.
	epochsApart = 1 << 30
	lastEpoch   = math.MaxInt / 2
)

// LatestEpoch returns the highest plausible epoch, given one per cluster. Anyone with write access to a namespace can store any number,
// so an epoch far above the median is ignored.
func LatestEpoch(told []int) int {
	told = slices.DeleteFunc(slices.Clone(told), func(n int) bool { return n < 0 || n > lastEpoch })
	if len(told) == 0 {
		return 0
	}
	slices.Sort(told)
	slices.Reverse(told)
	reached := told[len(told)/2]
	for told[0]-reached > epochsApart {
		told = told[1:]
	}
	return told[0]
}

// LaterEpoch reports whether number is the epoch of a later run. An implausibly high number belongs to no run, and is overwritten.
func LaterEpoch(number, epoch int) bool { return number > epoch && number-epoch <= epochsApart }
