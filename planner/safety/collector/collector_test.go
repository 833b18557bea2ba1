package collector

import (
	"context"
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

var errDenied = errors.New("pods/exec is forbidden")

// collectorWith returns an etcd deployment with one ready replica, in which every command has this result.
func collectorWith(t *testing.T, out dboutput.Output, err error) (Collector, planner.Input) {
	t.Helper()
	topology, _ := load.Parse([]byte(etcdTopologyYAML), "topology.yaml")
	profile, profileErr := kustomize.ProfileOf(topology)
	assert.NilError(t, profileErr)
	pod := regions.PodState{ID: regions.ReplicaID{Cluster: "e1", Pool: "db"}, Phase: "Running", Ready: true}
	state := regions.ClusterState{Cluster: "e1", Pods: []regions.PodState{pod}}
	return Collector{Database: dbclient.Client{
		Topology: topology, Sequential: true, Forbidden: func(err error) bool { return errors.Is(err, errDenied) },
		Exec: func(context.Context, regions.ReplicaID, []string) (dboutput.Output, error) { return out, err },
	}}, planner.Input{Topology: topology, Profile: profile, Observed: []planner.Observation{{Cluster: "e1", State: state}}}
}

func TestEveryOutcomeOfAQueryHasItsOwnStatus(t *testing.T) {
	t.Parallel()
	members := dboutput.Output{Stdout: `{"members":[{"ID":1,"name":"a"},{"ID":2,"name":"b"},{"ID":3,"name":"c"}]}`}
	for name, k := range map[string]struct {
		kind evidence.Kind
		out  dboutput.Output
		err  error
		edit func(*planner.Input)
		want evidence.Status
	}{
		"answered":  {kind: evidence.Replication, out: members, want: evidence.Known},
		"timed out": {kind: evidence.Replication, err: context.DeadlineExceeded, want: evidence.Failed},
		"non-zero exit code": {
			kind: evidence.Replication, out: dboutput.Output{Stdout: members.Stdout, ExitCode: 1},
			want: evidence.Failed,
		},
		"empty output": {kind: evidence.Replication, want: evidence.Failed},
		"no ready pod": {kind: evidence.Replication, out: members, want: evidence.Failed, edit: func(in *planner.Input) {
			in.Observed[0].State.Pods[0].Ready = false
		}},
		"denied": {kind: evidence.Replication, err: errDenied, want: evidence.Forbidden},
		"read-only": {kind: evidence.Replication, out: members, want: evidence.Forbidden, edit: func(in *planner.Input) {
			in.ReadOnly = true
		}},
		"no hook": {kind: evidence.Placement, want: evidence.Unsupported},
		"no port": {kind: evidence.Backup, want: evidence.Unsupported},
	} {
		c, in := collectorWith(t, k.out, k.err)
		if k.edit != nil {
			k.edit(&in)
		}
		got := c.Collect(t.Context(), in, nil, k.kind)
		result := got.Evidence[k.kind]
		assert.Check(t, result.Status == k.want && (result.Cause == "") == (k.want == evidence.Known), "%s: %+v", name, result)
		assert.Check(t, len(got.Replication) > 0 == (k.want == evidence.Known), name)
		assert.Check(t, got.Evidence[evidence.DataVersion].Status == evidence.NotQueried && len(in.Evidence) == 0, name)
	}
}

func TestAFailedQueryDiscardsTheEarlierResult(t *testing.T) {
	t.Parallel()
	c, in := collectorWith(t, dboutput.Output{}, context.DeadlineExceeded)
	in.Replication, in.DataVersion = []regions.ReplicationRule{{Voters: 5}}, "3.6"
	in = c.Collect(t.Context(), in, nil, evidence.Replication, evidence.DataVersion)
	assert.Assert(t, in.Replication == nil && in.DataVersion == "")
}

// Plans print a cause within a sentence, where a line break would be escaped.
func TestCauseOfJoinedErrorsIsOneLine(t *testing.T) {
	t.Parallel()
	result := Classify(errors.Join(errors.New("a"), errors.New("b")), nil)
	assert.Equal(t, result, evidence.Result{Status: evidence.Failed, Cause: "a; b"})
}
