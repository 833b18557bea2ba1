package regions

import (
	"fmt"
	"math/bits"
	"testing"

	"pgregory.net/rapid"
)

// smallLayout generates a layout small enough to enumerate: up to eight members in up to five regions of up to three zones, some on
// shared nodes.
func smallLayout(t *rapid.T) Layout {
	l := Layout{
		Model:   rapid.SampledFrom([]Model{ModelRanges, ModelQuorumGroup}).Draw(t, "model"),
		Promise: rapid.SampledFrom([]Failure{FailureNone, FailureNode, FailureZone, FailureRegion}).Draw(t, "promise"),
	}
	n := rapid.IntRange(1, 8).Draw(t, "members")
	for i := range n {
		region := rapid.IntRange(0, 4).Draw(t, "region")
		l.Members = append(l.Members, Member{
			ID:     ReplicaID{Cluster: fmt.Sprintf("c%d", region), Pool: "db", Ordinal: i},
			Region: fmt.Sprintf("r%d", region),
			Zone:   fmt.Sprintf("r%d-%d", region, rapid.IntRange(0, 2).Draw(t, "zone")),
			Node:   rapid.SampledFrom([]string{"", fmt.Sprintf("n%d", i), "shared"}).Draw(t, "node"),
		})
	}
	l.Voters = rapid.IntRange(1, n).Draw(t, "voters")
	return l
}

// set is a bit set of member indexes.
type set uint

func (s set) has(i int) bool { return s>>i&1 == 1 }
func (s set) size() int      { return bits.OnesCount(uint(s)) }

// brute enumerates every voter placement that the rules allow. It shares no code with the implementation.
type brute struct {
	l       Layout
	voters  int
	regions map[string]set
	zones   map[string]map[string]set // region → zone → its members
	groups  []set                     // every allowed set of members that one group may use
}

func newBrute(l Layout) brute {
	b := brute{l: l, voters: l.Voters, regions: map[string]set{}, zones: map[string]map[string]set{}}
	if l.Model == ModelQuorumGroup {
		b.voters = len(l.Members)
		b.groups = []set{1<<len(l.Members) - 1}
		return b
	}
	for i, m := range l.Members {
		if b.zones[m.Region] == nil {
			b.zones[m.Region] = map[string]set{}
		}
		b.regions[m.Region] |= 1 << i
		b.zones[m.Region][m.Zone] |= 1 << i
	}
	home := b.voters
	if l.Promise == FailureRegion {
		home = b.voters - (b.voters/2 + 1)
	}
	room := min(b.voters, len(l.Members)) // voters without a member are missing
	for ; len(b.groups) == 0; home++ {
		for s := range set(1) << len(l.Members) {
			if s.size() == room && b.allowed(s, home) {
				b.groups = append(b.groups, s)
			}
		}
	}
	return b
}

func (b brute) allowed(s set, home int) bool {
	for region, members := range b.regions {
		if (s & members).size() > home {
			return false
		}
		zones := b.zones[region]
		atMost := home / len(zones)
		if home%len(zones) > 0 {
			atMost++
		}
		for _, members := range zones {
			if (s & members).size() > atMost {
				return false
			}
		}
	}
	return true
}

// slack returns the worst group's margin without the lost members.
func (b brute) slack(lost set) int {
	worst := len(b.l.Members)
	for _, g := range b.groups {
		worst = min(worst, (g&^lost).size()-(b.voters/2+1))
	}
	return worst
}

func (b brute) survives(f Failure, down set) bool {
	domains := map[string]set{}
	for i, m := range b.l.Members {
		key := m.Region
		switch {
		case f == FailureZone:
			key = m.Zone
		case f == FailureNode && m.Node == "":
			key = m.ID.String()
		case f == FailureNode:
			key = m.ID.Cluster + " " + m.Node
		}
		domains[key] |= 1 << i
	}
	if len(domains) == 0 {
		return false // no members
	}
	for _, d := range domains {
		if b.slack(down|d) < 0 {
			return false
		}
	}
	return true
}

func TestExposureIsTheWorstPlacement(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := smallLayout(t)
		b := newBrute(l)
		down := set(rapid.UintRange(0, 1<<len(l.Members)-1).Draw(t, "down"))
		ids := map[ReplicaID]bool{}
		for i, m := range l.Members {
			ids[m.ID] = down.has(i)
		}
		e := l.Exposure(ids)
		if want := b.slack(down); e.Slack != want {
			t.Fatalf("quorum margin %d, but a placement has %d", e.Slack, want)
		}
		for _, f := range Failures() {
			if want := b.survives(f, down); e.Survives[f] != want {
				t.Fatalf("survives %s: %v, but enumeration says %v", f, e.Survives[f], want)
			}
		}
	})
}

func TestWorstExposureIsTheWorstChoice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := smallLayout(t)
		b := newBrute(l)
		m := rapid.IntRange(0, len(l.Members)).Draw(t, "down")
		slack := len(l.Members)
		survives := map[Failure]bool{FailureNode: true, FailureZone: true, FailureRegion: true}
		for d := range set(1) << len(l.Members) {
			if d.size() != m {
				continue
			}
			slack = min(slack, b.slack(d))
			for _, f := range Failures() {
				survives[f] = survives[f] && b.survives(f, d)
			}
		}
		e := l.WorstExposure(m)
		if e.Slack != slack {
			t.Fatalf("quorum margin %d, but a choice of %d leaves %d", e.Slack, m, slack)
		}
		for _, f := range Failures() {
			if e.Survives[f] != survives[f] {
				t.Fatalf("survives %s: %v, but enumeration says %v", f, e.Survives[f], survives[f])
			}
		}
	})
}

// Taking another replica down never helps, so a plan only needs to check the largest sets of replicas.
func TestExposureIsMonotone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := smallLayout(t)
		down := map[ReplicaID]bool{}
		before := l.Exposure(down)
		for _, i := range rapid.Permutation(indexes(len(l.Members))).Draw(t, "order") {
			down[l.Members[i].ID] = true
			after := l.Exposure(down)
			if after.Slack > before.Slack {
				t.Fatalf("quorum margin rose from %d to %d", before.Slack, after.Slack)
			}
			for _, f := range Failures() {
				if after.Survives[f] && !before.Survives[f] {
					t.Fatalf("%s is survived only with %s down", f, l.Members[i].ID)
				}
			}
			before = after
		}
	})
}

func indexes(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i
	}
	return out
}
