package regions

import "strings"

// compareStringPairs returns the first non-zero comparison among the pairs.
func compareStringPairs(pairs ...[2]string) int {
	for _, p := range pairs {
		if c := strings.Compare(p[0], p[1]); c != 0 {
			return c
		}
	}
	return 0
}
