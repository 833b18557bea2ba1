package simulator

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// databaseMember is a member as the database knows it: an ID stored on one volume. A replica becomes a new member each time it gets a new
// volume.
type databaseMember struct {
	id       uint64
	replica  regions.ReplicaID
	volume   *fakePV // nil if it has never started
	initial  bool
	peerHost string // where the other members dial it
	// name and clientHost are the attributes that it last published.
	name, clientHost string
	// foreign is set if it belongs to a second database that empty volumes have bootstrapped.
	foreign         bool
	started         bool      // the other members know that it has started
	changedAt       time.Time // when it last started or stopped
	learner         bool
	inSyncAt        time.Time // when a learner catches up; zero until it follows the leader
	decommissioning bool
	removed         bool
	// These are only used by fakeDeclared.
	generation    string
	unlisted      bool // an initial member that the others do not list until it has started
	nameForgotten bool // it is listed without a name while it is down
	dataUnits     int  // the data that a drain has yet to move
	draining      bool
	drainedAt     time.Time // when a unit last moved

	zone           string    // where it last ran
	wasLive        bool      // when the judge was last updated
	wentDownAt     time.Time // when wasLive last became false
	stoppedByRunAt time.Time // when a run's write last stopped it, or made the controller do so

	movedFor time.Duration // how long its range replicas have been moving
}

// databaseMembers lists all members that a database has ever had, in the order they joined.
type databaseMembers []*databaseMember

// currentMembers omits removed members.
func (r databaseMembers) currentMembers() databaseMembers {
	return slices.DeleteFunc(slices.Clone(r), func(e *databaseMember) bool { return e.removed })
}

func (r databaseMembers) countCurrent(matches func(*databaseMember) bool) int {
	n := 0
	for _, e := range r {
		if !e.removed && matches(e) {
			n++
		}
	}
	return n
}

// byReplica returns the replica's newest member that has not been removed, or nil.
func (r databaseMembers) byReplica(id regions.ReplicaID) *databaseMember {
	for _, e := range slices.Backward(r) {
		if e.replica == id && !e.removed {
			return e
		}
	}
	return nil
}

// byID also finds removed members. It returns nil for an unknown ID.
func (r databaseMembers) byID(id uint64) *databaseMember {
	if i := slices.IndexFunc(r, func(e *databaseMember) bool { return e.id == id }); i >= 0 {
		return r[i]
	}
	return nil
}

func (e *databaseMember) isVoter() bool { return !e.learner }

// bindToVolume stores the member's identity on a volume.
func (e *databaseMember) bindToVolume(disk *fakePV) { e.volume, disk.member = disk, e }

// runningPodOf returns nil if no pod runs as this member.
func (d *databaseState) runningPodOf(e *databaseMember) *fakePod {
	p := d.sim.clusters[e.replica.Cluster].pods[e.replica.Pod()]
	if p == nil || p.dataVolume == nil || p.dataVolume.member != e || !p.isProcessRunning() || p.terminating {
		return nil
	}
	return p
}

func (d *databaseState) isMemberLive(e *databaseMember) bool {
	m := d.replicaStatuses[e.replica]
	return m != nil && m.up && d.runningPodOf(e) != nil
}

// removeFromMembership removes a member permanently. Its process exits shortly afterwards.
func (d *databaseState) removeFromMembership(e *databaseMember) {
	d.sim.logf("member %d, %s, is gone", e.id, e.replica)
	e.removed, e.decommissioning = true, false
	if d.members.byReplica(e.replica) == nil {
		d.sim.databaseOf(e.replica).onReplicaDown(e.replica)
		delete(d.replicaStatuses, e.replica)
	}
	if p := d.runningPodOf(e); p != nil {
		p.runOnNodeAfter(d.sim.randomDelay(time.Second), func() { p.failContainer(reasonCrashLoop) })
	}
}

// findPendingMembershipChange returns another replica that is partly added or partly removed.
func (d *databaseState) findPendingMembershipChange(except regions.ReplicaID) (regions.ReplicaID, bool) {
	for _, e := range d.members {
		if e.replica == except {
			continue
		}
		c := d.sim.clusters[e.replica.Cluster]
		lingers := e.removed && e.volume != nil && !e.volume.replicaRemoved && c.pods[e.replica.Pod()] != nil &&
			d.sim.dataVolumeOf(e.replica) == e.volume
		if lingers || !e.removed && (e.learner || e.decommissioning) {
			return e.replica, true
		}
	}
	return regions.ReplicaID{}, false
}

// isDestroyed reports whether a run has deleted all of the database's data.
func (d *databaseState) isDestroyed() bool {
	return d.destroyed && d.members.countCurrent(func(e *databaseMember) bool {
		return e.volume != nil &&
			d.sim.dataVolumeOf(e.replica) == e.volume
	}) == 0
}
