package fleet

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// entry is a member as the database itself knows it: by an ID that is written on one disk. A replica is several members in the course of
// its life, if it gets other disks.
type entry struct {
	id      uint64
	replica regions.ReplicaID
	disk    *volume // nil: it has never run
	founder bool
	host    string // at which the others look for it
	// name and client are what it last published of itself: its name, and the host at which it serves clients.
	name, client string
	// stranger: it belongs to a database that empty disks have founded beside the real one.
	stranger bool
	reported bool      // the others know that it has run
	since    time.Time // when it last began or ceased to run
	learner  bool
	inSync   time.Time // when a learner has caught up; zero: it does not follow yet
	leaving  bool      // it hands its copies to the others
	gone     bool
	handed   time.Duration // for how long its copies have moved
}

// roll is all members that a database has had, in the order in which they came.
type roll []*entry

// present returns those that have not left.
func (r roll) present() roll {
	return slices.DeleteFunc(slices.Clone(r), func(e *entry) bool { return e.gone })
}

// count returns of how many of those that have not left something is true.
func (r roll) count(is func(*entry) bool) int {
	n := 0
	for _, e := range r {
		if !e.gone && is(e) {
			n++
		}
	}
	return n
}

// of returns the newest member with the name of a replica that has not left; nil if there is none.
func (r roll) of(id regions.ReplicaID) *entry {
	for _, e := range slices.Backward(r) {
		if e.replica == id && !e.gone {
			return e
		}
	}
	return nil
}

// numbered returns the member with an ID, even if it has left; nil if there is none.
func (r roll) numbered(id uint64) *entry {
	if i := slices.IndexFunc(r, func(e *entry) bool { return e.id == id }); i >= 0 {
		return r[i]
	}
	return nil
}

func (e *entry) votes() bool { return !e.learner }

// take writes a member's identity on a disk.
func (e *entry) take(disk *volume) { e.disk, disk.data = disk, e }

// podOf returns the pod that runs as a member; nil if none does.
func (d *database) podOf(e *entry) *pod {
	p := d.clusters[e.replica.Cluster].pods[e.replica.Pod()]
	if p == nil || p.disk == nil || p.disk.data != e || !p.alive() || p.terminating {
		return nil
	}
	return p
}

// lives tells whether a member runs, and takes part in the database.
func (d *database) lives(e *entry) bool {
	m := d.members[e.replica]
	return m != nil && m.up && d.podOf(e) != nil
}

// expel takes a member out of the database for good. Its process ends once it hears of that.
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

// halfway returns a replica other than the given one that is half in or half out.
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

// erased tells whether a run has destroyed the database with all its data.
func (d *database) erased() bool {
	return d.destroyed && d.roll.count(func(e *entry) bool { return e.disk != nil && d.diskOf(e.replica) == e.disk }) == 0
}
