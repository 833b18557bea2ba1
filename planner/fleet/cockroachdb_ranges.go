package fleet

import (
	"strconv"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// placement is how the voters of the ranges follow nodes that join in other regions. That takes as long as a node takes to leave.
type placement struct {
	placed   time.Duration // for how long they have been moving
	placedAt time.Time     // until when that is counted
}

// systemVoters is how many voters the database's own ranges have.
const systemVoters = 5

// hasPlaces tells whether the nodes can hold every range so that it needs no single region.
func (d *cockroachDB) hasPlaces() bool {
	var layout regions.Layout
	for _, e := range d.roll.present() {
		layout.Members = append(layout.Members, regions.Member{ID: e.replica, Region: d.topology.RegionOf(e.replica.Cluster)})
	}
	return layout.HasPlacesFor(systemVoters) && layout.HasPlacesFor(max(d.voters, freshVoters))
}

// unplaced is how many ranges would lose their quorum with one region. They move from when it is first seen that they can.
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

// countUnplaced answers the question for these ranges.
func (d *cockroachDB) countUnplaced() rollout.ExecResult {
	return rows("ranges", strconv.Itoa(d.unplaced()))
}
