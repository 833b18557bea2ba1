package fleet

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// tally counts possible changes, so that values derived from all clusters are recomputed only when necessary.
type tally struct {
	changes int // manual changes and database commands, which may affect any cluster
	stirs   int // the sum of all clusters' localChanges
	ballots int // of Leases, or of the clusters in the state ConfigMaps
	falls   int // of the set of down replicas
	moves   int // of pods, volumes, nodes and readiness
	down    int

	running   int // valid at runningAt
	runningAt moment
	quorum    bool // valid at quorumAt
	quorumAt  moment
	called    []string // the clusters of sortedNamesOf
	calledIn  *regions.Topology
}

// moment is the value of globalChanges and of one narrower counter.
type moment struct{ all, part int }

func (c *cluster) moment() moment { return moment{c.changes, c.changed} }

func (c *cluster) stir() {
	c.changed++
	c.stirs++
}

// grip records until when a run certainly holds the lock, provided that the counters do not change.
type grip struct {
	at    moment
	until time.Time
}

// after schedules an action that changes only this cluster.
func (c *cluster) after(d time.Duration, do func()) {
	c.clock.After(d, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		do()
		c.stir()
	})
}

// countDown skips clusters that have not changed.
func (f *Fleet) countDown() {
	for _, c := range f.clusters {
		now := c.moment()
		if c.countedAt == now {
			continue
		}
		down := c.down()
		if !slices.Equal(down, c.fallen) {
			f.falls++
			f.down += len(down) - len(c.fallen)
		}
		c.fallen, c.countedAt = down, now
	}
}
