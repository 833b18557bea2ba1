// Package sampling selects how many seeds, crash points and variants a test tries. `make test` runs a quick sample, and
// `make test-wide` sets QUORATE_SAMPLE=wide and reruns the tests that use this package.
package sampling

import (
	"hash/crc32"
	"os"
	"testing"
)

// Wide reports whether to run the wide sample. It also sets the test attribute by which `make test-wide` finds the test.
func Wide(t testing.TB) bool {
	t.Attr("sampled", "true")
	return os.Getenv("QUORATE_SAMPLE") == "wide" || os.Getenv("QUORATE_SEEDS") != ""
}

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
	if Wide(t) || len(cases) <= n {
		return cases
	}
	offset, subset := int(crc32.ChecksumIEEE([]byte(t.Name()))>>1)%len(cases), make([]T, n)
	for i := range subset {
		subset[i] = cases[(offset+i*len(cases))/n]
	}
	return subset
}
