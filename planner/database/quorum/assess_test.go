package quorum_test

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const (
	etcd      = "profile: etcd\n  image: gcr.io/etcd-development/etcd:v3.7.3\n  tls: {mode: disabled}"
	cockroach = "profile: cockroachdb\n  image: cockroachdb/cockroach:v25.4.1\n  tls: {mode: disabled}"
)

// newInput builds the clusters a, b and c from one description each: "unreachable", or the replicas' situations, separated by spaces. A
// situation may be followed by the replica's member list and database ID, as in serves:a0,b0:7. A learner is listed as b0+.
func newInput(t *testing.T, profile string, replicas int, clusters ...string) quorum.Input {
	t.Helper()
	text := "apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata: {name: db}\nspec:\n  " + profile +
		"\n  dns: {zone: db.example.com}\n  regions:\n"
	var in quorum.Input
	for i, description := range clusters {
		state := regions.ClusterState{
			Cluster: "abc"[i : i+1], StatefulSets: []regions.StatefulSetState{{Name: "db", Replicas: replicas}},
			Nodes: []regions.NodeState{{Name: "up", Ready: true}, {Name: "down"}},
		}
		text += fmt.Sprintf("    - {name: region-%s, clusters: [{name: %[1]s, replicas: %d}]}\n", state.Cluster, replicas)
		if description == "unreachable" {
			continue
		}
		situations := strings.Fields(description)
		for ordinal := range replicas {
			id := regions.ReplicaID{Cluster: state.Cluster, Pool: "db", Ordinal: ordinal}
			addReplica(&in, &state, id, situations[ordinal%len(situations)])
		}
		in.States = append(in.States, state)
	}
	topology, problems := load.Parse([]byte(text), "topology.yaml")
	assert.Assert(t, topology != nil, "%v", problems)
	in.Topology = topology
	return in
}

func addReplica(in *quorum.Input, state *regions.ClusterState, id regions.ReplicaID, situation string) {
	parts := append(strings.Split(situation, ":"), "", "")
	unqueried := &regions.ReplicaReport{Unqueried: true, Problem: "cannot exec"}
	running := regions.PodState{Phase: "Running", Ready: true, Node: "up"}
	crashing := regions.PodState{Phase: "Running", Waiting: "CrashLoopBackOff", Node: "up"}
	onFailedNode, sidecar := crashing, crashing
	onFailedNode.Node, sidecar.Container = "down", regions.ContainerRunning
	s, exists := map[string]struct {
		pod    regions.PodState
		report *regions.ReplicaReport
	}{
		"serves":       {running, &regions.ReplicaReport{HasQuorumRead: true}},
		"has-leader":   {running, &regions.ReplicaReport{HasLeader: true, Problem: "the read failed"}},
		"learner":      {running, &regions.ReplicaReport{HasLeader: true, Learner: true, Problem: "learner"}},
		"no-leader":    {running, &regions.ReplicaReport{NoLeader: true}},
		"unresponsive": {running, &regions.ReplicaReport{Problem: "timed out"}},
		"forbidden":    {running, unqueried},
		"crashing":     {crashing, unqueried},
		"failed-node":  {onFailedNode, unqueried},
		"sidecar":      {sidecar, unqueried},
		"ready":        {running, nil},
		"unready":      {regions.PodState{Phase: "Running", Node: "up"}, nil},
		"unready-node": {regions.PodState{Phase: "Running", Node: "down"}, nil},
	}[parts[0]]
	if parts[0] == "restoring" {
		state.Stored.Restore = &regions.RestoreRecord{Phase: regions.RestoreStarting}
		addReplica(in, state, id, "serves"+strings.TrimPrefix(situation, "restoring"))
	}
	if !exists {
		return
	}
	s.pod.ID = id
	state.Pods = append(state.Pods, s.pod)
	if s.report == nil {
		return
	}
	s.report.Replica, s.report.DatabaseID = id, parts[2]
	for name := range strings.FieldsFuncSeq(parts[1], func(r rune) bool { return r == ',' }) {
		s.report.Members = append(s.report.Members, regions.DatabaseMember{
			ID: name[:2], Learner: len(name) > 2, Replica: regions.ReplicaID{Cluster: name[:1], Pool: "db", Ordinal: int(name[1] - '0')},
		})
	}
	in.Reports = append(in.Reports, *s.report)
}

