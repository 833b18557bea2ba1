package simulator

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// keyspace is the data on an etcd member's volume, or in a snapshot.
type keyspace struct {
	revision     int64
	appliedIndex int64
	keys         string // the acknowledged writes, each followed by a space
}

func (k keyspace) withKey(key string) keyspace {
	return keyspace{revision: k.info().Revision + 1, appliedIndex: k.appliedIndex + 1, keys: k.keys + key + " "}
}

// info returns what etcd reports. An empty database has revision 1.
func (k keyspace) info() regions.SnapshotInfo {
	return regions.SnapshotInfo{Revision: max(k.revision, 1), Keys: int64(strings.Count(k.keys, " "))}
}

// replicateLog copies the longest Raft log among the connected members to the others, and returns their volumes. It does nothing without a
// leader.
func (d *fakeEtcd) replicateLog() (volumes []*fakePV) {
	if d.leader == (regions.ReplicaID{}) {
		return nil
	}
	var latest keyspace
	for _, e := range d.members {
		if !e.removed && d.isMemberLive(e) && !d.partitioned[e.replica] {
			volumes = append(volumes, e.volume)
			if e.volume.data.appliedIndex >= latest.appliedIndex {
				latest = e.volume.data
			}
		}
	}
	for _, v := range volumes {
		v.data = latest
	}
	return volumes
}

// runHashKV prints a hash of the member's latest data.
func (d *fakeEtcd) runHashKV(id regions.ReplicaID) rollout.ExecResult {
	data := d.sim.dataVolumeOf(id).data
	return rollout.ExecResult{Stdout: fmt.Sprintf(`[{"HashKV":{"header":{"revision":%d},"hash":%d,"compact_revision":-1}}]`,
		data.info().Revision, crc32.ChecksumIEEE([]byte(data.keys)))}
}

// putKey simulates a client's write, and reports whether a quorum acknowledged it.
func (d *fakeEtcd) putKey(key string) bool {
	volumes := d.replicateLog()
	if len(volumes) <= d.voterCount()/2 {
		return false
	}
	for _, v := range volumes {
		v.data = v.data.withKey(key)
	}
	return true
}

// databaseOf returns the database that a replica's pod belongs to. After a restore there are several, each with its own members and
// quorum. A pod with an empty volume belongs to the current one.
func (f *Simulator) databaseOf(id regions.ReplicaID) fakeDatabase {
	if p := f.clusters[id.Cluster].pods[id.Pod()]; p != nil && p.dataVolume != nil && p.dataVolume.database != nil {
		return p.dataVolume.database
	}
	if f.topology.IsReadPool(id.Pool) {
		return fakeReadReplica{f.declaredDatabase()}
	}
	return f.fakeDB
}

// newEtcdDatabase returns an additional etcd cluster without members.
func newEtcdDatabase(f *Simulator, id string) *fakeEtcd {
	return &fakeEtcd{
		genericDatabase: genericDatabase{&databaseState{
			sim: f, id: id, initialised: true, initCount: 1, replicaStatuses: map[regions.ReplicaID]*replicaStatus{},
			dnsRecords: f.database.dnsRecords,
		}},
		peerSchemes: map[regions.ReplicaID]string{},
	}
}

// restoredDatabase returns the etcd cluster that `etcdutl snapshot restore` creates. Its IDs derive from the token and the member list.
func restoredDatabase(f *Simulator, token, memberList string) *fakeEtcd {
	entries := slices.Sorted(strings.SplitSeq(memberList, ","))
	hash := fnv.New64a()
	_, _ = fmt.Fprint(hash, token, entries)
	id := strconv.FormatUint(hash.Sum64(), 10)
	if d := f.recovery.databases[id]; d != nil {
		return d
	}
	d := newEtcdDatabase(f, id)
	for _, entry := range entries {
		name, url, _ := strings.Cut(entry, "=")
		replica := parseMemberName(name)
		d.peerSchemes[replica], _, _ = strings.Cut(url, "://")
		d.members = append(d.members, &databaseMember{
			id: initialMemberID(replica) ^ hash.Sum64()>>1, replica: replica, initial: true, peerHost: parseFirstHost(url), name: name,
		})
	}
	f.recovery.databases[id] = d
	return d
}

// selectCurrentDatabase makes another database the current one, once the current one has no replica's PVC left in a reachable cluster of
// the topology. The invariants of ordinary runs apply to the current database, and empty volumes join it.
func selectCurrentDatabase(f *Simulator) {
	var other *fakeEtcd
	for _, v := range namedVolumes(f, remainingClusters(f)) {
		if v.database != nil && v.database.databaseState == f.database {
			return
		}
		other = cmp.Or(other, v.database)
	}
	if other != nil {
		f.logf("database %s is now the current one", other.id)
		f.database, f.fakeDB = other.databaseState, other
		f.globalChanges++
	}
}
