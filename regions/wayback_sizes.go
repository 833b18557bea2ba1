package regions

import (
	"maps"
	"time"
)

// SizesOf returns the replica counts, keyed as in `quorate scale`: CLUSTER or CLUSTER/POOL.
func SizesOf(t *Topology) map[string]int {
	out := map[string]int{}
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			if len(c.Pools) == 0 {
				out[c.Name] = c.Replicas
			}
			for pool, replicas := range c.Pools {
				out[c.Name+"/"+pool] = replicas
			}
		}
	}
	return out
}

// resizing compares the replica counts of two runs, which the StatefulSet digest omits.
type resizing func(a, b KnownRun) bool

// sameSizes is for automatic rollbacks, which only revert pod templates.
func sameSizes(_, _ KnownRun) bool { return false }

// sizesOnRecord compares the stored topologies; one that is no longer stored differs from none. known has further counts, by topology ID.
func sizesOnRecord(states []ClusterState, known map[string]map[string]int) resizing {
	of := func(r KnownRun) map[string]int {
		if _, read := known[r.Topology]; !read {
			known[r.Topology] = nil
			if t, _ := Parse([]byte(topologyText(states, r.Topology)), ""); t != nil { // the rollback reports any problems
				known[r.Topology] = SizesOf(t)
			}
		}
		return known[r.Topology]
	}
	return func(a, b KnownRun) bool {
		return a.Topology != b.Topology && len(of(a)) > 0 && len(of(b)) > 0 && !maps.Equal(of(a), of(b))
	}
}

// HasWayBack reports whether `quorate rollback` would find a target after a run with this topology and StatefulSet digest.
func (v Votes) HasWayBack(states []ClusterState, t *Topology, sets string, now time.Time) bool {
	const planned = "planned" // matches no real topology ID
	runs := append([]KnownRun{{RunRecord: RunRecord{Topology: planned, Sets: sets}}}, v.believed(states, now)...)
	to, err := latestWell(runs, sizesOnRecord(states, map[string]map[string]int{planned: SizesOf(t)}))
	return err == nil && topologyText(states, to.Topology) != ""
}
