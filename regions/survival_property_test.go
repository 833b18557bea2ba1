package regions

import (
	"fmt"
	"math/bits"
	"testing"

	"pgregory.net/rapid"
)

// drawSmallLayout generates a layout small enough to enumerate: up to eight members in up to five regions of up to three zones, some on
// shared nodes.
func drawSmallLayout(t *rapid.T) Layout {
	l := Layout{
		Model: rapid.SampledFrom([]Model{ModelRanges, ModelQuorumGroup}).Draw(t, "model"),
		Goal:  rapid.SampledFrom([]Failure{FailureNone, FailureNode, FailureZone, FailureRegion}).Draw(t, "promise"),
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

// memberSet is a bit set of member indexes.
type memberSet uint

func (s memberSet) contains(i int) bool { return s>>i&1 == 1 }
func (s memberSet) size() int           { return bits.OnesCount(uint(s)) }

// bruteForceOracle enumerates every voter placement that the rules allow. It shares no code with the implementation.
type bruteForceOracle struct {
	l       Layout
	voters  int
	regions map[string]memberSet
	zones   map[string]map[string]memberSet // region → zone → its members
	groups  []memberSet                     // every allowed set of members that one group may use
}

func newBruteForceOracle(l Layout) bruteForceOracle {
	b := bruteForceOracle{l: l, voters: l.Voters, regions: map[string]memberSet{}, zones: map[string]map[string]memberSet{}}
	if l.Model == ModelQuorumGroup {
		b.voters = len(l.Members)
		b.groups = []memberSet{1<<len(l.Members) - 1}
		return b
	}
	for i, m := range l.Members {
		if b.zones[m.Region] == nil {
			b.zones[m.Region] = map[string]memberSet{}
		}
		b.regions[m.Region] |= 1 << i
		b.zones[m.Region][m.Zone] |= 1 << i
	}
	regionCap := b.voters
	if l.Goal == FailureRegion {
		regionCap = b.voters - (b.voters/2 + 1)
	}
	placeable := min(b.voters, len(l.Members)) // voters without a member are missing
	for ; len(b.groups) == 0; regionCap++ {
		for s := range memberSet(1) << len(l.Members) {
			if s.size() == placeable && b.isPlacementAllowed(s, regionCap) {
				b.groups = append(b.groups, s)
			}
		}
	}
	return b
}

func (b bruteForceOracle) isPlacementAllowed(s memberSet, regionCap int) bool {
	for region, members := range b.regions {
		if (s & members).size() > regionCap {
			return false
		}
		zones := b.zones[region]
		atMost := regionCap / len(zones)
		if regionCap%len(zones) > 0 {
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

// quorumMargin returns the worst group's margin without the lost members.
func (b bruteForceOracle) quorumMargin(lost memberSet) int {
	worst := len(b.l.Members)
	for _, g := range b.groups {
		worst = min(worst, (g&^lost).size()-(b.voters/2+1))
	}
	return worst
}

func (b bruteForceOracle) toleratesFailure(f Failure, down memberSet) bool {
	domains := map[string]memberSet{}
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
		if b.quorumMargin(down|d) < 0 {
			return false
		}
	}
	return true
}

func TestFaultToleranceMatchesBruteForce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := drawSmallLayout(t)
		b := newBruteForceOracle(l)
		down := memberSet(rapid.UintRange(0, 1<<len(l.Members)-1).Draw(t, "down"))
		ids := map[ReplicaID]bool{}
		for i, m := range l.Members {
			ids[m.ID] = down.contains(i)
		}
		e := l.FaultTolerance(ids)
		if want := b.quorumMargin(down); e.QuorumMargin != want {
			t.Fatalf("quorum margin %d, but a placement has %d", e.QuorumMargin, want)
		}
		for _, f := range FailureKinds() {
			if want := b.toleratesFailure(f, down); e.Survives[f] != want {
				t.Fatalf("survives %s: %v, but enumeration says %v", f, e.Survives[f], want)
			}
		}
	})
}

func TestWorstFaultToleranceMatchesBruteForce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := drawSmallLayout(t)
		b := newBruteForceOracle(l)
		m := rapid.IntRange(0, len(l.Members)).Draw(t, "down")
		margin := len(l.Members)
		survives := map[Failure]bool{FailureNode: true, FailureZone: true, FailureRegion: true}
		for d := range memberSet(1) << len(l.Members) {
			if d.size() != m {
				continue
			}
			margin = min(margin, b.quorumMargin(d))
			for _, f := range FailureKinds() {
				survives[f] = survives[f] && b.toleratesFailure(f, d)
			}
		}
		e := l.WorstFaultTolerance(m)
		if e.QuorumMargin != margin {
			t.Fatalf("quorum margin %d, but a choice of %d leaves %d", e.QuorumMargin, m, margin)
		}
		for _, f := range FailureKinds() {
			if e.Survives[f] != survives[f] {
				t.Fatalf("survives %s: %v, but enumeration says %v", f, e.Survives[f], survives[f])
			}
		}
	})
}

// Taking another replica down never helps, so a plan only needs to check the largest sets of replicas.
func TestFaultToleranceIsMonotonic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := drawSmallLayout(t)
		down := map[ReplicaID]bool{}
		before := l.FaultTolerance(down)
		for _, i := range rapid.Permutation(indexRange(len(l.Members))).Draw(t, "order") {
			down[l.Members[i].ID] = true
			after := l.FaultTolerance(down)
			if after.QuorumMargin > before.QuorumMargin {
				t.Fatalf("quorum margin rose from %d to %d", before.QuorumMargin, after.QuorumMargin)
			}
			for _, f := range FailureKinds() {
				if after.Survives[f] && !before.Survives[f] {
					t.Fatalf("%s is survived only with %s down", f, l.Members[i].ID)
				}
			}
			before = after
		}
	})
}

func indexRange(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i
	}
	return out
}
