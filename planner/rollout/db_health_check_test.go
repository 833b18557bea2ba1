package rollout

import (
	"context"
	"fmt"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// leaderOnlyPods are two replicas, of which db-1 is the leader. Only the leader can list the members.
type leaderOnlyPods struct{ Pods }

func (leaderOnlyPods) Exec(_ context.Context, id regions.ReplicaID, argv []string) (ExecResult, error) {
	switch {
	case argv[0] == "role":
		return ExecResult{Stdout: fmt.Sprintf(`{"leads":%t}`, id.Ordinal == 1)}, nil
	case id.Ordinal == 1:
		return ExecResult{Stdout: "pod\ndb-0\ndb-1\n"}, nil
	}
	return ExecResult{ExitCode: 1}, nil
}

func TestLeaderTableRunsInLeaderThatIsExpectedToBeDown(t *testing.T) {
	d, err := profiles.Decode([]byte(`
hooks:
  leadershipTransfer: {query: {argv: [role], isLeader: {leads: "true"}}}
  healthCheck: {tables: [{name: members, runOn: leader, argv: [list], format: csv, key: pod, keyValue: "{pod}", exact: true}]}
`), profiles.ConnectionOptions{})
	assert.NilError(t, err)
	state := regions.ClusterState{Cluster: "e1", StatefulSets: []regions.StatefulSetState{{Name: "db", Replicas: 2}}}
	for n := range 2 {
		id := regions.ReplicaID{Cluster: "e1", Pool: "db", Ordinal: n}
		state.Pods = append(state.Pods, regions.PodState{ID: id, Phase: "Running", Ready: true})
	}
	x := &planExecution{Ports: Ports{Pods: leaderOnlyPods{}}, plan: &planner.Plan{}, watchCache: newWatchCache()}
	x.Topology, x.Profile.Hooks = &regions.Topology{}, d.Hooks
	x.Topology.Spec.DNS.Zone = "example.com"
	x.expectedDown.steps = map[regions.ReplicaID][]string{state.Pods[1].ID: {"replace"}}
	g, v := healthChecker{stepBase: stepBase{run: x}}, clusterSnapshot{states: map[string]regions.ClusterState{"e1": state}}

	responses := g.queryCluster(t.Context(), state)
	assert.DeepEqual(t, dboutput.EvaluateHealthExcluding(*d.Hooks.HealthCheck, 0, responses, g.expectedHosts(v), g.optionalHosts(v)),
		[]string(nil))
	assert.Check(t, g.isHealthyFrom(t.Context(), v, state.Pods[0].ID), "a follower cannot run the table, which is no sign of a partition")
}
