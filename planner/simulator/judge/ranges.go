package judge

import "slices"

// rangeGroup is the ranges of one rule that were allocated on the same members. They differ only in their home region and in how the
// allocator broke ties. A database has so many ranges that every such choice occurs, and a thousand members allow too many to store, so
// a group stores its allocations, and voters replays them for one range.
type rangeGroup struct {
	slot        int // the index of its rule in Config.Rules
	rule        Rule
	allocations []allocation
}

// allocation removes a range's voters from some members, and then adds voters until it has enough.
type allocation struct {
	voters     int
	removed    []int
	candidates [][]int // a list is used only once every member of the earlier lists has a voter
}

func (a allocation) equal(b allocation) bool {
	return a.voters == b.voters && slices.Equal(a.removed, b.removed) && slices.EqualFunc(a.candidates, b.candidates, slices.Equal)
}

func (g rangeGroup) equal(other rangeGroup) bool {
	return g.slot == other.slot && g.rule == other.rule && slices.EqualFunc(g.allocations, other.allocations, allocation.equal)
}

// noHome is the home region of a range without constraints.
const noHome = -1

// voters returns the voters of the group's range that has the given home region, and whose ties were all broken in favour of a set of
// members.
func (d *Database) voters(g rangeGroup, home int, favoured []bool) []int {
	voters := make([]int, 0, g.rule.Voters)
	for _, a := range g.allocations {
		voters = slices.DeleteFunc(voters, func(v int) bool { return slices.Contains(a.removed, v) })
		for _, candidates := range a.candidates {
			for len(voters) < a.voters {
				next, found := d.allocate(voters, candidates, g.rule, home, favoured)
				if !found {
					break
				}
				voters = append(voters, next)
			}
		}
	}
	return voters
}

// allocate chooses the member for a range's next voter. Constraints come first. Then it spreads voters "across as diverse a set of
// localities as possible, with the order determining the priority": regions before zones (cockroachlabs.com, "Replication Controls" and
// "Multi-Region Survival Goals"). A member has at most one voter of a range.
func (d *Database) allocate(voters, candidates []int, rule Rule, home int, favoured []bool) (chosen int, found bool) {
	var best [4]int
	for _, c := range candidates {
		cannotWin := found && best[1] == 0 && best[2] == 0 && !favoured[c] && d.members[c].region != home
		if cannotWin || slices.Contains(voters, c) {
			continue
		}
		m := &d.members[c]
		sameRegion, sameZone := d.countVotersNear(m, voters)
		cost := [4]int{1, sameRegion, sameZone, 1}
		if m.region == home && sameRegion < rule.InHomeRegion {
			cost[0] = 0
		}
		if favoured[c] {
			cost[3] = 0
		}
		if !found || slices.Compare(cost[:], best[:]) < 0 {
			chosen, best, found = c, cost, true
		}
	}
	return chosen, found
}

func (d *Database) countVotersNear(m *member, voters []int) (sameRegion, sameZone int) {
	for _, v := range voters {
		if d.members[v].region == m.region {
			sameRegion++
		}
		if d.members[v].zone == m.zone && !d.config.IgnoresZones {
			sameZone++
		}
	}
	return sameRegion, sameZone
}

// mostExposedRange returns the voters of the group's range that has the fewest voters outside a set of members. Choosing greedily finds
// it, because the cost of a voter only grows with the voters that are already in its region and zone.
func (d *Database) mostExposedRange(g rangeGroup, set []bool) []int {
	worst := d.voters(g, noHome, set)
	var tried []int
	for i, m := range d.members {
		if !set[i] || g.rule.InHomeRegion == 0 || slices.Contains(tried, m.region) {
			continue
		}
		tried = append(tried, m.region)
		if voters := d.voters(g, m.region, set); len(voters)-countIn(voters, set) < len(worst)-countIn(worst, set) {
			worst = voters
		}
	}
	return worst
}

func (d *Database) groupMargin(g rangeGroup, down []bool) int {
	return quorumMargin(d.mostExposedRange(g, down), down)
}

// neededVoters returns how many voters the ranges of a rule need. With too few members they use a smaller odd number, but not below
// three. Dead members count until they are decommissioned (cockroachlabs.com, "Node Shutdown", "Size and replication factor").
func (d *Database) neededVoters(slot int) int {
	staying := 0
	for _, m := range d.members {
		if !m.NonVoting && !m.Leaving {
			staying++
		}
	}
	if configured := d.config.Rules[min(slot, len(d.config.Rules)-1)].Voters; staying >= configured || staying < 3 {
		return min(configured, staying)
	}
	return staying - 1 + staying%2
}

// Groups returns the voters of Config.Groups, and of the ranges that depend most on each zone together with each other zone or region.
func (d *Database) Groups() [][]int {
	out := slices.Clone(d.config.Groups)
	for _, g := range d.currentGroups() {
		for zone := range len(d.zones) {
			for other := range len(d.zones) + len(d.regions) {
				out = append(out, d.mostExposedRange(g, d.selectMembers(func(i int) bool {
					return d.members[i].zone == zone || d.members[i].zone == other || len(d.zones)+d.members[i].region == other
				})))
			}
		}
	}
	return out
}
