package survival

import (
	"fmt"
	"maps"
	"testing"
)

// layoutShape is the number of replicas by region and zone.
type layoutShape [][]int

func (s layoutShape) toLayout(model Model, voters int, goal Failure) Layout {
	l := Layout{Model: model, Voters: voters, Goal: goal}
	for r, zones := range s {
		ordinal := 0
		for z, n := range zones {
			for range n {
				id := ReplicaID{Cluster: fmt.Sprintf("c%d", r), Pool: "db", Ordinal: ordinal}
				ordinal++
				l.Members = append(l.Members, Member{ID: id, Region: fmt.Sprintf("r%d", r), Zone: fmt.Sprintf("r%d-%d", r, z)})
			}
		}
	}
	return l
}

// threeByThreeShape is three regions of three replicas, one in each of three zones.
func threeByThreeShape() layoutShape { return layoutShape{{1, 1, 1}, {1, 1, 1}, {1, 1, 1}} }

// The expected results come from the databases' own documentation.
func TestFaultToleranceOfDocumentedLayouts(t *testing.T) {
	tests := []struct {
		name   string
		layout Layout
		down   int // any set of that many replicas
		want   Failure
		slack  int
	}{
		{"ranges: the usual layout in steady state", threeByThreeShape().toLayout(ModelRanges, 5, FailureRegion), 0, FailureRegion, 2},
		{"ranges: the usual layout, one down", threeByThreeShape().toLayout(ModelRanges, 5, FailureRegion), 1, FailureZone, 1},
		{"ranges: the usual layout, two down", threeByThreeShape().toLayout(ModelRanges, 5, FailureRegion), 2, FailureNone, 0},
		{"ranges: the usual layout, three down", threeByThreeShape().toLayout(ModelRanges, 5, FailureRegion), 3, FailureNone, -1},
		{
			"ranges: zone survival keeps all voters in the home region", threeByThreeShape().toLayout(ModelRanges, 3, FailureZone), 0,
			FailureZone, 1,
		},
		{"ranges: zone survival, one down", threeByThreeShape().toLayout(ModelRanges, 3, FailureZone), 1, FailureNone, 0},
		{
			"ranges: two regions never survive one", layoutShape{{1, 1, 1}, {1, 1, 1}}.toLayout(ModelRanges, 5, FailureRegion), 0,
			FailureZone, 2,
		},
		{"ranges: a region of one zone", layoutShape{{3}}.toLayout(ModelRanges, 3, FailureZone), 0, FailureNode, 1},
		{"ranges: two zones", layoutShape{{2, 2}}.toLayout(ModelRanges, 3, FailureZone), 0, FailureNode, 1},
		{
			"ranges: small regions push voters together", layoutShape{{1}, {1}, {1, 1, 1}}.toLayout(ModelRanges, 5, FailureRegion), 0,
			FailureZone, 2,
		},
		{
			"ranges: five regions do not help the home region", layoutShape{{1, 1, 1}, {1}, {1}, {1}, {1}}.toLayout(ModelRanges, 5,
				FailureRegion),
			1, FailureZone, 1,
		},
		{"ranges: fewer replicas than voters", layoutShape{{1, 1}, {1}}.toLayout(ModelRanges, 5, FailureRegion), 0, FailureNone, 0},
		{
			"ranges: fewer replicas than voters, all of them down", layoutShape{{1, 1}, {1}}.toLayout(ModelRanges, 5, FailureRegion), 4,
			FailureNone, -3,
		},
		{
			"ranges: four voters over four regions", layoutShape{{2}, {2}, {2}, {2}}.toLayout(ModelRanges, 4, FailureRegion), 0,
			FailureRegion, 1,
		},
		{"group: three in three regions", layoutShape{{1}, {1}, {1}}.toLayout(ModelQuorumGroup, 0, FailureRegion), 0, FailureRegion, 1},
		{
			"group: three in three regions, one down", layoutShape{{1}, {1}, {1}}.toLayout(ModelQuorumGroup, 0, FailureRegion), 1,
			FailureNone, 0,
		},
		{
			"group: five in three regions in steady state", layoutShape{{1, 1}, {1, 1}, {1}}.toLayout(ModelQuorumGroup, 5,
				FailureRegion), 0,
			FailureRegion, 2,
		},
		{
			"group: five in three regions, one down", layoutShape{{1, 1}, {1, 1}, {1}}.toLayout(ModelQuorumGroup, 5, FailureRegion), 1,
			FailureZone, 1,
		},
		{
			"group: five in five regions, one down", layoutShape{{1}, {1}, {1}, {1}, {1}}.toLayout(ModelQuorumGroup, 5, FailureRegion), 1,
			FailureRegion, 1,
		},
		{
			"group: seven in four regions, one down", layoutShape{{2}, {2}, {2}, {1}}.toLayout(ModelQuorumGroup, 7, FailureRegion), 1,
			FailureRegion, 2,
		},
		{
			"group: nine in three regions, one down", layoutShape{{3}, {3}, {3}}.toLayout(ModelQuorumGroup, 9, FailureRegion), 1,
			FailureRegion, 3,
		},
		{"group: all in one zone", layoutShape{{3}}.toLayout(ModelQuorumGroup, 3, FailureNode), 0, FailureNode, 1},
		{"group: one member", layoutShape{{1}}.toLayout(ModelQuorumGroup, 1, FailureNone), 0, FailureNone, 0},
		{"group: no members", layoutShape{}.toLayout(ModelQuorumGroup, 0, FailureNone), 0, FailureNone, -1},
		{"none", threeByThreeShape().toLayout(ModelNone, 0, FailureNone), 0, FailureNone, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			e := tt.layout.WorstFaultTolerance(tt.down)
			if e.LargestTolerated() != tt.want || e.QuorumMargin != tt.slack {
				t.Errorf("with any %d down: %s and quorum margin %d, want %s and %d", tt.down, e.LargestTolerated(), e.QuorumMargin,
					tt.want,
					tt.slack)
			}
			if got := tt.layout.LargestTolerated(tt.down); got != tt.want {
				t.Errorf("Strongest(%d) = %s, want %s", tt.down, got, tt.want)
			}
			if len(e.Survives) != len(FailureKinds()) {
				t.Errorf("survives %v lacks a failure", e.Survives)
			}
		})
	}
}

