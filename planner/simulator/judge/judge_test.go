package judge

import (
	"fmt"
	"math/bits"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"
)

// history is a database whose members and configuration a test changes over time.
type history struct {
	Database
	at      time.Time
	current []Member
	setup   Config
}

// newHistory returns a balanced database with the given number of members in each region, each in a zone of its own.
func newHistory(rules []Rule, perRegion ...int) *history {
	h := &history{setup: Config{Rules: rules, DeadAfter: 5 * time.Minute, AddTime: time.Minute, MoveTime: 10 * time.Minute}}
	for region, n := range perRegion {
		h.add(region, n)
	}
	h.wait(0)
	return h
}

func (h *history) add(region, n int) {
	for range n {
		h.current = append(h.current, Member{Region: fmt.Sprint(region), Zone: fmt.Sprint(len(h.current)), Live: true})
	}
}

func (h *history) setLive(live bool, members ...int) {
	for _, i := range members {
		h.current[i].Live = live
	}
	h.wait(0)
}

func (h *history) wait(d time.Duration) {
	h.Update(h.at, h.current, h.setup)
	h.at = h.at.Add(d)
	h.Update(h.at, h.current, h.setup)
}

func (h *history) underReplicated() float64 {
	return h.UnderReplicated(func(int) bool { return false })
}

func (h *history) tolerates(kind Domain) bool { return h.ToleratesLoss(kind, h.isDown) }

func systemRanges() []Rule { return []Rule{{Voters: 5, System: true}} }

func TestSteadyState(t *testing.T) {
	for name, c := range map[string]struct {
		rules        []Rule
		perRegion    []int
		margin       int
		zone, region bool
	}{
		"one group":                   {nil, []int{2, 2, 1}, 2, true, true},
		"one group in two regions":    {nil, []int{2, 2}, 1, true, false},
		"balanced regions":            {systemRanges(), []int{3, 3, 3}, 2, true, true},
		"one large region":            {append(systemRanges(), Rule{Voters: 3}), []int{3, 1, 1}, 1, true, false},
		"four nodes have 3 voters":    {systemRanges(), []int{2, 1, 1}, 1, true, true},
		"all voters in home region":   {[]Rule{{Voters: 3, InHomeRegion: 3}}, []int{3, 3, 3}, 1, true, false},
		"more voters than the system": {append(systemRanges(), Rule{Voters: 9}), []int{3, 3, 3}, 2, true, true},
		"one node":                    {systemRanges(), []int{1}, 0, false, false},
	} {
		h := newHistory(c.rules, c.perRegion...)
		assert.Check(t, h.Margin() == c.margin && h.tolerates(Zone) == c.zone && h.tolerates(Region) == c.region &&
			h.tolerates(Node) == (c.margin > 0), "%s: margin %d", name, h.Margin())
		assert.Check(t, c.rules == nil || (h.DependentOnOneRegion() == 0) == c.region && h.underReplicated() == 0, name)
	}
}

func TestVotersLeaveDeadMembersAndReturn(t *testing.T) {
	h := newHistory(systemRanges(), 3, 3, 3)
	h.setLive(false, 0, 1, 2)
	h.wait(5 * time.Minute)
	assert.Equal(t, h.underReplicated(), 1.0)
	assert.Equal(t, h.DependentOnOneRegion(), 0.0)
	h.wait(5 * time.Minute)
	assert.Equal(t, h.underReplicated(), 0.5)
	assert.Equal(t, h.Margin(), 0)
	h.wait(time.Hour)
	assert.Assert(t, h.underReplicated() == 0 && h.Margin() == 2 && !h.HoldsVoters(0))
	h.setLive(true, 0, 1, 2)
	h.wait(10*time.Minute - time.Second)
	assert.Assert(t, !h.tolerates(Region) && h.DependentOnOneRegion() > 0)
	h.wait(time.Second)
	assert.Assert(t, h.tolerates(Region) && h.DependentOnOneRegion() == 0 && h.HoldsVoters(0))
}

func TestInterruptedMoveLeavesRangesInBothPlaces(t *testing.T) {
	h := newHistory(systemRanges(), 3, 3, 3)
	h.setLive(false, 0, 1, 2)
	h.wait(6 * time.Minute)
	h.setLive(true, 0, 1, 2)
	assert.Assert(t, !h.tolerates(Region) && h.HoldsVoters(0))
}

