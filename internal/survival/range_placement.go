package survival

import (
	"fmt"
	"slices"
)

// Placing is the progress of a database that rebalances its voters across regions by itself.
type Placing struct {
	// Left is the number of ranges that would lose quorum if one region failed.
	Left int `json:"left"`
	// Unknown is true if the database did not report the number.
	Unknown bool `json:"unknown,omitempty"`
}

// Done reports whether the database has confirmed that no range depends on a single region.
func (p Placing) Done() bool { return p.Left == 0 && !p.Unknown }

func (p Placing) String() string {
	switch {
	case p.Unknown:
		return "an unknown number of ranges that may lose quorum if one region fails"
	case p.Left == 1:
		return "1 range that would lose quorum if one region failed"
	}
	return fmt.Sprintf("%d ranges that would lose quorum if one region failed", p.Left)
}

// Rule returns the rule that models these ranges: all their voters may be in one region.
func (p Placing) Rule(voters int) Replication {
	return Replication{Of: p.String(), Voters: voters, OneRegion: true, Placing: &p}
}

// Placed returns the rules that remain once all ranges are spread across regions.
func Placed(rules []Replication) []Replication {
	return slices.DeleteFunc(slices.Clone(rules), func(r Replication) bool { return r.Placing != nil })
}

// HasPlacesFor reports whether a range's voters can be placed so that its quorum depends on no single region. With too few members, a
// range has a smaller, odd number of voters (cockroach, pkg/kv/kvserver/allocator/allocatorimpl, GetNeededVoters).
func (l Layout) HasPlacesFor(voters int) bool {
	if n := len(l.Members); n < voters {
		voters = n - (n+1)%2
	}
	in, places := map[string]int{}, 0
	for _, m := range l.Members {
		if in[m.Region]++; in[m.Region] <= (voters-1)/2 {
			places++
		}
	}
	return voters > 0 && places >= voters
}
