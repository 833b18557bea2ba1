package view

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// minFolded is the fewest similar rows that are folded into one.
const minFolded = 4

func (s Style) folds(n int) bool { return !s.ShowAll && n >= minFolded }

// ordinalPattern splits a text around the first number that could be a pod's ordinal.
var ordinalPattern = regexp.MustCompile(`^(.*?-)(0|[1-9]\d{0,8})((?:[. ].*)?)$`)

// foldOrdinals merges texts that differ only in an ordinal, in the notation of a shell: bank-{0..8,12}. The ordinals are sorted, and
// everything else keeps its order.
func (s Style) foldOrdinals(all []string) (out []string) {
	type shape struct{ before, after string }
	var shapes []shape
	ordinals := map[shape][]int{}
	for _, text := range all {
		key, ordinal := shape{before: text}, -1
		if m := ordinalPattern.FindStringSubmatch(text); m != nil {
			key = shape{m[1], m[3]}
			ordinal, _ = strconv.Atoi(m[2]) // it has at most nine digits
		}
		if ordinals[key] == nil {
			shapes = append(shapes, key)
		}
		ordinals[key] = append(ordinals[key], ordinal)
	}
	for _, key := range shapes {
		numbers := slices.Compact(slices.Sorted(slices.Values(ordinals[key])))
		if s.folds(len(numbers)) {
			out = append(out, key.before+"{"+formatRanges(numbers)+"}"+key.after)
			continue
		}
		for _, n := range numbers {
			out = append(out, key.before+strings.TrimPrefix(strconv.Itoa(n), "-1")+key.after)
		}
	}
	return out
}

// formatRanges formats sorted numbers, such as 0..8,12.
func formatRanges(numbers []int) string {
	var parts []string
	for start := 0; start < len(numbers); {
		end := start
		for end+1 < len(numbers) && numbers[end+1] == numbers[end]+1 {
			end++
		}
		if end-start < 2 {
			parts, start = append(parts, strconv.Itoa(numbers[start])), start+1
		} else {
			parts, start = append(parts, fmt.Sprintf("%d..%d", numbers[start], numbers[end])), end+1
		}
	}
	return strings.Join(parts, ",")
}
