package regions

import (
	"maps"
	"time"
)

// ReplicaCounts returns the replica counts, keyed as in `quorate scale`: CLUSTER or CLUSTER/POOL.
func ReplicaCounts(t *Topology) map[string]int {
	out := map[string]int{}
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			if len(c.Pools) == 0 {
				out[c.Name] = c.Replicas
			}
			if c.ReadReplicas > 0 {
				out[c.Name+"/"+t.ReadPool()] = c.ReadReplicas
			}
			for pool, replicas := range c.Pools {
				out[c.Name+"/"+pool] = replicas
			}
		}
	}
	return out
}

// replicaCountsDiffer compares the replica counts of two runs, which the StatefulSet digest omits.
type replicaCountsDiffer func(a, b KnownRun) bool

// ignoreReplicaCounts is for automatic rollbacks, which only revert pod templates.
func ignoreReplicaCounts(_, _ KnownRun) bool { return false }

// compareRecordedCounts compares the stored topologies; one that is no longer stored differs from none. known has further counts, by
// topology ID.
func compareRecordedCounts(states []ClusterState, known map[string]map[string]int, parse ParseFunc) replicaCountsDiffer {
	countsOf := func(r KnownRun) map[string]int {
		if _, read := known[r.Topology]; !read {
			known[r.Topology] = nil
			if t := parse(recordedTopologyText(states, r.Topology)); t != nil { // the rollback reports any problems
				known[r.Topology] = ReplicaCounts(t)
			}
		}
		return known[r.Topology]
	}
	return func(a, b KnownRun) bool {
		return a.Topology != b.Topology && len(countsOf(a)) > 0 && len(countsOf(b)) > 0 && !maps.Equal(countsOf(a), countsOf(b))
	}
}

// HasRollbackTarget reports whether `quorate rollback` would find a target after a run with this topology and StatefulSet digest.
func (v StateQuorum) HasRollbackTarget(states []ClusterState, t *Topology, stsDigest string, now time.Time, parse ParseFunc) bool {
	const planned = "planned" // matches no real topology ID
	runs := append([]KnownRun{{RunRecord: RunRecord{Topology: planned, StatefulSetsDigest: stsDigest}}}, v.confirmedRuns(states, now)...)
	to, err := lastKnownGoodRun(runs, compareRecordedCounts(states, map[string]map[string]int{planned: ReplicaCounts(t)}, parse))
	return err == nil && recordedTopologyText(states, to.Topology) != ""
}
