package session

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func TestRollbackReachesOnlyNamedClusters(t *testing.T) {
	now, err := built(t, added)
	assert.NilError(t, err)
	own := now.Names()
	text := strings.Replace(added, "  regions:\n", "  regions:\n    - {name: elsewhere, clusters: [{name: foreign, replicas: 1}]}\n", 1)
	assert.Assert(t, text != added)
	was, err := built(t, text)
	assert.NilError(t, err)
	way := regions.WayBack{Text: text, To: regions.KnownRun{RunRecord: regions.RunRecord{ID: "r1", Sets: planner.SetsDigest(was.Desired)}}}
	back, err := (&Session{}).former(&Clusters{Deployment: now}, way)
	assert.NilError(t, err)
	assert.DeepEqual(t, back.Names(), own)
	assert.DeepEqual(t, back.LeftAlone, []string{"foreign"})
	assert.Equal(t, len(back.Desired["foreign"]), 0)
}

func TestRollbackNamesOtherNumbers(t *testing.T) {
	t.Parallel()
	of := func(clusters ...regions.Cluster) *regions.Topology {
		return &regions.Topology{Spec: regions.Spec{Regions: []regions.Region{{Clusters: clusters}}}}
	}
	pools := func(brokers int) regions.Cluster {
		return regions.Cluster{Name: "c", Pools: map[string]int{"broker": brokers, "voter": 3}}
	}
	former := of(regions.Cluster{Name: "a", Replicas: 3}, regions.Cluster{Name: "b", Replicas: 3}, pools(5), regions.Cluster{Name: "gone"})
	now := of(regions.Cluster{Name: "a", Replicas: 4}, regions.Cluster{Name: "b", Replicas: 3}, pools(2))
	assert.DeepEqual(t, resized(former, now), []string{"a=3", "c/broker=5"})
}

// A single cluster cannot change which run is approved.
func TestUnderWay(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	states := func(holders ...string) (out []regions.ClusterState) {
		for _, holder := range holders {
			out = append(out, regions.ClusterState{Lease: &regions.LeaseState{Holder: holder, RenewTime: now, DurationSeconds: 30}})
		}
		return out
	}
	assert.Equal(t, underWay(states("forged", "run", "run"), now), "run")
	assert.Equal(t, underWay(states("forged", "run"), now), "")
	assert.Equal(t, underWay(states("run", ""), now), "run")
	assert.Equal(t, underWay(states("run"), now.Add(time.Hour)), "")
	assert.Equal(t, underWay(nil, now), "")
}
