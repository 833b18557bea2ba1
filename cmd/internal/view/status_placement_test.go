package view

import (
	"strings"
	"testing"

	"quorate.dev/quorate/regions"
)

// The number of remaining ranges, or that it is unknown, is shown whichever rule is the weakest.
func TestStatusReportsSingleRegionRanges(t *testing.T) {
	t.Parallel()
	usual, fewer := regions.ReplicationRule{Of: "RANGE default", Voters: 5}, regions.ReplicationRule{Of: "DATABASE small", Voters: 3}
	pinned := regions.ReplicationRule{Of: "DATABASE home", Voters: 5, OneRegion: true}
	for _, placement := range []regions.RangePlacement{{Left: 812}, {Unknown: true}} {
		for _, rules := range [][]regions.ReplicationRule{nil, {usual}, {usual, fewer}, {usual, pinned}} {
			text := describeWeakestReplicationRule(regions.DistinctRules(append(rules, placement.AsReplicationRule(5))))
			if !strings.Contains(text, placement.String()) || len(rules) > 1 && !strings.Contains(text, rules[1].Of) {
				t.Errorf("%+v with %+v is counted with %q", placement, rules, text)
			}
		}
	}
}