func TestAssess(t *testing.T) {
	t.Parallel()
	const all = ":a0,b0,c0:1"
	for _, test := range []struct {
		name, profile string
		replicas      int
		a, b, c       string
		want          quorum.Verdict
		detail        string // the groups' clusters, or the lost regions
	}{
		{"healthy", etcd, 1, "serves" + all, "serves" + all, "serves" + all, quorum.Held, "a,b,c"},
		{"one member cut off", etcd, 1, "no-leader" + all, "serves" + all, "serves" + all, quorum.Held, "b,c"},
		{"reads fail", etcd, 1, "has-leader" + all, "has-leader" + all, "crashing", quorum.Held, "a,b"},
		{"control planes down", etcd, 1, "serves" + all, "unreachable", "unreachable", quorum.Held, "a"},
		{"manual repair", etcd, 1, "serves:a0:1", "crashing", "missing", quorum.Held, "a"},
		{"cut-off minority", etcd, 1, "no-leader" + all, "unreachable", "unreachable", quorum.Unknown, ""},
		{"two stopped", etcd, 1, "no-leader" + all, "crashing", "missing", quorum.Lost, "region-b region-c"},
		{"outdated leader", etcd, 1, "has-leader" + all, "crashing", "missing", quorum.Lost, "region-b region-c"},
		{"restarted survivor", etcd, 1, "unresponsive", "crashing", "missing", quorum.Lost, "region-b region-c"},
		{"one stopped, one unreachable", etcd, 1, "no-leader" + all, "missing", "unreachable", quorum.Lost, "region-b region-c"},
		{"survivors cannot reach each other", etcd, 1, "no-leader" + all, "no-leader" + all, "unreachable", quorum.Lost, ""},
		{"no survivor", etcd, 1, "missing", "missing", "crashing", quorum.Lost, ""},
		{"failed nodes", etcd, 1, "no-leader" + all, "failed-node", "failed-node", quorum.Unknown, ""},
		{"only sidecars crash", etcd, 1, "no-leader" + all, "sidecar", "sidecar", quorum.Unknown, ""},
		{"nothing responds", etcd, 1, "unresponsive", "unresponsive", "unresponsive", quorum.Unknown, ""},
		{"learners have no vote", etcd, 1, "no-leader:a0,b0+,c0+:1", "unreachable", "unreachable", quorum.Lost, ""},
		{"no exec permission", etcd, 1, "forbidden", "forbidden", "crashing", quorum.Presumed, ""},
		{"no exec permission in a minority", etcd, 1, "forbidden", "unreachable", "unreachable", quorum.Unknown, ""},

		{"forced new cluster", etcd, 1, "serves:a0:1", "serves" + all, "serves" + all, quorum.SplitBrain, "a b,c"},
		{"one side partly unreachable", etcd, 1, "serves:a0:1", "serves" + all, "unreachable", quorum.SplitBrain, "a b"},
		{"different IDs", etcd, 1, "serves:a0:2", "serves" + all, "serves", quorum.SplitBrain, "a b"},
		{"three sides", etcd, 1, "serves:a0:1", "serves:b0:1", "serves:c0:1", quorum.SplitBrain, "a b c"},
		{"stray member", etcd, 1, "serves:a0:2", "no-leader" + all, "crashing", quorum.Held, "a"},
		{"removal between two reads", etcd, 1, "serves:a0,b0:1", "serves:a0,b0:1", "has-leader" + all, quorum.Held, "a,b,c"},
		{"growth from one member", etcd, 1, "serves:a0:1", "serves:a0,b0:1", "learner::1", quorum.Held, "a,b"},
		{"unfinished restore", etcd, 1, "restoring:a0:2", "serves" + all, "serves" + all, quorum.Held, "b,c"},

		{"ranges: control planes down", cockroach, 3, "serves::1", "unreachable", "unreachable", quorum.Held, "a"},
		{"ranges: cut-off minority", cockroach, 3, "no-leader", "unreachable", "unreachable", quorum.Unknown, ""},
		{"ranges: two regions stopped", cockroach, 3, "no-leader", "missing", "unreachable", quorum.Lost, "region-b region-c"},
		{"ranges: second database", cockroach, 3, "serves::1", "serves::1", "serves::2", quorum.SplitBrain, "a,b c"},
		{"readiness: enough", cockroach, 3, "ready", "ready", "unready", quorum.Presumed, ""},
		{"readiness: too few", cockroach, 3, "ready", "unready", "unready", quorum.Lost, ""},
		{"readiness: failed nodes", cockroach, 3, "ready", "unready-node", "unready-node", quorum.Unknown, ""},
		{"readiness: cut-off minority", cockroach, 3, "unready", "unreachable", "unreachable", quorum.Unknown, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			got := quorum.Assess(newInput(t, test.profile, test.replicas, test.a, test.b, test.c))
			groups := lists.Map(got.Groups, func(g quorum.Group) string { return strings.Join(g.Clusters(), ",") })
			assert.Equal(t, got.Verdict, test.want)
			assert.Equal(t, strings.Join(append(groups, got.LostRegions...), " "), test.detail)
			assert.Equal(t, len(got.Unobserved) > 0, test.want == quorum.Unknown)
		})
	}
}

// In the worst case all voters of a range are in the cut-off region, but that does not prove that the other regions have stopped serving.
func TestWorstCasePlacementDoesNotProveQuorumLoss(t *testing.T) {
	t.Parallel()
	in := newInput(t, cockroach, 3, "no-leader", "unreachable", "unreachable")
	in.Replication = []regions.ReplicationRule{{Of: "DATABASE bank", Voters: 3, OneRegion: true}}
	assert.Equal(t, quorum.Assess(in).Verdict, quorum.Unknown)
}
