package texts

import "strings"

// SuggestName suggests the most similar known word, or lists all of them.
func SuggestName(word string, known []string) string {
	if near := ClosestName(word, known); near != "" {
		return "did you mean " + near + "?"
	}
	return "possible values: " + strings.Join(known, ", ")
}

// ClosestName returns the known word that was most likely meant, or "". It ignores case, and prefers a small edit distance (at most a
// third of the word) to a common prefix. Ties go to the first.
func ClosestName(word string, known []string) string {
	lower := strings.ToLower(word)
	best, least := "", max(1, len(word)/3)+1
	for _, k := range known {
		if d := editDistance(lower, strings.ToLower(k)); d < least {
			best, least = k, d
		}
	}
	if best != "" || len(word) < 3 {
		return best
	}
	for _, k := range known {
		if strings.HasPrefix(strings.ToLower(k), lower) || strings.HasPrefix(lower, strings.ToLower(k)) {
			return k
		}
	}
	return ""
}

// editDistance returns the optimal string alignment distance in bytes. Words longer than 64 bytes match nothing.
func editDistance(a, b string) int {
	if len(a) > 64 || len(b) > 64 {
		return max(len(a), len(b))
	}
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			change := rows[i-1][j-1]
			if a[i-1] != b[j-1] {
				change++
			}
			rows[i][j] = min(change, rows[i-1][j]+1, rows[i][j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				rows[i][j] = min(rows[i][j], rows[i-2][j-2]+1)
			}
		}
	}
	return rows[len(a)][len(b)]
}
