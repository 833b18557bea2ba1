package survival

import (
	"fmt"
	"slices"
)

// Placing is how far a database that places its voters by itself has spread them over the regions.
type Placing struct {
	// Left is the number of ranges that would lose their quorum with one region.
	Left int `json:"left"`
	// Unknown: the database did not say.
	Unknown bool `json:"unknown,omitempty"`
}

// Done reports whether it is known that no range depends on one region.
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

// Rule returns the rule by which these ranges count: nothing keeps their voters from being in one region.
func (p Placing) Rule(voters int) Replication {
	return Replication{Of: p.String(), Voters: voters, OneRegion: true, Placing: &p}
}

// Placed returns the rules that are left once all ranges are spread.
func Placed(rules []Replication) []Replication {
	return slices.DeleteFunc(slices.Clone(rules), func(r Replication) bool { return r.Placing != nil })
}

// HasPlacesFor reports whether a range with so many voters can have them on the members so that no region is needed for its quorum. With
// too few members it has fewer voters, and then an odd number (cockroach, pkg/kv/kvserver/allocator/allocatorimpl,
// GetNeededVoters).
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
