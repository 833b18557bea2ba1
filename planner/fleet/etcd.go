package fleet

import (
	"hash/fnv"
	"slices"
	"time"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// etcd plays etcd, in which every replica votes and one leads. It begins to serve when a majority of its founders has started.
type etcd struct {
	generic
	leader   regions.ReplicaID   // the zero value: none
	founders []regions.ReplicaID // in the order of their names
	term     int
	electing bool
	said     map[regions.ReplicaID]saying
	moves    int                                    // how often leadership was moved on request
	refuses  map[regions.ReplicaID]bool             // members that do not take leadership
	mute     map[regions.ReplicaID]bool             // members whose client does not get an answer
	onMove   func(to regions.ReplicaID) (fail bool) // what happens when leadership is moved
	onSay    func(id regions.ReplicaID, leads bool) // what happens after a member said whether it leads
	other    string                                 // the cluster ID of another database, to which one region belongs
	sought   map[regions.ReplicaID]string           // the scheme of the URL at which the others look for a member
	space    etcdSpace
	corrupt  []uint64 // the member IDs of active CORRUPT alarms
	auth     bool     // `auth enable` was run, and clients authenticate with certificates
}

func newEtcd(of generic) played {
	of.id = etcdID
	return &etcd{generic: of}
}

// saying is what a member last said of itself.
type saying struct {
	leads bool
	at    time.Time
}

const etcdID = "8570459336700167655"

// size counts the voters: founders that are still to come are members from the beginning.
func (d *etcd) size() int {
	if len(d.roll) == 0 {
		return len(d.topology.Replicas())
	}
	return d.roll.count((*entry).votes)
}

func (d *etcd) majority() bool { return d.upCount() > d.size()/2 }

// left notes that a member has ended. If it led, another one is elected.
func (d *etcd) left(id regions.ReplicaID) {
	d.generic.left(id)
	switch {
	case !d.majority():
		d.leader = regions.ReplicaID{}
	case d.leader == id:
		d.leader = regions.ReplicaID{}
		d.elect()
	}
}

// joined notes that a member serves, by which time it has caught up.
func (d *etcd) joined(id regions.ReplicaID) {
	d.generic.joined(id)
	troubles := d.members[id].troubles
	troubles[len(troubles)-1].to = d.now()
	d.meet()
	d.report()
	if d.majority() && !d.initialised {
		d.initialised, d.inits = true, 1
		d.logf("a majority serves")
	}
	if d.leader == (regions.ReplicaID{}) {
		d.elect()
	}
}

// elect makes some member that is up the leader, soon.
func (d *etcd) elect() {
	if d.electing {
		return
	}
	d.electing = true
	d.after(d.some(3*time.Second), func() {
		d.electing = false
		if up := d.reached(); len(up) > 0 && d.majority() && d.leader == (regions.ReplicaID{}) {
			d.lead(up[d.rng.IntN(len(up))])
		}
	})
}

func (d *etcd) lead(id regions.ReplicaID) {
	d.leader = id
	d.term++
	d.logf("%s leads", id)
}

// isolate cuts a member off from the others. If it led, one of them takes over.
func (d *etcd) isolate(id regions.ReplicaID) {
	d.generic.isolate(id)
	if d.leader == id {
		d.leader = regions.ReplicaID{}
		d.elect()
	}
}

// checkTakenDown checks that a leader is not taken down while another member could lead. What counts is the last answer
// of the member itself: it must have said, right before, that it does not lead.
func (d *etcd) checkTakenDown(p *pod) {
	if d.leader != p.id || d.upCount() < 2 {
		return
	}
	said, asked := d.said[p.id]
	switch {
	case !asked || said.leads:
		d.violation("%s was taken down while it was the leader", p.id)
	case said.at.Before(p.lastWritten.Add(-2 * time.Second)):
		d.violation("%s was taken down while it was the leader, %s after the leader check", p.id, p.lastWritten.Sub(said.at))
	}
}

// runsBefore reports whether a member runs a release before the given one of its minor series, or an earlier series than all of them.
func runsBefore(d *etcd, id regions.ReplicaID, releases ...string) bool {
	p := d.clusters[id.Cluster].pods[id.Pod()]
	if p == nil || kustomize.VersionOf(p.image) == "" {
		return false
	}
	version := kustomize.VersionOf(p.image)
	return slices.ContainsFunc(releases, func(release string) bool {
		return semver.Compare(version, release) < 0 && (release == releases[0] || semver.MajorMinor(version) == semver.MajorMinor(release))
	})
}

// idOf returns the ID of the member that runs as a replica.
func (d *etcd) idOf(id regions.ReplicaID) uint64 {
	if disk := d.diskOf(id); disk != nil && disk.data != nil {
		return disk.data.id
	}
	return founderID(id)
}

// founderID is a number that does not fit into a float.
func founderID(id regions.ReplicaID) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id.String()))
	return h.Sum64() | 1<<63
}
