package session

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func TestRollbackSkipsClustersNotInCurrentTopology(t *testing.T) {
	current, err := buildDeployment(t, patchedTopologyYAML)
	assert.NilError(t, err)
	own := current.ClusterNames()
	text := strings.Replace(patchedTopologyYAML, "  regions:\n", "  regions:\n"+
		"    - {name: elsewhere, clusters: [{name: foreign, replicas: 1}]}\n", 1)
	assert.Assert(t, text != patchedTopologyYAML)
	previous, err := buildDeployment(t, text)
	assert.NilError(t, err)
	target := regions.RollbackTarget{Text: text, To: regions.KnownRun{RunRecord: regions.RunRecord{
		ID:                 "r1",
		StatefulSetsDigest: planner.StatefulSetsDigest(previous.Desired),
	}}}
	rollback, err := (&Session{}).buildPreviousDeployment(&Clusters{Deployment: current}, target)
	assert.NilError(t, err)
	assert.DeepEqual(t, rollback.ClusterNames(), own)
	assert.DeepEqual(t, rollback.SkippedClusters, []string{"foreign"})
	assert.Equal(t, len(rollback.Desired["foreign"]), 0)
}

func TestRollbackListsChangedReplicaCounts(t *testing.T) {
	t.Parallel()
	topologyOf := func(clusters ...regions.Cluster) *regions.Topology {
		return &regions.Topology{Spec: regions.Spec{Regions: []regions.Region{{Clusters: clusters}}}}
	}
	pools := func(brokers int) regions.Cluster {
		return regions.Cluster{Name: "c", Pools: map[string]int{"broker": brokers, "voter": 3}}
	}
	previous := topologyOf(regions.Cluster{Name: "a", Replicas: 3}, regions.Cluster{Name: "b", Replicas: 3}, pools(5),
		regions.Cluster{Name: "gone"})
	current := topologyOf(regions.Cluster{Name: "a", Replicas: 4}, regions.Cluster{Name: "b", Replicas: 3}, pools(2))
	assert.DeepEqual(t, describeReplicaChanges(previous, current), []string{"a=3", "c/broker=5"})
}

// A single cluster cannot change which run is approved.
func TestActiveRunHoldsMostLeases(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	states := func(holders ...string) (out []regions.ClusterState) {
		for _, holder := range holders {
			out = append(out, regions.ClusterState{Lease: &regions.LeaseState{Holder: holder, RenewTime: now, DurationSeconds: 30}})
		}
		return out
	}
	assert.Equal(t, activeRunID(states("forged", "run", "run"), now), "run")
	assert.Equal(t, activeRunID(states("forged", "run"), now), "")
	assert.Equal(t, activeRunID(states("run", ""), now), "run")
	assert.Equal(t, activeRunID(states("run"), now.Add(time.Hour)), "")
	assert.Equal(t, activeRunID(nil, now), "")
}
