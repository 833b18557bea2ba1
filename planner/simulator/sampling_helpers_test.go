package simulator

import (
	"iter"
	"maps"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/sampling"
)

// newRotation samples the inner loop of a cross product. In the wide sample, the returned function returns all cases. Otherwise each call
// returns the next case in turn, so that every value of the outer loop runs once, and the inner values alternate.
func newRotation[T any](t *testing.T, cases ...T) func() []T {
	wide, turn := sampling.Wide(t), -1
	return func() []T {
		if wide {
			return cases
		}
		turn = (turn + 1) % len(cases)
		return cases[turn : turn+1]
	}
}

// sortedEntries is a deterministic iteration over a map of cases, which a rotation needs.
func sortedEntries[T any](cases map[string]T) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for _, name := range slices.Sorted(maps.Keys(cases)) {
			if !yield(name, cases[name]) {
				return
			}
		}
	}
}
