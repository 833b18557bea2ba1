package fleet

import (
	"strconv"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// placement tracks how voters move to nodes that join in other regions. That takes as long as a decommission.
type placement struct {
	placed   time.Duration
	placedAt time.Time // progress is counted up to this time
}

const systemVoters = 5

// hasPlaces reports whether the nodes can hold every range so that no range depends on a single region.
func (d *cockroachDB) hasPlaces() bool {
	var layout regions.Layout
	for _, e := range d.roll.present() {
		layout.Members = append(layout.Members, regions.Member{ID: e.replica, Region: d.topology.RegionOf(e.replica.Cluster)})
	}
	return layout.HasPlacesFor(systemVoters) && layout.HasPlacesFor(max(d.voters, freshVoters))
}

// unplaced counts the ranges that would lose their quorum with one region. Rebalancing starts at the first call that finds it possible.
func (d *cockroachDB) unplaced() int {
	if !d.hasPlaces() {
		d.placement = placement{}
		return copies
	}
	if !d.placedAt.IsZero() && !d.stalled {
		d.placed += d.since(d.placedAt)
	}
	d.placedAt = d.now()
	return d.holds(&entry{handed: d.placed})
}

func (d *cockroachDB) countUnplaced() rollout.ExecResult {
	return rows("ranges", strconv.Itoa(d.unplaced()))
}
