package survival

import (
	"fmt"
	"slices"
)

// RangePlacement is the progress of a database that rebalances its voters across regions by itself.
type RangePlacement struct {
	// Left is the number of ranges that would lose quorum if one region failed.
	Left int `json:"left"`
	// Unknown is true if the database did not report the number.
	Unknown bool `json:"unknown,omitempty"`
}

// Done reports whether the database has confirmed that no range depends on a single region.
func (p RangePlacement) Done() bool { return p.Left == 0 && !p.Unknown }

func (p RangePlacement) String() string {
	switch {
	case p.Unknown:
		return "an unknown number of ranges that may lose quorum if one region fails"
	case p.Left == 1:
		return "1 range that would lose quorum if one region failed"
	}
	return fmt.Sprintf("%d ranges that would lose quorum if one region failed", p.Left)
}

// AsReplicationRule returns the rule that models these ranges: all their voters may be in one region.
func (p RangePlacement) AsReplicationRule(voters int) ReplicationRule {
	return ReplicationRule{Of: p.String(), Voters: voters, OneRegion: true, Placement: &p}
}

// RulesAfterRebalancing returns the rules that remain once all ranges are spread across regions.
func RulesAfterRebalancing(rules []ReplicationRule) []ReplicationRule {
	return slices.DeleteFunc(slices.Clone(rules), func(r ReplicationRule) bool { return r.Placement != nil })
}

// votersThatFit returns the voters that a range has. With too few members, that is a smaller, odd number (cockroach,
// pkg/kv/kvserver/allocator/allocatorimpl, GetNeededVoters).
func (l Layout) votersThatFit(voters int) int {
	if n := len(l.Members); n < voters {
		return n - (n+1)%2
	}
	return voters
}

// CanSpreadVoters reports whether a range's voters can be placed so that its quorum depends on no single region.
func (l Layout) CanSpreadVoters(voters int) bool {
	voters = l.votersThatFit(voters)
	perRegion, usable := map[string]int{}, 0
	for _, m := range l.Members {
		if perRegion[m.Region]++; perRegion[m.Region] <= (voters-1)/2 {
			usable++
		}
	}
	return voters > 0 && usable >= voters
}
