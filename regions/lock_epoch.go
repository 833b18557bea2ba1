package regions

import (
	"math"
	"slices"
)

const (
	// maxEpochGap is the largest plausible difference between the epochs of two runs.
	maxEpochGap = 1 << 30
	maxEpoch    = math.MaxInt / 2
)

// LatestEpoch returns the highest plausible epoch, given one per cluster. Anyone with write access to a namespace can store any number,
// so an epoch far above the median is ignored.
func LatestEpoch(epochs []int) int {
	epochs = slices.DeleteFunc(slices.Clone(epochs), func(n int) bool { return n < 0 || n > maxEpoch })
	if len(epochs) == 0 {
		return 0
	}
	slices.Sort(epochs)
	slices.Reverse(epochs)
	median := epochs[len(epochs)/2]
	for epochs[0]-median > maxEpochGap {
		epochs = epochs[1:]
	}
	return epochs[0]
}

// IsLaterEpoch reports whether number is the epoch of a later run. An implausibly high number belongs to no run, and is overwritten.
func IsLaterEpoch(number, epoch int) bool { return number > epoch && number-epoch <= maxEpochGap }
