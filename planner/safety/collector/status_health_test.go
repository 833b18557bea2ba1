package collector

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const etcdTopologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: etcd
  membership: dynamic
  image: quay.io/coreos/etcd:v3.6.16
  storage: {size: 1Gi, className: ssd}
  survive: {failure: none}
  tls: {mode: disabled}
  dns: {zone: db.example.com}
  regions: [{name: east, clusters: [{name: e1, replicas: 3}]}]
`

// fakeEtcdHealthResponses describes two healthy members, plus the given rows in the endpoint and member tables.
func fakeEtcdHealthResponses(endpoints, members string, exit int) []dboutput.HealthResponse {
	var health, list, states []string
	for n := range 2 {
		url := fmt.Sprintf("http://db-%d.e1.db.example.com:2379", n)
		health = append(health, fmt.Sprintf(`{"endpoint":%q,"health":true}`, url))
		list = append(list, fmt.Sprintf(`{"ID":%d,"name":"db-%d.e1","peerURLs":["p"],"clientURLs":[%q]}`, n+1, n, url))
		states = append(states, fmt.Sprintf(`{"Endpoint":%q,"Status":{"header":{"cluster_id":7},"leader":1,"raftTerm":2}}`, url))
	}
	return []dboutput.HealthResponse{{Cluster: "e1", Outputs: []dboutput.Output{
		{Stdout: "[" + strings.Join(health, ",") + endpoints + "]", ExitCode: exit},
		{Stdout: `{"members":[` + strings.Join(list, ",") + members + "]}"},
		{Stdout: "[" + strings.Join(states, ",") + "]", ExitCode: exit},
	}}}
}

// A joining or leaving member is a health problem only if no run recorded the change.
func TestHealthCheckIgnoresMembershipChanges(t *testing.T) {
	t.Parallel()
	topology, problems := load.Parse([]byte(etcdTopologyYAML), "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	profile, err := kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	gate := *planner.Input{Topology: topology, Profile: profile}.EffectiveProfile().Hooks.HealthCheck
	const url = `"http://db-2.e1.db.example.com:2379"`
	for name, c := range map[string]struct {
		kind      regions.MembershipChangeKind
		responses []dboutput.HealthResponse
	}{
		"expected": {regions.MemberJoining, fakeEtcdHealthResponses("", `,{"ID":3,"peerURLs":["p"],"isLearner":true}`, 0)},
		"learning": {regions.MemberJoining, fakeEtcdHealthResponses(`,{"endpoint":`+url+`,"health":false}`,
			`,{"ID":3,"name":"db-2.e1","peerURLs":["p"],"clientURLs":[`+url+`],"isLearner":true}`, 1)},
		"replaced": {regions.MemberBeingReplaced, fakeEtcdHealthResponses("", `,{"ID":3,"peerURLs":["p"],"isLearner":true}`, 0)},
		"gone":     {regions.MemberLeaving, fakeEtcdHealthResponses("", "", 0)},
	} {
		state := regions.ClusterState{Cluster: "e1", StatefulSets: []regions.StatefulSetState{{Name: "db", Replicas: 3}}}
		for n := range 3 {
			state.Pods = append(state.Pods, regions.PodState{
				ID: regions.ReplicaID{Cluster: "e1", Pool: "db", Ordinal: n}, Phase: "Running", Ready: true,
			})
		}
		problems := func() []string {
			check, hosts, absent := expectedHealth(topology, gate, []regions.ClusterState{state})
			return dboutput.EvaluateHealthExcluding(check, profile.SeedPort, c.responses, hosts, absent)
		}
		assert.Check(t, len(problems()) > 0, name)
		state.Stored.SetMembershipChange(regions.MembershipChange{Replica: state.Pods[2].ID, Kind: c.kind})
		assert.Check(t, len(problems()) == 0, "%s: %v", name, problems())
	}
}

func TestTimeoutsAreReportedOncePerReplica(t *testing.T) {
	t.Parallel()
	topology, _ := load.Parse([]byte(etcdTopologyYAML), "topology.yaml")
	d, err := profiles.Decode([]byte(`
hooks:
  leadershipTransfer: {query: {argv: [role], isLeader: {leads: "true"}}}
  healthCheck:
    tables:
      - {name: a, argv: [a]}
      - {name: b, argv: [b], runOn: everyReplica}
      - {name: c, argv: [c], runOn: everyReplica}
      - {name: d, argv: [d], runOn: leader}
`), profiles.ConnectionOptions{})
	assert.NilError(t, err)
	state := regions.ClusterState{Cluster: "e1", StatefulSets: []regions.StatefulSetState{{Name: "db", Replicas: 3}}}
	state.Stored.Database.ClusterID = "7"
	for n := range 3 {
		state.Pods = append(state.Pods, regions.PodState{
			ID: regions.ReplicaID{Cluster: "e1", Pool: "db", Ordinal: n}, Phase: "Running", Ready: true,
		})
	}
	c := Collector{Database: dbclient.Client{Topology: topology}}
	c.Database.Exec = func(_ context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
		switch {
		case id.Ordinal < 2:
			return dboutput.Output{}, fmt.Errorf("exec %s: %w", argv[0], context.DeadlineExceeded)
		case argv[0] == "d":
			return dboutput.Output{ExitCode: 1, Stderr: "context deadline exceeded"}, nil
		}
		return dboutput.Output{Stdout: `{"leads":true}`}, nil
	}
	problems, err := c.checkHealth(t.Context(), planner.Input{
		Topology: topology, Profile: profiles.Profile{Hooks: d.Hooks}, Observed: []planner.Observation{{Cluster: "e1", State: state}},
	})
	assert.NilError(t, err)
	assert.DeepEqual(t, problems, []string{
		"database health check in e1/db-0 timed out. To wait longer, pass --timeout",
		"database health check in e1/db-1 timed out. To wait longer, pass --timeout",
		"database health check in e1: the d query failed with exit code 1: context deadline exceeded",
	})
}
