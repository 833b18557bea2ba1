package view

import (
	"strings"
	"testing"

	"quorate.dev/quorate/regions"
)

// The number of remaining ranges, or that it is unknown, is shown whichever rule is the weakest.
func TestRangesThatAreNotSpreadAreNamed(t *testing.T) {
	t.Parallel()
	usual, fewer := regions.Replication{Of: "RANGE default", Voters: 5}, regions.Replication{Of: "DATABASE small", Voters: 3}
	pinned := regions.Replication{Of: "DATABASE home", Voters: 5, OneRegion: true}
	for _, placing := range []regions.Placing{{Left: 812}, {Unknown: true}} {
		for _, rules := range [][]regions.Replication{nil, {usual}, {usual, fewer}, {usual, pinned}} {
			text := weakestRule(regions.Kinds(append(rules, placing.Rule(5))))
			if !strings.Contains(text, placing.String()) || len(rules) > 1 && !strings.Contains(text, rules[1].Of) {
				t.Errorf("%+v with %+v is counted with %q", placing, rules, text)
			}
		}
	}
}
