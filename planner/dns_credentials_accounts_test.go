package planner_test

import (
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A token for a per-cluster ServiceAccount must be reissued once that account is deleted, regardless of the shared account. Accounts that
// cannot be listed are assumed to exist.
func TestDNSTokenDueWhenPerClusterAccountIsDeleted(t *testing.T) {
	t.Parallel()
	topology := withInClusterDNS(mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	for name, c := range map[string]struct {
		accounts map[string]string
		due      bool
	}{
		"there":     {map[string]string{"use1": "mine"}, false},
		"revoked":   {map[string]string{"usw1": "theirs"}, true},
		"recreated": {map[string]string{"use1": "another"}, true},
		"unknown":   {nil, false},
	} {
		holder := &regions.DNSServerState{Credentials: []regions.Credential{{Cluster: "usw1", Account: "shared long ago", Own: "mine"}}}
		peer := &regions.DNSServerState{Account: "shared", Accounts: c.accounts}
		due := false
		for _, d := range planner.DNSCredentialsUpdates(topology, []regions.ClusterState{
			{Cluster: "use1", DNSServer: holder}, {Cluster: "usw1", DNSServer: peer},
		}) {
			due = due || d.Cluster == "use1"
		}
		if due != c.due {
			t.Errorf("%s: due is %t", name, due)
		}
	}
}
