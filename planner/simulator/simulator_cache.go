package simulator

import (
	"time"

	"quorate.dev/quorate/regions"
)

// changeCounters counts possible changes, so that values derived from all clusters are recomputed only when necessary.
type changeCounters struct {
	globalChanges  int // manual changes and database commands, which may affect any cluster
	clusterChanges int // the sum of all clusters' localChanges
	lockChanges    int // of Leases, or of the clusters in the state ConfigMaps
	downCount      int

	runningCount  int // valid at runningAt
	runningAt     cacheVersion
	answers       bool // valid at answersAt and answersTime
	answersAt     cacheVersion
	answersTime   time.Time
	sortedNames   []string // the clusters of sortedNamesOf
	sortedNamesOf *regions.Topology
}

// cacheVersion is the value of globalChanges and of one narrower counter.
type cacheVersion struct{ global, local int }

func (c *fakeCluster) stateVersion() cacheVersion {
	return cacheVersion{c.sim.globalChanges, c.localChanges}
}

func (c *fakeCluster) invalidateCache() {
	c.localChanges++
	c.sim.clusterChanges++
}

// answersQueries reports whether the system ranges have a quorum. A health check queries all clusters at the same moment.
func (f *Simulator) answersQueries() bool {
	version := cacheVersion{f.globalChanges, f.clusterChanges}
	if f.answersAt != version || !f.answersTime.Equal(f.now()) {
		f.answers, f.answersAt, f.answersTime = f.currentVoters().HasSystemQuorum(), version, f.now()
	}
	return f.answers
}

// lockCheckCache records until when a run certainly holds the lock, provided that the counters do not change.
type lockCheckCache struct {
	at    cacheVersion
	until time.Time
}

// runAfter schedules an action that changes only this cluster.
func (c *fakeCluster) runAfter(d time.Duration, do func()) {
	c.sim.clock.After(d, func() {
		c.sim.mu.Lock()
		defer c.sim.mu.Unlock()
		do()
		c.invalidateCache()
	})
}

// recountDownReplicas skips clusters that have not changed.
func (f *Simulator) recountDownReplicas() {
	for _, c := range f.clusters {
		now := c.stateVersion()
		if c.cachedDownAt == now {
			continue
		}
		down := c.downReplicas()
		f.downCount += len(down) - len(c.cachedDown)
		c.cachedDown, c.cachedDownAt = down, now
	}
}
