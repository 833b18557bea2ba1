package judge

import (
	"slices"
	"time"
)

// rebalancing is where the ranges are, and where the allocator is moving them. While it does, some ranges are in each place.
type rebalancing struct {
	placed   []rangeGroup
	target   []rangeGroup // one group per rule; nil if the ranges are balanced
	movedFor time.Duration
	moving   bool
	addAt    time.Time // when missing voters will have been added; zero if none can be
}

func (d *Database) currentGroups() []rangeGroup {
	if d.movedFor == 0 {
		return d.placed
	}
	return slices.Concat(d.placed, d.target)
}

// share returns the share of ranges that are in matching groups. It treats the ranges that have moved, and those that have not, as wholes.
func (d *Database) share(matches func(rangeGroup) bool) float64 {
	before := slices.ContainsFunc(d.placed, matches)
	switch after := d.movedFor > 0 && slices.ContainsFunc(d.target, matches); {
	case before && (after || d.movedFor == 0):
		return 1
	case before:
		return 1 - float64(d.movedFor)/float64(d.config.MoveTime)
	case after:
		return float64(d.movedFor) / float64(d.config.MoveTime)
	}
	return 0
}

// advance lets time pass while no member starts or stops.
func (d *Database) advance(to time.Time) {
	for len(d.config.Rules) > 0 && d.now.Before(to) {
		next, due := d.nextDeadline(to)
		if d.moving {
			d.knowsMargin = d.knowsMargin && d.movedFor > 0
			d.movedFor += next.Sub(d.now)
		}
		if d.now = next; due {
			d.step()
		}
	}
	d.now = to
}

// nextDeadline returns the next time at which step has work to do, or else limit and false.
func (d *Database) nextDeadline(limit time.Time) (next time.Time, due bool) {
	next = limit
	consider := func(at time.Time) {
		if !at.After(next) {
			next, due = at, true
		}
	}
	for i := range d.members {
		if m := &d.members[i]; !m.Live && !m.dead {
			consider(m.downSince.Add(d.config.DeadAfter))
		}
	}
	if d.moving {
		consider(d.now.Add(d.config.MoveTime - d.movedFor))
	}
	if !d.addAt.IsZero() {
		consider(d.addAt)
	}
	return next, due
}

// step does everything that is due now, and decides what happens next.
func (d *Database) step() {
	d.knowsMargin = false
	if len(d.config.Rules) == 0 {
		return
	}
	for i := range d.members {
		m := &d.members[i]
		m.dead = m.dead || !m.Live && d.now.Sub(m.downSince) >= d.config.DeadAfter
	}
	target := d.balancedGroups()
	if len(d.placed) == 0 {
		d.placed = target
	}
	if d.movedFor > 0 && !slices.EqualFunc(target, d.target, rangeGroup.equal) { // the ranges that have moved stay where they are
		d.placed, d.movedFor = appendMissing(d.placed, d.target), 0
	}
	if d.target, d.moving = target, false; len(target) == 0 || slices.EqualFunc(d.placed, target, rangeGroup.equal) {
		d.target, d.movedFor, d.addAt = nil, 0, time.Time{}
		return
	}
	d.moveTowards(target)
}

// moveTowards adds and moves the voters that are due.
func (d *Database) moveTowards(target []rangeGroup) {
	down := d.selectMembers(d.isDown)
	hasQuorum := func(g rangeGroup) bool { return d.groupMargin(g, down) >= 0 }
	if !d.HasSystemQuorum() {
		d.addAt = time.Time{}
		d.movedFor = min(d.movedFor, max(0, d.config.MoveTime-1))
		return
	}
	d.addMissingVoters(hasQuorum)
	// A member that is down but not dead yet cannot receive its voters.
	canMove := !d.config.Stalled && !slices.ContainsFunc(target, func(g rangeGroup) bool { return !hasQuorum(g) }) &&
		!slices.ContainsFunc(target[0].allocations[0].candidates[0], d.isDown)
	if d.movedFor >= d.config.MoveTime && (canMove || d.movedFor > 0) {
		stuck := slices.DeleteFunc(d.placed, hasQuorum)
		d.placed, d.movedFor, d.addAt = appendMissing(slices.Clone(target), stuck), 0, time.Time{}
	}
	isTarget := func(g rangeGroup) bool { return slices.ContainsFunc(target, g.equal) }
	d.moving = canMove && d.config.MoveTime > 0 && (slices.ContainsFunc(d.placed, func(g rangeGroup) bool {
		return !isTarget(g) && hasQuorum(g)
	}) || len(appendMissing(slices.Clone(d.placed), target)) > len(d.placed))
	d.knowsMargin = false
}

func appendMissing(groups, more []rangeGroup) []rangeGroup {
	for _, g := range more {
		if !slices.ContainsFunc(groups, g.equal) {
			groups = append(groups, g)
		}
	}
	return groups
}

// balancedGroups returns where the allocator wants the ranges. It leaves a voter on a decommissioning or dead member only if no other
// member is free.
func (d *Database) balancedGroups() []rangeGroup {
	usable := d.listMembers(func(m member) bool { return !m.NonVoting && !m.Leaving && !m.dead })
	if len(usable) == 0 {
		return nil
	}
	groups := make([]rangeGroup, len(d.config.Rules))
	for slot, rule := range d.config.Rules {
		a := allocation{voters: d.neededVoters(slot), candidates: [][]int{usable}}
		if len(usable) < a.voters {
			a.candidates = append(a.candidates, d.listMembers(func(m member) bool { return !m.NonVoting && m.Leaving && !m.dead }),
				d.listMembers(func(m member) bool { return !m.NonVoting && m.dead }))
		}
		groups[slot] = rangeGroup{slot: slot, rule: rule, allocations: []allocation{a}}
	}
	return groups
}

// addMissingVoters replaces the voters of removed members at once, because a decommission finishes only after they have moved. It adds
// other missing voters after Config.AddTime. A range's other voters stay where they are.
func (d *Database) addMissingVoters(hasQuorum func(rangeGroup) bool) {
	live := d.listMembers(func(m member) bool { return m.Live && !m.NonVoting && !m.Leaving })
	removed := d.selectMembers(func(i int) bool { return d.members[i].NonVoting })
	if d.addAt.IsZero() {
		d.addAt = d.now.Add(d.config.AddTime)
	}
	waiting := false
	for i, g := range d.placed {
		a := allocation{voters: d.neededVoters(g.slot), candidates: [][]int{live}}
		voters := d.mostExposedRange(g, removed)
		hasRemoved := countIn(voters, removed) > 0
		switch {
		case !hasRemoved && len(voters) >= min(a.voters, len(live)), !hasQuorum(g):
		case !hasRemoved && d.now.Before(d.addAt):
			waiting = true
		default:
			a.removed = d.listMembers(func(m member) bool { return m.NonVoting })
			d.placed[i].allocations = append(slices.Clip(g.allocations), a)
		}
	}
	if !waiting {
		d.addAt = time.Time{}
	}
}
