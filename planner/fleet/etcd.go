package fleet

import (
	"hash/fnv"
	"slices"
	"time"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// etcd simulates etcd, in which every replica votes and one leads. It starts serving once a majority of its initial members is up.
type etcd struct {
	generic
	leader   regions.ReplicaID   // zero if there is no leader
	founders []regions.ReplicaID // sorted by name
	term     int
	electing bool
	said     map[regions.ReplicaID]saying
	moves    int // counts successful move-leader commands
	refuses  map[regions.ReplicaID]bool
	mute     map[regions.ReplicaID]bool             // members in which etcdctl times out
	onMove   func(to regions.ReplicaID) (fail bool) // test hook
	onSay    func(id regions.ReplicaID, leads bool) // test hook
	other    string                                 // the cluster ID that the members in cluster "west" report
	sought   map[regions.ReplicaID]string           // the scheme of each member's registered peer URL
	space    etcdSpace
	corrupt  []uint64 // the member IDs of active CORRUPT alarms
	auth     bool     // `auth enable` was run, and clients authenticate with certificates
}

func newEtcd(of generic) played {
	of.id = etcdID
	return &etcd{generic: of}
}

// saying is a member's latest answer to whether it is the leader.
type saying struct {
	leads bool
	at    time.Time
}

const etcdID = "8570459336700167655"

// size counts the voters, including initial members that have not started yet.
func (d *etcd) size() int {
	if len(d.roll) == 0 {
		return len(d.topology.Replicas())
	}
	return d.roll.count((*entry).votes)
}

func (d *etcd) majority() bool { return d.upCount() > d.size()/2 }

// left starts an election if the member was the leader.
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

// joined treats a member that serves as caught up.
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

// elect makes a random reachable member the leader after a delay.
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

// isolate starts an election if the partitioned member was the leader.
func (d *etcd) isolate(id regions.ReplicaID) {
	d.generic.isolate(id)
	if d.leader == id {
		d.leader = regions.ReplicaID{}
		d.elect()
	}
}

// checkTakenDown checks that the leader is not taken down while another member could lead. A run is exempt if the member reported
// immediately before that it was not the leader.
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

func (d *etcd) idOf(id regions.ReplicaID) uint64 {
	if disk := d.diskOf(id); disk != nil && disk.data != nil {
		return disk.data.id
	}
	return founderID(id)
}

// founderID returns an ID that is too large to survive conversion to a float.
func founderID(id regions.ReplicaID) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id.String()))
	return h.Sum64() | 1<<63
}
