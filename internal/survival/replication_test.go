package survival

import (
	"testing"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"
)

// threeRegionLayout has three replicas per region, each in its own zone.
func threeRegionLayout() Layout {
	l := Layout{Model: ModelRanges, Voters: 5, Goal: FailureRegion}
	for _, region := range []string{"a", "b", "c"} {
		for i, zone := range []string{"1", "2", "3"} {
			l.Members = append(l.Members, Member{ID: ReplicaID{Cluster: region, Pool: "bank", Ordinal: i}, Region: region, Zone: zone})
		}
	}
	return l
}

// A new database has three voters, regardless of the topology.
func TestReplicationRulesOverrideDeclaredVoters(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		rules   []ReplicationRule
		atRest  Failure
		oneDown Failure
		weakest string
	}{
		"as declared":               {nil, FailureRegion, FailureZone, ""},
		"a new database":            {[]ReplicationRule{{Of: "RANGE default", Voters: 3}}, FailureRegion, FailureNone, "RANGE default"},
		"matches the survival goal": {[]ReplicationRule{{Of: "RANGE default", Voters: 5}}, FailureRegion, FailureZone, ""},
		"one table has fewer replicas": {
			[]ReplicationRule{
				{Of: "RANGE default", Voters: 5}, {Of: "TABLE bank.public.log", Voters: 1},
			}, FailureNone, FailureNone, "TABLE bank.public.log",
		},
		"all in one region": {
			[]ReplicationRule{
				{Of: "RANGE default", Voters: 5}, {Of: "DATABASE bank", Voters: 3, OneRegion: true},
			}, FailureZone, FailureNone, "DATABASE bank",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := threeRegionLayout()
			l.Replication = test.rules
			assert.Equal(t, l.FaultTolerance(nil).LargestTolerated(), test.atRest)
			assert.Equal(t, l.WorstFaultTolerance(1).LargestTolerated(), test.oneDown)
			weakest, found := l.WeakestRule()
			assert.Equal(t, found, test.weakest != "")
			assert.Equal(t, weakest.Of, test.weakest)
		})
	}
}

// Removing equivalent rules must not change the result.
func TestFailureMustBeToleratedByEveryRule(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		rules := rapid.SliceOfN(rapid.Custom(func(r *rapid.T) ReplicationRule {
			return ReplicationRule{
				Of: rapid.StringMatching(`[a-z]{1,3}`).Draw(r, "of"), Voters: rapid.IntRange(1, 7).Draw(r, "voters"),
				OneRegion: rapid.Bool().Draw(r, "one region"),
			}
		}), 1, 6).Draw(r, "rules")
		all, down := threeRegionLayout(), rapid.IntRange(0, 3).Draw(r, "down")
		all.Replication = rules
		together := all.WorstFaultTolerance(down)
		want := FaultTolerance{QuorumMargin: 99, Survives: map[Failure]bool{FailureNode: true, FailureZone: true, FailureRegion: true}}
		for _, rule := range rules {
			alone := threeRegionLayout()
			alone.Replication = []ReplicationRule{rule}
			want = want.intersect(alone.WorstFaultTolerance(down))
		}
		assert.DeepEqual(r, together, want)
		all.Replication = DistinctRules(rules)
		assert.DeepEqual(r, all.WorstFaultTolerance(down), want)
	})
}

func TestQuorumMarginUsesReportedVoters(t *testing.T) {
	t.Parallel()
	group := Layout{Model: ModelQuorumGroup}
	for _, region := range []string{"a", "b", "c"} {
		group.Members = append(group.Members, Member{ID: ReplicaID{Cluster: region, Pool: "kv"}, Region: region})
	}
	for voters, slack := range map[int]int{0: 1, 2: 0, 3: 1, 4: 0, 5: 0} { // with four or five voters, the unknown ones may be down
		l := group
		if voters > 0 {
			l.Replication = []ReplicationRule{{Of: "the member list", Voters: voters}}
		}
		assert.Equal(t, l.FaultTolerance(nil).QuorumMargin, slack, "%d voters", voters)
	}
}

func TestSystemRangesLimitFaultTolerance(t *testing.T) {
	t.Parallel()
	uneven, raised := layoutShape{{1, 1, 1}, {1}, {1}}, []ReplicationRule{{Voters: 9}, {Voters: 9, System: true}}
	for name, test := range map[string]struct {
		shape        layoutShape
		voters, down int
		rules        []ReplicationRule
		want         Failure
		margin       int
		limitedBy    string
	}{
		"three of five nodes in a region": {uneven, 3, 0, nil, FailureZone, 1, LimitSystemRanges},
		"only user rules are reported":    {uneven, 3, 0, []ReplicationRule{{Voters: 3}}, FailureZone, 1, LimitSystemRanges},
		"lowered in the database":         {uneven, 3, 0, []ReplicationRule{{Voters: 3}, {Voters: 3, System: true}}, FailureRegion, 1, ""},
		"four nodes have three voters":    {layoutShape{{1, 1}, {1}, {1}}, 3, 0, nil, FailureRegion, 1, ""},
		"seven voters":                    {layoutShape{{1, 1}, {1, 1}, {1, 1}, {1}}, 7, 1, nil, FailureZone, 1, LimitSystemRanges},
		"nine voters":                     {threeByThreeShape(), 9, 1, nil, FailureZone, 1, LimitSystemRanges},
		"raised in the database":          {threeByThreeShape(), 9, 1, raised, FailureRegion, 3, ""},
	} {
		l := test.shape.toLayout(ModelRanges, test.voters, FailureRegion)
		l.SystemVoters, l.Replication = 5, DistinctRules(test.rules)
		got := l.WorstFaultTolerance(test.down)
		assert.Check(t, got.LargestTolerated() == test.want && got.QuorumMargin == test.margin && got.LimitedBy == test.limitedBy,
			"%s: %s", name, got)
		assert.Check(t, l.Baseline().WorstFaultTolerance(test.down).Survives[FailureRegion], name)
	}
}

// Three evictions leave four of seven voters of user data, but only two of the five voters of a system range.
func TestEvictionsCountSystemRanges(t *testing.T) {
	t.Parallel()
	l := threeRegionLayout()
	l.Voters, l.SystemVoters = 7, 5
	budgets := []DisruptionBudget{{Allowed: 1}, {Allowed: 1}, {Allowed: 1}}
	for i, m := range l.Members {
		budgets[i/3].Replicas = append(budgets[i/3].Replicas, m.ID)
	}
	assert.Equal(t, len(l.Baseline().EvictionsLosingQuorum(budgets)), 0)
	assert.Equal(t, len(l.EvictionsLosingQuorum(budgets)), 3)
}