func TestRangesWithoutQuorumDoNotMove(t *testing.T) {
	for name, c := range map[string]struct {
		down         []int
		systemQuorum bool
	}{"system ranges": {[]int{0, 1, 3}, false}, "user ranges": {[]int{0, 3}, true}} {
		h := newHistory(append(systemRanges(), Rule{Voters: 3}), 3, 3, 3)
		h.setLive(false, c.down...)
		h.wait(24 * time.Hour)
		assert.Assert(t, h.Margin() < 0 && h.Unavailable() > 0 && h.HasSystemQuorum() == c.systemQuorum, name)
		h.setLive(true, 3)
		h.wait(time.Hour)
		assert.Assert(t, h.Margin() == 1 && h.underReplicated() == 0, name)
	}
}

func TestDeadVotersStayWithoutSpareMembers(t *testing.T) {
	h := newHistory(systemRanges(), 2, 2, 1)
	h.setLive(false, 0, 1)
	h.wait(time.Hour)
	assert.Assert(t, h.Margin() == 0 && h.underReplicated() == 1)
}

func TestStalledDatabaseOnlyAddsVoters(t *testing.T) {
	h := newHistory(systemRanges(), 3)
	h.setup.Stalled = true
	h.add(1, 3)
	h.add(2, 3)
	h.wait(time.Second)
	assert.Assert(t, h.Margin() == 1 && h.underReplicated() == 1)
	h.wait(time.Hour)
	assert.Assert(t, h.Margin() == 2 && h.underReplicated() == 0 && !h.tolerates(Region))
}

func TestDecommissionMovesVoters(t *testing.T) {
	h := newHistory(systemRanges(), 2, 2, 2)
	h.current[0].Leaving = true
	h.wait(time.Minute)
	assert.Assert(t, h.HoldsVoters(0))
	h.wait(10 * time.Minute)
	assert.Assert(t, !h.HoldsVoters(0))
	h.add(0, 1)
	h.current[1] = Member{Region: "0", NonVoting: true}
	h.wait(0)
	assert.Assert(t, !h.HoldsVoters(1) && h.Margin() == 2)
}

// The range that the allocator builds for a set of down members is as bad as the worst of all most diverse placements.
func TestMarginMatchesEveryPlacement(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rule := Rule{Voters: rapid.SampledFrom([]int{3, 5}).Draw(t, "voters")}
		rule.InHomeRegion = rapid.IntRange(0, rule.Voters).Draw(t, "in home region")
		members := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Member {
			names := rapid.SampledFrom([]string{"a", "b", "c"})
			return Member{Region: names.Draw(t, "region"), Zone: names.Draw(t, "zone"), Live: true}
		}), rule.Voters, 9).Draw(t, "members")
		down := rapid.UintRange(0, 1<<len(members)-1).Draw(t, "down")
		mostDown := 0
		for _, home := range []string{"", "a", "b", "c"} {
			var best []int // the cost of the most diverse placement, and then its down voters, negated
			for voters := range uint(1) << len(members) {
				if bits.OnesCount(voters) != rule.Voters {
					continue
				}
				cost := append(placementCost(members, voters, home, rule.InHomeRegion), -bits.OnesCount(voters&down))
				if best == nil || slices.Compare(cost, best) < 0 {
					best = cost
				}
			}
			mostDown = max(mostDown, -best[3])
		}
		var d Database
		d.Update(time.Time{}, members, Config{Rules: []Rule{rule}})
		assert.Equal(t, d.MarginIf(func(i int) bool { return down>>i&1 == 1 }), rule.Voters/2-mostDown)
	})
}

// placementCost returns how many voters the home region lacks, and how many pairs of voters share a region and a zone.
func placementCost(members []Member, voters uint, home string, inHome int) []int {
	cost := []int{inHome, 0, 0}
	for i, m := range members {
		if voters>>i&1 == 0 {
			continue
		}
		if m.Region == home {
			cost[0] = max(0, cost[0]-1)
		}
		for j, other := range members[:i] {
			if voters>>j&1 == 1 && other.Region == m.Region {
				if cost[1]++; other.Zone == m.Zone {
					cost[2]++
				}
			}
		}
	}
	return cost
}
