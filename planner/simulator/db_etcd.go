package simulator

import (
	"hash/fnv"
	"slices"
	"time"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// fakeEtcd simulates etcd, in which every replica votes and one leads. It starts serving once a majority of its initial members is up.
type fakeEtcd struct {
	genericDatabase
	leader            regions.ReplicaID   // zero if there is no leader
	initialMembers    []regions.ReplicaID // sorted by name
	term              int
	electing          bool
	leaderReports     map[regions.ReplicaID]leaderReport
	leaderTransfers   int // counts successful move-leader commands
	refusesLeadership map[regions.ReplicaID]bool
	lag               map[regions.ReplicaID]int64            // committed entries that a member has not applied
	unresponsive      map[regions.ReplicaID]bool             // members in which etcdctl times out
	onTransfer        func(to regions.ReplicaID) (fail bool) // test hook
	onLeaderReport    func(id regions.ReplicaID, leads bool) // test hook
	foreignClusterID  string                                 // the cluster ID that the members in cluster "west" report
	peerSchemes       map[regions.ReplicaID]string           // the scheme of each member's registered peer URL
	backend           etcdBackend
	corrupt           []uint64 // the member IDs of active CORRUPT alarms
	authEnabled       bool     // `auth enable` was run, and clients authenticate with certificates
}

func newFakeEtcd(base genericDatabase) fakeDatabase {
	base.id = etcdClusterID
	return &fakeEtcd{genericDatabase: base}
}

// leaderReport is a member's latest answer to whether it is the leader.
type leaderReport struct {
	isLeader bool
	at       time.Time
}

const etcdClusterID = "8570459336700167655"

// voterCount counts the voters, including initial members that have not started yet.
func (d *fakeEtcd) voterCount() int {
	if len(d.members) == 0 {
		return len(d.sim.topology.Replicas())
	}
	return d.members.countCurrent((*databaseMember).isVoter)
}

func (d *fakeEtcd) isMajorityUp() bool { return d.countUpReplicas() > d.voterCount()/2 }

// onReplicaDown starts an election if the member was the leader.
func (d *fakeEtcd) onReplicaDown(id regions.ReplicaID) {
	d.genericDatabase.onReplicaDown(id)
	switch {
	case !d.isMajorityUp():
		d.leader = regions.ReplicaID{}
	case d.leader == id:
		d.leader = regions.ReplicaID{}
		d.startElection()
	}
}

// onReplicaUp treats a member that serves as caught up.
func (d *fakeEtcd) onReplicaUp(id regions.ReplicaID) {
	d.genericDatabase.onReplicaUp(id)
	intervals := d.replicaStatuses[id].underReplication
	intervals[len(intervals)-1].to = d.sim.now()
	d.checkPeerConnectivity()
	d.publishClientURLs()
	d.replicateLog()
	if d.isMajorityUp() && !d.initialised {
		d.initialised, d.initCount = true, 1
		d.sim.logf("a majority serves")
	}
	if d.leader == (regions.ReplicaID{}) {
		d.startElection()
	}
}

// startElection makes a random reachable member the leader after a delay.
func (d *fakeEtcd) startElection() {
	if d.electing {
		return
	}
	d.electing = true
	d.sim.runAfter(d.sim.randomDelay(3*time.Second), func() {
		d.electing = false
		if up := d.reachableReplicas(); len(up) > 0 && d.isMajorityUp() && d.leader == (regions.ReplicaID{}) {
			d.setLeader(up[d.sim.rng.IntN(len(up))])
		}
	})
}

func (d *fakeEtcd) setLeader(id regions.ReplicaID) {
	d.leader = id
	d.term++
	d.replicateLog()
	d.sim.logf("%s leads", id)
}

// isolateReplica starts an election if the partitioned member was the leader.
func (d *fakeEtcd) isolateReplica(id regions.ReplicaID) {
	d.genericDatabase.isolateReplica(id)
	if d.leader == id {
		d.leader = regions.ReplicaID{}
		d.startElection()
	}
}

// checkDisruption checks that the leader is not taken down while another member could lead. A run is exempt if the member reported
// immediately before that it was not the leader.
func (d *fakeEtcd) checkDisruption(p *fakePod) {
	if d.leader != p.id || d.countUpReplicas() < 2 {
		return
	}
	reported, queried := d.leaderReports[p.id]
	switch {
	case !queried || reported.isLeader:
		d.sim.reportViolation("%s was taken down while it was the leader", p.id)
	case reported.at.Before(p.lastWritten.Add(-2 * time.Second)):
		d.sim.reportViolation("%s was taken down while it was the leader, %s after the leader check", p.id, p.lastWritten.Sub(reported.at))
	}
}

// runsVersionBefore reports whether a member runs a release before the given one of its minor series, or an earlier series than all of
// them.
func runsVersionBefore(d *fakeEtcd, id regions.ReplicaID, releases ...string) bool {
	p := d.sim.clusters[id.Cluster].pods[id.Pod()]
	if p == nil {
		return false
	}
	version := profiles.ImageVersion(p.image)
	return version != "" && slices.ContainsFunc(releases, func(release string) bool {
		return semver.Compare(version, release) < 0 && (release == releases[0] || semver.MajorMinor(version) == semver.MajorMinor(release))
	})
}

func (d *fakeEtcd) memberIDOf(id regions.ReplicaID) uint64 {
	if disk := d.sim.dataVolumeOf(id); disk != nil && disk.member != nil {
		return disk.member.id
	}
	return initialMemberID(id)
}

// initialMemberID returns an ID that is too large to survive conversion to a float.
func initialMemberID(id regions.ReplicaID) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id.String()))
	return h.Sum64() | 1<<63
}
