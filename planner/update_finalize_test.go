package planner_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A single state ConfigMap cannot close the rollback window of an upgrade.
func TestRollbackWindowIsDecidedByMajority(t *testing.T) {
	t.Parallel()
	topology := mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)
	at := func(hour int) *regions.UpgradeRecord {
		if hour < 0 {
			return &regions.UpgradeRecord{From: "25.4"}
		}
		return &regions.UpgradeRecord{From: "25.4", Since: time.Date(2026, 3, 1, hour, 0, 0, 0, time.UTC)}
	}
	for _, test := range map[string]struct {
		recorded []*regions.UpgradeRecord
		want     *regions.UpgradeRecord
	}{
		"none":                                 {[]*regions.UpgradeRecord{nil, nil}, nil},
		"one cluster reports an early time":    {[]*regions.UpgradeRecord{at(0), at(9), at(9)}, at(9)},
		"the later of two wins":                {[]*regions.UpgradeRecord{at(0), at(9)}, at(9)},
		"one cluster has no time yet":          {[]*regions.UpgradeRecord{at(9), at(-1)}, at(-1)},
		"some clusters have no upgrade record": {[]*regions.UpgradeRecord{nil, at(9), nil}, at(9)},
	} {
		var states []regions.ClusterState
		for _, r := range test.recorded {
			states = append(states, regions.ClusterState{Stored: regions.StateConfigMap{Upgrade: r}})
		}
		got, _ := planner.UnfinalizedUpgrade(topology, states)
		assert.DeepEqual(t, got, test.want)
	}
}
