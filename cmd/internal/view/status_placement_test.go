package view

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// The number of remaining ranges, or that it is unknown, is shown whichever rule is the weakest.
func TestStatusReportsSingleRegionRanges(t *testing.T) {
	t.Parallel()
	usual, fewer := regions.ReplicationRule{Of: "RANGE default", Voters: 5}, regions.ReplicationRule{Of: "DATABASE small", Voters: 3}
	pinned := regions.ReplicationRule{Of: "DATABASE home", Voters: 5, OneRegion: true}
	for _, placement := range []regions.RangePlacement{{Left: 812}, {Unknown: true}} {
		for _, rules := range [][]regions.ReplicationRule{nil, {usual}, {usual, fewer}, {usual, pinned}} {
			text := describeWeakestReplicationRule(regions.DistinctRules(append(rules, placement.AsReplicationRule(5))))
			if !strings.Contains(text, placement.String()) || len(rules) > 1 && !strings.Contains(text, rules[1].Of) {
				t.Errorf("%+v with %+v is counted with %q", placement, rules, text)
			}
		}
	}
}

func TestFailedQueryQualifiesTheFaultTolerance(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		kind         evidence.Kind
		status       evidence.Status
		edit         func(*statusFixture)
		check        string
		state        condition.Code
		largest      regions.Failure
		namesMissing bool
	}{
		"replication fails": {
			evidence.Replication, evidence.Failed, nil, "unknown replication-unknown", condition.NeedsAttention, regions.FailureNone, true,
		},
		"placement fails": {
			evidence.Placement, evidence.Failed, nil, "unknown placement-unknown", condition.NeedsAttention, regions.FailureZone, true,
		},
		"no replication factor would meet the goal": {
			evidence.Replication, evidence.Failed, func(s *statusFixture) { s.evacuateFirstRegion(0) },
			"not-met evacuated", condition.RegionEvacuated, regions.FailureNone, true,
		},
		"a higher replication factor would meet the goal": {
			evidence.Replication, evidence.Failed, func(s *statusFixture) { s.topology.Spec.Survive.Voters = 1 },
			"unknown replication-unknown", condition.NeedsAttention, regions.FailureNone, true,
		},
		"the member list confirms the voters": {evidence.Replication, evidence.Failed, func(s *statusFixture) {
			s.useThreeEtcdMembers()
			s.report("use1", true)
		}, "met ", condition.Healthy, regions.FailureRegion, false},
		"rules are forbidden":    {evidence.Replication, evidence.Forbidden, nil, "met ", condition.Healthy, regions.FailureRegion, false},
		"placement is forbidden": {evidence.Placement, evidence.Forbidden, nil, "met ", condition.Healthy, regions.FailureRegion, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStatusFixture(t)
			if tt.edit != nil {
				tt.edit(s)
			}
			status := s.buildStatus()
			status.AddEvidence(s.reports, evidence.Log{tt.kind: {Status: tt.status, Cause: "timed out"}})
			var page strings.Builder
			status.WriteText(&page, Style{})
			check := status.CheckSurvival()
			assert.Equal(t, string(check.Result)+" "+check.Reason, tt.check)
			assert.Equal(t, status.State, tt.state)
			assert.Equal(t, status.FaultTolerance.LargestTolerated(), tt.largest)
			assert.Equal(t, status.MissingEvidence == tt.kind, tt.namesMissing)
			assert.Equal(t, check.ToleranceKnown, status.MissingEvidence != evidence.Replication)
			assert.Equal(t, strings.Contains(page.String(), tt.kind.Description()), tt.namesMissing, page.String())
		})
	}
}
