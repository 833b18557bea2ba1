// Package judge decides whether a simulated database is available, from its members and the voters of its ranges.
//
// It is the reference against which the simulator checks the planner, so it shares no code with internal/survival and imports no package
// of this module. It has no formula for fault tolerance: it places voters one at a time, as the database's documentation describes, and
// counts the live ones. Start at [Database]; ranges.go has the allocator, and rebalancing.go moves voters over time.
package judge

import (
	"slices"
	"time"
)

// Member is one member of the database. Each runs on a node of its own.
type Member struct {
	Region, Zone string
	Live         bool // it runs, and the others can reach it
	Leaving      bool // it is being decommissioned: it votes, but receives no voters
	NonVoting    bool // a learner, an observer or a removed member
}

// Rule is the replication configuration of some ranges.
type Rule struct {
	Voters int
	// InHomeRegion is how many voters a range may be constrained to keep in one region, which can be any.
	InHomeRegion int
	// System is set if no range can move while one of these has no quorum.
	System bool
}

// Config describes how a database replicates its data.
type Config struct {
	// Rules is empty for a database with a single quorum group, in which every member votes.
	Rules []Rule
	// Groups are further quorum groups of a database without rules, each with the indexes of its voters.
	Groups       [][]int
	IgnoresZones bool          // the allocator does not know the members' availability zones
	DeadAfter    time.Duration // how long a member is down before its voters move to other members
	AddTime      time.Duration // how long it takes to add missing voters
	MoveTime     time.Duration // how long it takes to move voters
	Stalled      bool          // no voter moves; missing ones are still added
}

func (c Config) equal(o Config) bool {
	return slices.Equal(c.Rules, o.Rules) && c.IgnoresZones == o.IgnoresZones && c.DeadAfter == o.DeadAfter && c.AddTime == o.AddTime &&
		c.MoveTime == o.MoveTime && c.Stalled == o.Stalled && slices.EqualFunc(c.Groups, o.Groups, slices.Equal)
}

// Database tracks the voters of one database. Its zero value has no members. It identifies a member by its index in the list that was
// passed to Update.
type Database struct {
	now     time.Time
	config  Config
	members []member
	// regions and zones number the failure domains.
	regions map[string]int
	zones   map[[2]string]int
	rebalancing
	margin      int // valid if knowsMargin
	knowsMargin bool
}

type member struct {
	Member
	region, zone int
	downSince    time.Time
	dead         bool // it has been down for Config.DeadAfter
}

// Update advances the time, and then applies the current members and configuration. New members must be appended, and removed ones stay
// in the list as NonVoting.
func (d *Database) Update(now time.Time, members []Member, config Config) {
	d.advance(now)
	if config.equal(d.config) && slices.EqualFunc(d.members, members, func(a member, b Member) bool { return a.Member == b }) {
		return
	}
	d.config = config
	d.config.Rules = slices.Clone(config.Rules)
	for i, current := range members {
		if i == len(d.members) {
			d.members = append(d.members, member{downSince: now})
		} else if d.members[i].Member == current {
			continue
		}
		m := &d.members[i]
		if m.Live {
			m.downSince = now
		}
		m.Member, m.dead = current, m.dead && !current.Live
		m.region, m.zone = number(&d.regions, m.Region), number(&d.zones, [2]string{m.Region, m.Zone})
	}
	d.step()
}

func number[K comparable](numbers *map[K]int, key K) int {
	if *numbers == nil {
		*numbers = map[K]int{}
	}
	if _, known := (*numbers)[key]; !known {
		(*numbers)[key] = len(*numbers)
	}
	return (*numbers)[key]
}

func (d *Database) isDown(i int) bool { return !d.members[i].Live || d.members[i].NonVoting }

// Margin returns the quorum margin: how many more voters the weakest range can lose. It is negative if a range has no quorum.
func (d *Database) Margin() int {
	if !d.knowsMargin {
		d.margin, d.knowsMargin = d.MarginIf(d.isDown), true
	}
	return d.margin
}

