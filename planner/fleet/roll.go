package fleet

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// entry is a member as the database knows it: an ID stored on one volume. A replica becomes a new member each time it gets a new volume.
type entry struct {
	id      uint64
	replica regions.ReplicaID
	disk    *volume // nil if it has never started
	founder bool
	host    string // where the other members dial it
	// name and clientHost are the attributes that it last published.
	name, client string
	// foreign is set if it belongs to a second database that empty volumes have bootstrapped.
	stranger bool
	reported bool      // the other members know that it has started
	since    time.Time // when it last started or stopped
	learner  bool
	inSync   time.Time // when a learner catches up; zero until it follows the leader
	leaving  bool
	gone     bool
	handed   time.Duration // how long its range replicas have been moving
}

// roll lists all members that a database has ever had, in the order they joined.
type roll []*entry

// present omits removed members.
func (r roll) present() roll {
	return slices.DeleteFunc(slices.Clone(r), func(e *entry) bool { return e.gone })
}

func (r roll) count(is func(*entry) bool) int {
	n := 0
	for _, e := range r {
		if !e.gone && is(e) {
			n++
		}
	}
	return n
}

// of returns the replica's newest member that has not been removed, or nil.
func (r roll) of(id regions.ReplicaID) *entry {
	for _, e := range slices.Backward(r) {
		if e.replica == id && !e.gone {
			return e
		}
	}
	return nil
}

// numbered also finds removed members. It returns nil for an unknown ID.
func (r roll) numbered(id uint64) *entry {
	if i := slices.IndexFunc(r, func(e *entry) bool { return e.id == id }); i >= 0 {
		return r[i]
	}
	return nil
}

func (e *entry) votes() bool { return !e.learner }

// take stores the member's identity on a volume.
func (e *entry) take(disk *volume) { e.disk, disk.data = disk, e }

// podOf returns nil if no pod runs as this member.
func (d *database) podOf(e *entry) *pod {
	p := d.clusters[e.replica.Cluster].pods[e.replica.Pod()]
	if p == nil || p.disk == nil || p.disk.data != e || !p.alive() || p.terminating {
		return nil
	}
	return p
}

func (d *database) lives(e *entry) bool {
	m := d.members[e.replica]
	return m != nil && m.up && d.podOf(e) != nil
}

// expel removes a member permanently. Its process exits shortly afterwards.
func (d *database) expel(e *entry) {
	d.logf("member %d, %s, is gone", e.id, e.replica)
	e.gone, e.leaving = true, false
	if d.roll.of(e.replica) == nil {
		d.played.left(e.replica)
		delete(d.members, e.replica)
	}
	if p := d.podOf(e); p != nil {
		p.later(d.some(time.Second), func() { p.fail(crashLoop) })
	}
}

// halfway returns another replica that is partly added or partly removed.
func (d *database) halfway(but regions.ReplicaID) (regions.ReplicaID, bool) {
	for _, e := range d.roll {
		if e.replica == but {
			continue
		}
		c := d.clusters[e.replica.Cluster]
		stays := e.gone && e.disk != nil && !e.disk.retired && c.pods[e.replica.Pod()] != nil && d.diskOf(e.replica) == e.disk
		if stays || !e.gone && (e.learner || e.leaving) {
			return e.replica, true
		}
	}
	return regions.ReplicaID{}, false
}

// erased reports whether a run has deleted all of the database's data.
func (d *database) erased() bool {
	return d.destroyed && d.roll.count(func(e *entry) bool { return e.disk != nil && d.diskOf(e.replica) == e.disk }) == 0
}
