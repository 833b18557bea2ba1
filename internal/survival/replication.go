package survival

import (
	"cmp"
	"slices"
)

// Replication is one rule of a database that places its voters by rules: how many voters each group of some of its data has.
type Replication struct {
	Of     string `json:"of"` // what the rule is for, in the words of the database, such as DATABASE bank
	Voters int    `json:"voters"`
	// OneRegion: all voters are in one region, so its loss is an outage for this data.
	OneRegion bool `json:"one_region,omitempty"`
	// Placing is set if this is no rule of the database, but stands for the ranges that it has not spread yet.
	Placing *Placing `json:"placing,omitempty"`
}

// VotersOf returns the number of voters in the rule with this name; 0: there is none.
func VotersOf(rules []Replication, name string) int {
	i := slices.IndexFunc(rules, func(r Replication) bool { return r.Of == name })
	if i < 0 {
		return 0
	}
	return rules[i].Voters
}

// Kinds returns one rule of each kind, the weakest first: rules with equal voters survive the same failures.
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

// under returns the layout according to one of the database's rules.
func (l Layout) under(rule Replication) Layout {
	l.Replication, l.Voters, l.told = nil, rule.Voters, true
	if rule.OneRegion {
		l.Promise = FailureZone
	}
	return l
}

// both returns what survives if two kinds of data have to survive.
func (e Exposure) both(other Exposure) Exposure {
	out := Exposure{Slack: min(e.Slack, other.Slack), Survives: map[Failure]bool{}}
	for f, survives := range e.Survives {
		out.Survives[f] = survives && other.Survives[f]
	}
	return out
}

// Weakest returns the weakest rule of the database, if less can fail safely under it than the topology declares, with every
// replica up. It returns false if there is none.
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

// weaker reports whether the largest failure that is survived is smaller, or the slack is smaller.
func (e Exposure) weaker(than Exposure) bool {
	strength := func(e Exposure) int { return slices.Index(Failures(), e.Strongest()) }
	return cmp.Or(strength(e)-strength(than), e.Slack-than.Slack) < 0
}