// MarginIf returns the quorum margin if exactly the members for which isDown returns true were down.
func (d *Database) MarginIf(isDown func(member int) bool) int {
	down := d.selectMembers(func(i int) bool { return d.members[i].NonVoting || isDown(i) })
	if len(d.config.Rules) == 0 {
		margin := quorumMargin(d.listMembers(func(m member) bool { return !m.NonVoting }), down)
		for _, voters := range d.config.Groups {
			margin = min(margin, quorumMargin(voters, down))
		}
		return margin
	}
	margin := -1 // without any member, there is no range
	for i, g := range d.currentGroups() {
		if m := d.groupMargin(g, down); i == 0 || m < margin {
			margin = m
		}
	}
	return margin
}

// quorumMargin applies the majority rule of Raft.
func quorumMargin(voters []int, down []bool) int {
	return len(voters) - countIn(voters, down) - (len(voters)/2 + 1)
}

func countIn(voters []int, set []bool) (n int) {
	for _, v := range voters {
		if set[v] {
			n++
		}
	}
	return n
}

func (d *Database) selectMembers(matches func(member int) bool) []bool {
	set := make([]bool, len(d.members))
	for i := range set {
		set[i] = matches(i)
	}
	return set
}

func (d *Database) listMembers(matches func(member) bool) []int {
	list := make([]int, 0, len(d.members))
	for i, m := range d.members {
		if matches(m) {
			list = append(list, i)
		}
	}
	return list
}

// Domain is a kind of failure domain.
type Domain int

// The failure domains.
const (
	Node Domain = iota
	Zone
	Region
)

// ToleratesLoss reports whether every range keeps its quorum if any one failure domain fails while the given members are down.
func (d *Database) ToleratesLoss(kind Domain, isDown func(member int) bool) bool {
	margin := d.MarginIf(isDown)
	if kind == Node || margin < 0 {
		return margin > 0
	}
	domainOf := func(i int) int {
		if kind == Zone {
			return d.members[i].zone
		}
		return d.members[i].region
	}
	live := make([]int, len(d.zones))
	for i := range d.members {
		if !isDown(i) {
			live[domainOf(i)]++
		}
	}
	for domain, n := range live {
		if n > margin && d.MarginIf(func(i int) bool { return isDown(i) || domainOf(i) == domain }) < 0 {
			return false
		}
	}
	return true
}

// HasSystemQuorum reports whether the system ranges are available. Without them, the database answers no query.
func (d *Database) HasSystemQuorum() bool {
	if d.Margin() >= 0 || len(d.config.Rules) == 0 || len(d.placed) == 0 {
		return d.Margin() >= 0
	}
	down := d.selectMembers(d.isDown)
	return !slices.ContainsFunc(d.currentGroups(), func(g rangeGroup) bool { return g.rule.System && d.groupMargin(g, down) < 0 })
}

// HoldsVoters reports whether any range has a voter on a member.
func (d *Database) HoldsVoters(member int) bool {
	only := d.selectMembers(func(i int) bool { return i == member })
	return len(d.config.Rules) == 0 || slices.ContainsFunc(d.currentGroups(), func(g rangeGroup) bool {
		return countIn(d.mostExposedRange(g, only), only) > 0
	})
}

// UnderReplicated returns the share of ranges, from 0 to 1, that have fewer live voters than they need. A voter on a member for which
// isBehind returns true is not counted. Like all shares, it is an upper bound that is 0 only if there is no such range.
func (d *Database) UnderReplicated(isBehind func(member int) bool) float64 {
	missing := d.selectMembers(func(i int) bool { return d.isDown(i) || isBehind(i) })
	return d.share(func(g rangeGroup) bool {
		voters := d.mostExposedRange(g, missing)
		return len(voters)-countIn(voters, missing) < d.neededVoters(g.slot)
	})
}

// Unavailable returns the share of ranges that have no quorum.
func (d *Database) Unavailable() float64 {
	if d.Margin() >= 0 {
		return 0
	}
	down := d.selectMembers(d.isDown)
	return d.share(func(g rangeGroup) bool { return d.groupMargin(g, down) < 0 })
}

// DependentOnOneRegion returns the share of ranges that have at least half of their voters in one region.
func (d *Database) DependentOnOneRegion() float64 {
	return d.share(func(g rangeGroup) bool {
		for region := range len(d.regions) {
			inRegion := d.selectMembers(func(i int) bool { return d.members[i].region == region })
			if voters := d.mostExposedRange(g, inRegion); 2*countIn(voters, inRegion) >= len(voters) {
				return true
			}
		}
		return false
	})
}
