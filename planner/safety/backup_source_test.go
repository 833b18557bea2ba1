package safety

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func parseThreeMemberTopology(t *testing.T) *regions.Topology {
	t.Helper()
	topology, problems := load.Parse([]byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: ledger}
spec:
  profile: etcd
  image: gcr.io/etcd-development/etcd:v3.7.3
  storage: {size: 10Gi, className: fast}
  dns: {zone: ledger.example.com}
  regions:
    - {name: eu, clusters: [{name: eu1, replicas: 1}]}
    - {name: us, clusters: [{name: us1, replicas: 1}]}
    - {name: ap, clusters: [{name: ap1, replicas: 1}]}
`), "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	return topology
}

// backupFixture is a healthy database with one member in each of the clusters eu1, us1 and ap1.
type backupFixture struct {
	states  []regions.ClusterState
	reports []regions.ReplicaReport
}

func newBackupFixture(t *regions.Topology) *backupFixture {
	f := &backupFixture{}
	var members regions.DatabaseMembers
	uids := map[string]string{}
	for _, r := range t.Replicas() {
		members, uids[r.ID.Cluster] = append(members, regions.DatabaseMember{ID: r.ID.Cluster, Replica: r.ID, Started: true}), r.ID.Cluster
	}
	for _, m := range members {
		f.states = append(f.states, regions.ClusterState{Cluster: m.ID, Stored: regions.StateConfigMap{
			Exists: true, Clusters: uids, Database: regions.DatabaseRecord{ClusterID: "one"},
		}})
		f.reports = append(f.reports, regions.ReplicaReport{
			Replica: m.Replica, HasQuorumRead: true, DatabaseID: "one", Revision: 5, Members: members,
		})
	}
	return f
}

func (f *backupFixture) loseQuorum() {
	for i := range f.reports {
		f.reports[i].HasQuorumRead, f.reports[i].NoLeader = false, true
	}
}

// forceNewCluster makes a member the only one in its own member list.
func (f *backupFixture) forceNewCluster(at int, databaseID string) {
	f.reports[at].Members, f.reports[at].DatabaseID = f.reports[at].Members[at:at+1], databaseID
}

// recoverOntoLast rebuilds the database in the last cluster. The other two keep running the previous one.
func (f *backupFixture) recoverOntoLast() {
	f.forceNewCluster(2, "two")
	f.states[2].Stored.Database.ClusterID = "two"
	for _, lost := range f.states[:2] {
		tombstone := regions.Tombstone{Name: lost.Cluster, Region: "r", Namespace: "n"}
		f.states[2].Stored.Tombstones = f.states[2].Stored.Tombstones.With(tombstone)
	}
}

func TestBackupSourceSelection(t *testing.T) {
	t.Parallel()
	topology := parseThreeMemberTopology(t)
	const refused, failed = "refused", "failed"
	for name, c := range map[string]struct {
		change     func(*backupFixture)
		from, want string // clusters
		warnings   int
		unrecorded bool
	}{
		"healthy":          {change: func(*backupFixture) {}, want: "eu1"},
		"chosen":           {change: func(*backupFixture) {}, from: "ap1", want: "ap1"},
		"first is cut off": {change: func(f *backupFixture) { f.reports[0].HasQuorumRead, f.reports[0].Revision = false, 9 }, want: "us1"},
		"no quorum":        {change: func(f *backupFixture) { f.loseQuorum(); f.reports[1].Revision = 9 }, want: "us1", warnings: 1},
		"learner is ahead": {change: func(f *backupFixture) {
			f.loseQuorum()
			f.reports[1].Revision, f.reports[1].Learner = 9, true
		}, want: "eu1", warnings: 1},
		"only another database has a quorum": {change: func(f *backupFixture) {
			f.loseQuorum()
			f.forceNewCluster(0, "two")
			f.reports[0].HasQuorumRead = true
		}, want: "us1", warnings: 2},
		"only another database responds": {change: func(f *backupFixture) {
			f.forceNewCluster(0, "two")
			f.reports = f.reports[:1]
		}, want: refused},
		"another database, chosen": {
			change: func(f *backupFixture) { f.forceNewCluster(0, "two") }, from: "eu1", want: "eu1", warnings: 1, unrecorded: true,
		},
		"split brain": {change: func(f *backupFixture) { f.forceNewCluster(0, "one") }, want: refused},
		"split brain, chosen": {
			change: func(f *backupFixture) { f.forceNewCluster(0, "one") }, from: "us1", want: "us1", warnings: 1, unrecorded: true,
		},
		"recorded IDs are tied": {change: func(f *backupFixture) {
			f.states, f.reports, f.states[0].Stored.Database.ClusterID = f.states[:2], f.reports[:2], "two"
		}, want: refused},
		"one forged ID":                {change: func(f *backupFixture) { f.states[0].Stored.Database.ClusterID = "two" }, want: "eu1"},
		"tombstoned clusters returned": {change: (*backupFixture).recoverOntoLast, want: "ap1", warnings: 2},
		"tombstoned, chosen":           {change: (*backupFixture).recoverOntoLast, from: "eu1", want: "eu1", warnings: 1, unrecorded: true},
		"no member responds": {change: func(f *backupFixture) {
			f.reports = []regions.ReplicaReport{{Replica: f.reports[0].Replica}}
		}, want: failed},
		"chosen one is not running": {change: func(f *backupFixture) { f.reports = f.reports[1:] }, from: "eu1", want: failed},
	} {
		f := newBackupFixture(topology)
		from := f.reports[0].Replica
		c.change(f)
		candidates := NewBackupCandidates(topology, f.states, f.reports)
		source, err := candidates.Choose()
		if from.Cluster = c.from; c.from != "" {
			source, err = candidates.Use(from)
		}
		got := source.Replica.Cluster
		if e, ok := errors.AsType[*Error](err); ok && e.Unsafe {
			got = refused
		} else if err != nil {
			got = failed
		}
		assert.Check(t, got == c.want && len(source.Warnings) == c.warnings, "%s: %s, %v, %q", name, got, err, source.Warnings)
		assert.Check(t, err != nil || source.IsAuthoritative != c.unrecorded, name)
	}
}
