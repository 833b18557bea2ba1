// Package texts decodes users' files, and formats text for messages.
package texts

import "strconv"

// Count returns a number with its noun, such as "1 replica" or "2 replicas".
func Count(n int, noun string) string { return CountAs(n, noun, noun+"s") }

// CountAs is Count for words whose plural does not just end in an s.
func CountAs(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return strconv.Itoa(n) + " " + many
}
