//go:build race

package simulator

// raceEnabled reports whether the race detector is on, which makes tests several times slower.
const raceEnabled = true
