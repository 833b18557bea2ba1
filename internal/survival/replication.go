package survival

import (
	"cmp"
	"fmt"
	"slices"
)

// ReplicationRule is a database's rule for the number of voters of some of its data.
type ReplicationRule struct {
	Of     string `json:"of"` // the rule's target in the database's terms, such as DATABASE bank
	Voters int    `json:"voters"`
	// OneRegion is true if all voters are in one region, whose loss makes this data unavailable.
	OneRegion bool `json:"one_region,omitempty"`
	// Placement is set if this is not a real rule, but models the ranges that are not rebalanced yet.
	Placement *RangePlacement `json:"placing,omitempty"`
	// System is true if the rule applies to system ranges, which have fewer voters while the database has too few members.
	System bool `json:"system,omitempty"`
	// VotersFrom names the rule from which Voters is inherited, if any.
	VotersFrom string `json:"voters_from,omitempty"`
	// Constraints are the rule's own and inherited placement constraints, if any.
	Constraints *PlacementConstraints `json:"constraints,omitempty"`
}

// systemRangesName is the target of the rule that stands for Layout.SystemVoters.
const systemRangesName = "the system ranges"

// Target names the rule's data for a message, and says whether that is system data.
func (r ReplicationRule) Target() string {
	if r.System && r.Of != systemRangesName {
		return systemRangesName + " (" + r.Of + ")"
	}
	return r.Of
}

// Describe returns a noun phrase, such as "3 voting replicas for DATABASE bank, all in one region".
func (r ReplicationRule) Describe() string {
	text := fmt.Sprintf("%d voting replicas for %s", r.Voters, r.Target())
	switch {
	case r.OneRegion:
		return text + ", all in one region"
	case r.Constraints != nil:
		return text + ", constrained to " + r.Constraints.Text
	}
	return text
}

func (r ReplicationRule) isInBaseline() bool { return !r.System && r.VotersFrom == "" }

// kindWithinVoterCount orders the rules of one voter count, weakest first. It is equal for rules that always have the same effect.
func (r ReplicationRule) kindWithinVoterCount() string {
	constraints := ""
	if r.Constraints != nil {
		constraints = r.Constraints.Text
	}
	kind := []byte("00000")
	for i, sortsLater := range []bool{!r.OneRegion, r.Placement != nil, r.Constraints == nil, r.System, r.VotersFrom != ""} {
		if sortsLater {
			kind[i]++
		}
	}
	return string(kind) + constraints
}

// VotersOfRule returns the number of voters in the named rule, or 0 if there is none.
func VotersOfRule(rules []ReplicationRule, name string) int {
	i := slices.IndexFunc(rules, func(r ReplicationRule) bool { return r.Of == name })
	if i < 0 {
		return 0
	}
	return rules[i].Voters
}

// DistinctRules returns one rule for each distinct fault tolerance, weakest first.
func DistinctRules(rules []ReplicationRule) []ReplicationRule {
	byKind := func(a, b ReplicationRule) int {
		return cmp.Or(a.Voters-b.Voters, cmp.Compare(a.kindWithinVoterCount(), b.kindWithinVoterCount()))
	}
	out := slices.Clone(rules)
	slices.SortFunc(out, func(a, b ReplicationRule) int { return cmp.Or(byKind(a, b), cmp.Compare(a.Of, b.Of)) })
	return slices.CompactFunc(out, func(a, b ReplicationRule) bool { return byKind(a, b) == 0 })
}

// Baseline returns the layout without its system ranges, placement constraints and inherited voter counts, and therefore overstates the
// fault tolerance. A survival goal that the baseline misses is an error. One that only the complete layout misses is a warning, because
// running deployments were validated against the baseline, and must stay operable.
func (l Layout) Baseline() Layout {
	rules := l.Replication
	l.SystemVoters, l.Replication = 0, nil
	for _, rule := range rules {
		if rule.Constraints = nil; rule.isInBaseline() {
			l.Replication = append(l.Replication, rule)
		}
	}
	return l
}

// baselineGroups returns a layout for each kind of quorum group in the baseline, and at least one.
func (l Layout) baselineGroups() []Layout {
	l = l.Baseline()
	if len(l.Replication) == 0 {
		return []Layout{l}
	}
	return l.withEachRule(l.Replication)
}

// limitingRules returns the rules that the baseline omits or simplifies.
func (l Layout) limitingRules() []ReplicationRule {
	if l.Model != ModelRanges {
		return nil
	}
	var out []ReplicationRule
	for _, rule := range l.Replication {
		if !rule.isInBaseline() || rule.Constraints != nil {
			out = append(out, rule)
		}
	}
	if l.SystemVoters > 0 && !slices.ContainsFunc(out, func(r ReplicationRule) bool { return r.System }) {
		out = append(out, ReplicationRule{Of: systemRangesName, Voters: l.SystemVoters, System: true})
	}
	return out
}

func (l Layout) withEachRule(rules []ReplicationRule) []Layout {
	out := make([]Layout, len(rules))
	for i, rule := range rules {
		out[i] = l.withRule(rule)
	}
	return out
}

// withRule returns the layout of only the quorum groups that a rule applies to.
func (l Layout) withRule(rule ReplicationRule) Layout {
	l.Replication, l.SystemVoters, l.Voters, l.votersReported, l.constraints = nil, 0, rule.Voters, true, rule.Constraints
	if rule.System {
		l.Voters, l.Goal = l.votersThatFit(rule.Voters), FailureRegion
	}
	if rule.OneRegion {
		l.Goal = FailureZone
	}
	return l
}

// CanTolerateRegionLoss reports whether a rule allows a placement that tolerates the loss of any one region.
func (l Layout) CanTolerateRegionLoss(rule ReplicationRule) bool {
	l.Goal = FailureRegion
	return l.withRule(rule).FaultTolerance(nil).Survives[FailureRegion]
}

// intersect returns the fault tolerance that holds under both e and other.
func (e FaultTolerance) intersect(other FaultTolerance) FaultTolerance {
	out := e
	out.QuorumMargin, out.Survives, out.Conditional = min(e.QuorumMargin, other.QuorumMargin), map[Failure]bool{}, e.Conditional ||
		other.Conditional
	for f, survives := range e.Survives {
		out.Survives[f] = survives && other.Survives[f]
	}
	return out
}

// WeakestRule returns the database's weakest rule, if it tolerates less in steady state than the topology declares for user data. The
// rule may stand for SystemVoters.
func (l Layout) WeakestRule() (ReplicationRule, bool) {
	declared := l.Baseline()
	declared.Replication = nil
	weakest, least, found := ReplicationRule{}, declared.FaultTolerance(nil), false
	for _, rule := range append(l.Baseline().Replication, l.limitingRules()...) {
		if e := l.withRule(rule).FaultTolerance(nil); e.isWeakerThan(least) {
			weakest, least, found = rule, e, true
		}
	}
	return weakest, found
}

// isWeakerThan compares the largest tolerated failure first, and then the quorum margin.
func (e FaultTolerance) isWeakerThan(than FaultTolerance) bool {
	strength := func(e FaultTolerance) int { return slices.Index(FailureKinds(), e.LargestTolerated()) }
	return cmp.Or(strength(e)-strength(than), e.QuorumMargin-than.QuorumMargin) < 0
}
