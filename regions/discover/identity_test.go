package discover

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestOwnManifestsGetIdentity(t *testing.T) {
	for replicas, lastID := range map[int]int{10: 29, 11: 2010} {
		choices := Choices{Name: "db", Profile: "generic", Base: "./base", Replicas: replicas}
		p := Propose(choices, []Facts{newClusterFacts("a", "r1"), newClusterFacts("b", "r2")}, nil)
		top, problems := load.Parse(p.Text, "")
		assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
		id, _ := top.NumericID(regions.ReplicaID{Cluster: "b", Pool: "db", Ordinal: replicas - 1})
		assert.Equal(t, id, lastID)
		assert.Equal(t, top.HasReplicaIDVariable(), replicas == 10)
	}
}
