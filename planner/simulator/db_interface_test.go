package simulator

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// If a fake is registered under a name that is not a profile, its database is silently simulated as generic.
func TestFakeDatabasesHaveProfiles(t *testing.T) {
	t.Parallel()
	for name := range fakeDatabaseFactories() {
		_, err := kustomize.LoadProfile(name)
		assert.NilError(t, err)
	}
}

// asEtcd returns the simulated database, or nil if it is not etcd.
func (f *testSimulator) asEtcd() *fakeEtcd {
	db, _ := f.fakeDB.(*fakeEtcd)
	return db
}

// asCockroachDB returns the simulated database, or nil if it is not CockroachDB.
func (f *testSimulator) asCockroachDB() *fakeCockroachDB {
	db, _ := f.fakeDB.(*fakeCockroachDB)
	return db
}

// currentLeader returns the zero value if there is no leader.
func (f *testSimulator) currentLeader() regions.ReplicaID {
	if db := f.asEtcd(); db != nil {
		return db.leader
	}
	if db := f.declaredDatabase(); db != nil {
		return db.leader
	}
	return regions.ReplicaID{}
}
