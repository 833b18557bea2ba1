package fleet

import (
	"time"

	"quorate.dev/quorate/regions"
)

// rebalanceProgress tracks how voters move to nodes that join in other regions. That takes as long as a decommission.
type rebalanceProgress struct {
	rebalancedFor   time.Duration
	rebalancedUntil time.Time // progress is counted up to this time
}

const systemRangeVoters = 5

// canSpreadVoters reports whether the nodes can hold every range so that no range depends on a single region.
func (d *fakeCockroachDB) canSpreadVoters() bool {
	var layout regions.Layout
	for _, e := range d.members.currentMembers() {
		layout.Members = append(layout.Members, regions.Member{ID: e.replica, Region: d.sim.topology.RegionOf(e.replica.Cluster)})
	}
	return layout.CanSpreadVoters(systemRangeVoters) && layout.CanSpreadVoters(max(d.voters, defaultVoters))
}

// rangesToRebalance counts the ranges that would lose their quorum with one region. Rebalancing starts at the first call that finds it
// possible.
func (d *fakeCockroachDB) rangesToRebalance() int {
	if !d.canSpreadVoters() {
		d.rebalanceProgress = rebalanceProgress{}
		return rangeReplicasPerNode
	}
	if !d.rebalancedUntil.IsZero() && !d.stalled {
		d.rebalancedFor += d.sim.since(d.rebalancedUntil)
	}
	d.rebalancedUntil = d.sim.now()
	return d.rangeReplicaCount(&databaseMember{movedFor: d.rebalancedFor})
}
