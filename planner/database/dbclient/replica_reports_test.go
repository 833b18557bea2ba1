package dbclient_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// recordedEtcd replays the output of real etcd members: one in each of the clusters a, b and c.
type recordedEtcd struct {
	client   dbclient.Client
	profile  profiles.Profile
	states   []regions.ClusterState
	outputs  map[string]map[string]dboutput.Output // by situation and command
	commands int
}

// newRecordedEtcd puts the members in the given situations. Exec is forbidden in a member whose situation was not recorded.
func newRecordedEtcd(t *testing.T, version string, situations ...string) *recordedEtcd {
	t.Helper()
	topology, problems := load.Parse([]byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: etcd
  image: gcr.io/etcd-development/etcd:`+version+`
  tls: {mode: disabled}
  dns: {zone: db.example.com}
  regions:
    - {name: region-a, clusters: [{name: a, replicas: 1}]}
    - {name: region-b, clusters: [{name: b, replicas: 1}]}
    - {name: region-c, clusters: [{name: c, replicas: 1}]}
`), "topology.yaml")
	assert.Assert(t, topology != nil, "%v", problems)
	profile, err := kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	data, err := os.ReadFile("testdata/own-status-etcd-" + version + ".json")
	assert.NilError(t, err)
	hosts := strings.NewReplacer("127.0.0.11", "db-0.a.db.example.com", "127.0.0.12", "db-0.b.db.example.com", "127.0.0.13",
		"db-0.c.db.example.com")
	e := &recordedEtcd{profile: profile}
	assert.NilError(t, json.Unmarshal([]byte(hosts.Replace(string(data))), &e.outputs))
	for i := range situations {
		id := regions.ReplicaID{Cluster: "abc"[i : i+1], Pool: "db"}
		pods := []regions.PodState{{ID: id, Phase: "Running", Ready: true}}
		e.states = append(e.states, regions.ClusterState{Cluster: id.Cluster, Pods: pods})
	}
	e.client = dbclient.Client{Topology: topology, Port: profile.SeedPort, Sequential: true}
	e.client.Exec = func(_ context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
		e.commands++
		assert.Assert(t, !slices.Contains(argv, "--cluster"), "a dead member would delay %v", argv)
		for command, out := range e.outputs[situations[strings.Index("abc", id.Cluster)]] {
			if slices.Contains(argv, command) {
				return out, nil
			}
		}
		return dboutput.Output{}, errors.New("forbidden")
	}
	return e
}

func TestReportsOfRealEtcd(t *testing.T) {
	t.Parallel()
	type summary struct {
		Serves, NoLeader, HasLeader, Learner, Unqueried, HasProblem, HasIDs bool
		Revision                                                            int64
		Members                                                             int
	}
	for _, version := range []string{"v3.6.16", "v3.7.3"} {
		for situation, want := range map[string]summary{
			"healthy":                  {Serves: true, HasLeader: true, HasIDs: true, Revision: 2, Members: 3},
			"forced-new-cluster":       {Serves: true, HasLeader: true, HasIDs: true, Revision: 2, Members: 1},
			"no-leader":                {NoLeader: true, HasIDs: true, Revision: 2, Members: 3},
			"learner":                  {HasLeader: true, Learner: true, HasProblem: true, HasIDs: true, Revision: 2},
			"restarted-without-quorum": {HasProblem: true},
			"forbidden":                {Unqueried: true, HasProblem: true},
		} {
			e := newRecordedEtcd(t, version, situation)
			r := e.client.ReplicaReports(t.Context(), e.profile, e.states)[0]
			got := summary{
				r.HasQuorumRead, r.NoLeader, r.HasLeader, r.Learner, r.Unqueried, r.Problem != "", r.DatabaseID != "" && r.MemberID != "",
				r.Revision, len(r.Members),
			}
			assert.Equal(t, got, want, "%s: %s", version, situation)
			assert.Equal(t, e.commands, 3, "%s: %s", version, situation)
		}
	}
}

// A corruption alarm fails every read, although the members have a leader.
func TestFailedReadWithLeaderIsNoQuorumLoss(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcd(t, "v3.7.3", "healthy", "healthy", "healthy")
	e.outputs["healthy"]["get"] = dboutput.Output{Stderr: "Error: etcdserver: corrupt cluster", ExitCode: 1}
	reports := e.client.ReplicaReports(t.Context(), e.profile, e.states)
	assert.Equal(t, quorum.Assess(quorum.Input{Topology: e.client.Topology, States: e.states, Reports: reports}).Verdict, quorum.Held)
}

func TestSplitBrainOfRealEtcd(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"v3.6.16", "v3.7.3"} {
		e := newRecordedEtcd(t, version, "forced-new-cluster", "old-majority", "old-majority")
		reports, err := e.client.ReportsIfIdentitiesDiffer(t.Context(), e.profile, e.states)
		assert.NilError(t, err)
		got := quorum.Assess(quorum.Input{Topology: e.client.Topology, States: e.states, Reports: reports})
		assert.Equal(t, got.Verdict, quorum.SplitBrain)
		assert.Equal(t, got.Groups[0].DatabaseID, got.Groups[1].DatabaseID)
		assert.DeepEqual(t, [][]string{got.Groups[0].Clusters(), got.Groups[1].Clusters()}, [][]string{{"a"}, {"b", "c"}})
	}
}

// Once the first query has shown two member lists, a later query that fails must not make them look like one database.
func TestFailedQueryDoesNotHideSplitBrain(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		failing            []string
		unready            bool
		wantSplit, wantErr bool
	}{
		"every query":              {failing: []string{"status", "get", "list"}, wantErr: true},
		"the quorum queries":       {failing: []string{"status", "get"}, wantErr: true},
		"the member list":          {failing: []string{"list"}, wantSplit: true},
		"all but the read":         {failing: []string{"status", "list"}, wantSplit: true},
		"an unready pod's queries": {failing: []string{"status", "get", "list"}, unready: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newRecordedEtcd(t, "v3.7.3", "forced-new-cluster", "old-majority", "old-majority")
			e.states[0].Pods[0].Ready = !test.unready
			exec := e.client.Exec
			e.client.Exec = func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
				fails := slices.ContainsFunc(test.failing, func(command string) bool { return slices.Contains(argv, command) })
				if fails && id.Cluster == "a" && e.commands >= len(e.states) {
					return dboutput.Output{}, context.DeadlineExceeded
				}
				return exec(ctx, id, argv)
			}
			reports, err := e.client.ReportsIfIdentitiesDiffer(t.Context(), e.profile, e.states)
			assert.Equal(t, err != nil, test.wantErr, "%v", err)
			got := quorum.Assess(quorum.Input{Topology: e.client.Topology, States: e.states, Reports: reports})
			assert.Equal(t, got.Verdict == quorum.SplitBrain, test.wantSplit)
		})
	}
}

// The member lists are equal, so only the ID in the first answer tells the two databases apart.
func TestFailedQueryDoesNotHideSecondDatabaseID(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcd(t, "v3.7.3", "healthy", "healthy", "healthy")
	exec := e.client.Exec
	e.client.Exec = func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
		out, err := exec(ctx, id, argv)
		if id.Cluster != "a" {
			return out, err
		}
		if slices.Contains(argv, "status") {
			return dboutput.Output{}, context.DeadlineExceeded
		}
		out.Stdout = strings.ReplaceAll(out.Stdout, `"cluster_id":8`, `"cluster_id":7`)
		return out, err
	}
	reports, err := e.client.ReportsIfIdentitiesDiffer(t.Context(), e.profile, e.states)
	assert.NilError(t, err)
	got := quorum.Assess(quorum.Input{Topology: e.client.Topology, States: e.states, Reports: reports})
	assert.Equal(t, got.Verdict, quorum.SplitBrain)
}

func TestSplitBrainIsNotRuledOutWithoutQuorumCheck(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcd(t, "v3.7.3", "forced-new-cluster", "old-majority", "old-majority")
	e.profile.Hooks.NoQuorum = nil
	_, err := e.client.ReportsIfIdentitiesDiffer(t.Context(), e.profile, e.states)
	assert.ErrorContains(t, err, "a/db-0")
}

func TestMatchingIdentitiesCostOneCommandPerMember(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcd(t, "v3.7.3", "healthy", "healthy", "forbidden")
	reports, err := e.client.ReportsIfIdentitiesDiffer(t.Context(), e.profile, e.states)
	assert.Assert(t, reports == nil)
	assert.Assert(t, err != nil, "the third cluster reported no ID")
	assert.Equal(t, e.commands, 3)

	e.states[0].Stored.Database.ClusterID = "1"
	reports, _ = e.client.ReportsIfIdentitiesDiffer(t.Context(), e.profile, e.states)
	assert.Equal(t, len(reports), 3)
}

func TestIdentitiesAreUnknownIfAServingClusterReportsNone(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcd(t, "v3.6.16", "healthy", "healthy", "forbidden")
	_, err := e.client.ReportsIfIdentitiesDiffer(t.Context(), e.profile, e.states)
	assert.ErrorContains(t, err, "c: ")

	e.states[2].Pods[0].Ready = false
	_, err = e.client.ReportsIfIdentitiesDiffer(t.Context(), e.profile, e.states)
	assert.NilError(t, err)
}

// etcdctl 3.5 has no serializable member list.
func TestIdentitiesFallBackToTheClusterIDQuery(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcd(t, "v3.6.16", "healthy", "healthy", "healthy")
	exec := e.client.Exec
	e.client.Exec = func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
		if slices.Contains(argv, "--consistency=s") {
			return dboutput.Output{ExitCode: 1, Stderr: "Error: unknown flag: --consistency"}, nil
		}
		return exec(ctx, id, argv)
	}
	reports, err := e.client.ReportsIfIdentitiesDiffer(t.Context(), e.profile, e.states)
	assert.NilError(t, err)
	assert.Equal(t, len(reports), 0)
}
