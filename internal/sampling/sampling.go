// Package sampling selects how many seeds, crash points and variants a test tries. `make test` runs a quick sample, and
// `make test-wide` sets QUORATE_SAMPLE=wide and reruns the tests that use this package.
package sampling

import (
	"flag"
	"hash/crc32"
	"maps"
	"os"
	"slices"
	"strconv"
	"testing"
)

// Mark sets the test attribute by which `make test-wide` finds the test.
func Mark(t testing.TB) { t.Attr("sampled", "true") }

// Wide reports whether to run the wide sample. It also calls [Mark].
func Wide(t testing.TB) bool {
	Mark(t)
	return isWide()
}

// LimitRapidChecks sets the number of checks of a package's property tests in the quick sample, unless RAPID_CHECKS or -rapid.checks is
// set. Call it in TestMain, and call [Mark] in each property test.
func LimitRapidChecks(quick int) {
	if isWide() || os.Getenv("RAPID_CHECKS") != "" {
		return
	}
	if err := flag.Set("rapid.checks", strconv.Itoa(quick)); err != nil {
		panic(err) // the package has no property tests
	}
}

func isWide() bool { return os.Getenv("QUORATE_SAMPLE") == "wide" || isSoak() }

func isSoak() bool { return os.Getenv("QUORATE_SEEDS") != "" }

// Size returns the value for the current sample.
func Size(t testing.TB, quick, wide int) int {
	if Wide(t) {
		return wide
	}
	return quick
}

// Subset returns all cases in the wide sample, and otherwise n evenly spaced cases. The offset depends on the name of the test, so
// that tests with the same cases cover different ones.
func Subset[T any](t testing.TB, n int, cases []T) []T {
	if Wide(t) {
		return cases
	}
	return evenlySpaced(t, n, cases)
}

// SoakSubset is like [Subset] for cases that are too slow for `make test-wide`: only `make soak` runs all of them.
func SoakSubset[T any](t testing.TB, n int, cases []T) []T {
	if isSoak() {
		return cases
	}
	return evenlySpaced(t, n, cases)
}

func evenlySpaced[T any](t testing.TB, n int, cases []T) []T {
	if len(cases) <= n {
		return cases
	}
	offset, subset := int(crc32.ChecksumIEEE([]byte(t.Name()))>>1)%len(cases), make([]T, n)
	for i := range subset {
		subset[i] = cases[(offset+i*len(cases))/n]
	}
	return subset
}

// Map is like [Subset] for named cases.
func Map[T any](t testing.TB, n int, cases map[string]T) map[string]T {
	subset := map[string]T{}
	for _, name := range Subset(t, n, slices.Sorted(maps.Keys(cases))) {
		subset[name] = cases[name]
	}
	return subset
}
