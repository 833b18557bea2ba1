package dboutput_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// zoneConfigurationsCSV is SHOW ZONE CONFIGURATIONS output, modelled on CockroachDB's manual ("SHOW ZONE CONFIGURATIONS", "Multi-Region
// Survival Goals") and logic tests (multi_region_zone_configs).
const zoneConfigurationsCSV = `target,raw_config_sql
RANGE default,"ALTER RANGE default CONFIGURE ZONE USING
	range_min_bytes = 134217728,
	range_max_bytes = 536870912,
	gc.ttlseconds = 14400,
	num_replicas = 3,
	constraints = '[]',
	lease_preferences = '[]'"
DATABASE system,"ALTER DATABASE system CONFIGURE ZONE USING
	num_replicas = 1"
RANGE meta,"ALTER RANGE meta CONFIGURE ZONE USING
	num_replicas = 5"
TABLE system.public.lease,"ALTER TABLE system.public.lease CONFIGURE ZONE USING
	num_replicas = 1"
"PARTITION ""us-east1"" OF INDEX system.public.sqlliveness@primary","ALTER PARTITION x CONFIGURE ZONE USING
	num_voters = 1,
	voter_constraints = '[+region=us-east1]'"
DATABASE bank,"ALTER DATABASE bank CONFIGURE ZONE USING
	num_replicas = 5,
	num_voters = 3,
	constraints = '{+region=us-east1: 1, +region=us-west1: 1}',
	voter_constraints = '[+region=us-east1]',
	lease_preferences = '[[+region=us-east1]]'"
DATABASE ledger,"ALTER DATABASE ledger CONFIGURE ZONE USING
	num_replicas = 5,
	num_voters = 5,
	voter_constraints = '{+region=us-east1: 2}'"
TABLE bank.public.log,"ALTER TABLE bank.public.log CONFIGURE ZONE USING
	gc.ttlseconds = 600"
`

func cockroachReplicationHooks(t *testing.T) profiles.Replication {
	t.Helper()
	profile, err := kustomize.LoadProfile("cockroachdb")
	assert.NilError(t, err)
	return *profile.Hooks.Replication
}

func TestReadReplication(t *testing.T) {
	t.Parallel()
	got, err := dboutput.ReadReplication(cockroachReplicationHooks(t), zoneConfigurationsCSV)
	assert.NilError(t, err)
	for i := range got {
		got[i].Constraints = nil // see TestFaultToleranceOfZoneConfigurations
	}
	assert.DeepEqual(t, got, []regions.ReplicationRule{
		{Of: "RANGE default", Voters: 3},
		{Of: "DATABASE system", Voters: 1, System: true},
		{Of: "RANGE meta", Voters: 5, System: true},
		{Of: "TABLE system.public.lease", Voters: 1, System: true},
		{Of: `PARTITION "us-east1" OF INDEX system.public.sqlliveness@primary`, Voters: 1, System: true},
		{Of: "DATABASE bank", Voters: 3, OneRegion: true},
		{Of: "DATABASE ledger", Voters: 5},
	})
	for name, text := range map[string]string{
		"nothing": "", "another table": "a,b\n1,2\n", "without the rule for all data": "target,raw_config_sql\nDATABASE " +
			"bank,num_replicas = 5\n",
	} {
		if _, err := dboutput.ReadReplication(cockroachReplicationHooks(t), text); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// Learners do not vote, and an omitted JSON field is false (etcd, api/etcdserverpb/rpc.proto).
func TestCountVotingMembers(t *testing.T) {
	t.Parallel()
	profile, err := kustomize.LoadProfile("etcd")
	assert.NilError(t, err)
	got, err := dboutput.CountVotingMembers(*profile.Hooks.Voters,
		`{"header":{"member_id":1},"members":[{"ID":1,"name":"db-0.one"},{"ID":2,"name":"db-0.two"},{"ID":3,"isLearner":true}]}`)
	assert.NilError(t, err)
	assert.DeepEqual(t, got, []regions.ReplicationRule{{Of: "the member list", Voters: 2}})
	for _, text := range []string{"", "{}", `{"members":[]}`, `{"members":[{"ID":3,"isLearner":true}]}`} {
		if _, err := dboutput.CountVotingMembers(*profile.Hooks.Voters, text); err == nil {
			t.Errorf("%q: no error", text)
		}
	}
}
