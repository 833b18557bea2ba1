package fleet

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// If a fake is registered under a name that is not a profile, its database is silently simulated as generic.
func TestDatabasesHaveProfiles(t *testing.T) {
	t.Parallel()
	for name := range databases() {
		_, err := kustomize.LoadProfile(name)
		assert.NilError(t, err)
	}
}

// etcd returns the simulated database, or nil if it is not etcd.
func (f *fleet) etcd() *etcd {
	played, _ := f.played.(*etcd)
	return played
}

// cockroachDB returns the simulated database, or nil if it is not CockroachDB.
func (f *fleet) cockroachDB() *cockroachDB {
	played, _ := f.played.(*cockroachDB)
	return played
}

// leader returns the zero value if there is no leader.
func (f *fleet) leader() regions.ReplicaID {
	if played := f.etcd(); played != nil {
		return played.leader
	}
	return regions.ReplicaID{}
}
