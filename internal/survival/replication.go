package survival

import (
	"cmp"
	"slices"
)

// Replication is a database's rule for the number of voters of some of its data.
type Replication struct {
	Of     string `json:"of"` // the rule's target in the database's terms, such as DATABASE bank
	Voters int    `json:"voters"`
	// OneRegion is true if all voters are in one region, whose loss makes this data unavailable.
	OneRegion bool `json:"one_region,omitempty"`
	// Placing is set if this is not a real rule, but models the ranges that are not rebalanced yet.
	Placing *Placing `json:"placing,omitempty"`
}

// VotersOf returns the number of voters in the named rule, or 0 if there is none.
func VotersOf(rules []Replication, name string) int {
	i := slices.IndexFunc(rules, func(r Replication) bool { return r.Of == name })
	if i < 0 {
		return 0
	}
	return rules[i].Voters
}

// Kinds returns one rule for each distinct fault tolerance, weakest first.
func Kinds(rules []Replication) []Replication {
	byKind := func(a, b Replication) int {
		switch {
		case a.Voters != b.Voters:
			return a.Voters - b.Voters
		case a.OneRegion == b.OneRegion && (a.Placing == nil) == (b.Placing == nil):
			return 0
		case a.OneRegion && (!b.OneRegion || a.Placing == nil):
			return -1
		}
		return 1
	}
	out := slices.Clone(rules)
	slices.SortFunc(out, func(a, b Replication) int { return cmp.Or(byKind(a, b), cmp.Compare(a.Of, b.Of)) })
	return slices.CompactFunc(out, func(a, b Replication) bool { return byKind(a, b) == 0 })
}

func (l Layout) under(rule Replication) Layout {
	l.Replication, l.Voters, l.told = nil, rule.Voters, true
	if rule.OneRegion {
		l.Promise = FailureZone
	}
	return l
}

// both returns the fault tolerance that holds under both e and other.
func (e Exposure) both(other Exposure) Exposure {
	out := Exposure{Slack: min(e.Slack, other.Slack), Survives: map[Failure]bool{}}
	for f, survives := range e.Survives {
		out.Survives[f] = survives && other.Survives[f]
	}
	return out
}

// Weakest returns the database's weakest rule, if it tolerates less in steady state than the topology declares.
func (l Layout) Weakest() (Replication, bool) {
	declared := l
	declared.Replication = nil
	weakest, least, found := Replication{}, declared.Exposure(nil), false
	for _, rule := range l.Replication {
		if e := l.under(rule).Exposure(nil); e.weaker(least) {
			weakest, least, found = rule, e, true
		}
	}
	return weakest, found
}

// weaker compares the largest tolerated failure first, and then the quorum margin.
func (e Exposure) weaker(than Exposure) bool {
	strength := func(e Exposure) int { return slices.Index(Failures(), e.Strongest()) }
	return cmp.Or(strength(e)-strength(than), e.Slack-than.Slack) < 0
}