func TestFaultToleranceCountsOnlyDownMembers(t *testing.T) {
	l := threeByThreeShape().toLayout(ModelRanges, 5, FailureRegion)
	id := l.Members[4].ID
	one := l.FaultTolerance(map[ReplicaID]bool{id: true})
	same := l.FaultTolerance(map[ReplicaID]bool{id: true, {Cluster: "elsewhere", Pool: "db"}: true, l.Members[0].ID: false})
	if one.QuorumMargin != same.QuorumMargin || !maps.Equal(one.Survives, same.Survives) || one.QuorumMargin != 1 {
		t.Errorf("%v differs from %v", one, same)
	}
}

func TestUnknownZoneMakesRegionOneZone(t *testing.T) {
	l := layoutShape{{1, 1, 1}}.toLayout(ModelRanges, 3, FailureZone)
	if !l.FaultTolerance(nil).Survives[FailureZone] {
		t.Fatal("three zones must survive one")
	}
	l.Members[1].Zone = ""
	if e := l.FaultTolerance(nil); e.Survives[FailureZone] || !e.Survives[FailureNode] {
		t.Errorf("with an unknown zone: %v", e)
	}
}

func TestReplicasOnOneNodeFailTogether(t *testing.T) {
	l := layoutShape{{3}}.toLayout(ModelQuorumGroup, 3, FailureNode)
	l.Members[0].Node, l.Members[1].Node, l.Members[2].Node = "n1", "n2", "n3"
	if !l.FaultTolerance(nil).Survives[FailureNode] {
		t.Fatal("three nodes must survive one")
	}
	l.Members[1].Node = "n1"
	if l.FaultTolerance(nil).Survives[FailureNode] {
		t.Error("two of three voters on a node survive it")
	}
	l.Members[1].ID.Cluster = "another"
	if !l.FaultTolerance(nil).Survives[FailureNode] {
		t.Error("equal node names in two clusters are treated as one node")
	}
}

func TestFaultToleranceString(t *testing.T) {
	usualLayout := threeByThreeShape().toLayout(ModelRanges, 5, FailureRegion)
	tests := []struct {
		exposure FaultTolerance
		want     string
	}{
		{usualLayout.WorstFaultTolerance(0), "tolerates the loss of one region (quorum margin 2)"},
		{usualLayout.WorstFaultTolerance(1), "tolerates the loss of one zone, but not a region (quorum margin 1)"},
		{
			layoutShape{{3}}.toLayout(ModelQuorumGroup, 3, FailureNode).WorstFaultTolerance(0),
			"tolerates the loss of one node, but not a zone (quorum " +
				"margin 1)",
		},
		{usualLayout.WorstFaultTolerance(2), "tolerates no further failure (quorum margin 0)"},
		{usualLayout.WorstFaultTolerance(4), "has no quorum (quorum margin -2)"},
	}
	for _, tt := range tests {
		if got := tt.exposure.String(); got != tt.want {
			t.Errorf("%q, want %q", got, tt.want)
		}
	}
}

func BenchmarkWorstFaultTolerance(b *testing.B) {
	for _, regions := range []int{3, 30, 300} {
		b.Run(fmt.Sprint(regions), func(b *testing.B) {
			s := make(layoutShape, regions)
			for i := range s {
				s[i] = []int{1, 1, 1}
			}
			l := s.toLayout(ModelRanges, 5, FailureRegion)
			for b.Loop() {
				l.WorstFaultTolerance(1)
			}
		})
	}
}
