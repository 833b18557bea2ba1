package regions

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestDatabaseIDAndSeedsFollowMajority(t *testing.T) {
	t.Parallel()
	one, two := []ReplicaID{{Cluster: "a", Pool: "db"}}, []ReplicaID{{Cluster: "a", Pool: "db"}, {Cluster: "b", Pool: "db"}}
	state := func(id string, seeds []ReplicaID) ClusterState {
		return ClusterState{Stored: StateConfigMap{Database: DatabaseRecord{ClusterID: id, Slots: seeds}}}
	}
	for name, test := range map[string]struct {
		states []ClusterState
		id     string
		fails  bool
		seeds  []ReplicaID
	}{
		"nothing is recorded":      {nil, "", false, nil},
		"all agree":                {[]ClusterState{state("x", one), state("x", one)}, "x", false, one},
		"one differs":              {[]ClusterState{state("lie", two), state("x", one), state("x", one)}, "x", false, one},
		"one of two does":          {[]ClusterState{state("lie", two), state("x", one)}, "lie", true, two},
		"some have nothing yet":    {[]ClusterState{state("", nil), state("x", two), state("", nil)}, "x", false, two},
		"a run died while writing": {[]ClusterState{state("x", one), state("x", two), state("", nil)}, "x", false, two},
	} {
		id, err := RecordedDatabaseID(test.states)
		assert.Equal(t, id, test.id, name)
		assert.Equal(t, err != nil, test.fails, name)
		assert.DeepEqual(t, RecordedSeeds(test.states), test.seeds)
	}
}
