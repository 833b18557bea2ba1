package view

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// useThreeEtcdMembers replaces the fixture's database with three etcd members.
func (s *statusFixture) useThreeEtcdMembers() {
	topology, problems := load.Parse([]byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: etcd
  image: gcr.io/etcd-development/etcd:v3.7.3
  membership: dynamic
  storage: {size: 10Gi, className: fast}
  tls: {mode: disabled}
  dns: {zone: bank.example.com, authorities: ["127.0.0.1:53"]}
  regions:
    - {name: us-east1, clusters: [{name: use1, replicas: 1}]}
    - {name: us-west1, clusters: [{name: usw1, replicas: 1}]}
    - {name: europe-west1, clusters: [{name: euw1, replicas: 1}]}
`), "topology.yaml")
	assert.Equal(s.t, len(problems.Errors()), 0, "%v", problems)
	s.topology = topology
	for i := range s.observed {
		state := &s.observed[i].State
		state.Pods, state.StatefulSets[0].Replicas, state.StatefulSets[0].Partition = state.Pods[:1], 1, 1
		state.Pods[0].Image, state.Stored.Clusters = topology.Spec.Image, map[string]string{"use1": "1", "usw1": "2", "euw1": "3"}
	}
}

// report adds the report of a cluster's first replica. Without voters, its member list has all three clusters.
func (s *statusFixture) report(cluster string, serves bool, voters ...string) *regions.ReplicaReport {
	r := regions.ReplicaReport{
		Replica: regions.ReplicaID{Cluster: cluster, Pool: "bank"}, HasQuorumRead: serves, HasLeader: serves, NoLeader: !serves,
		DatabaseID: "1d5d25b8", MemberID: cluster, Revision: int64(100 + len(voters)),
	}
	if len(voters) == 0 {
		voters = []string{"use1", "usw1", "euw1"}
	}
	for _, name := range voters {
		id := regions.ReplicaID{Cluster: name, Pool: "bank"}
		r.Members = append(r.Members, regions.DatabaseMember{ID: name, Started: true, Replica: id})
	}
	s.reports = append(s.reports, r)
	return &s.reports[len(s.reports)-1]
}

func (s *statusFixture) stopReplicas(clusters ...string) {
	for _, c := range clusters {
		s.markNotReady(c, 0)
		s.observationOf(c).State.Pods[0].Waiting = "CreateContainerError"
	}
}

func (s *statusFixture) recordRestore(phase regions.RestorePhase) {
	s.editStateConfigMaps(func(r *regions.StateConfigMap) {
		r.Restore = &regions.RestoreRecord{
			ID: "7", Snapshot: "sha256:" + strings.Repeat("ab", 32), Phase: phase, At: s.minutesAgo(5),
			Data: &regions.RestoredData{Revision: 4711, Keys: 12, StartRevision: 1_000_004_711},
		}
	})
}

func quorumStatusCases() map[string]statusCase {
	cases := map[string]statusCase{
		"split-brain": {condition.SplitBrain, func(s *statusFixture) {
			s.report("use1", true, "use1")
			s.report("usw1", true)
			s.report("euw1", true)
		}},
		"majority-stopped": {condition.NoQuorum, func(s *statusFixture) {
			s.report("use1", false)
			s.stopReplicas("usw1", "euw1")
		}},
		"members-cannot-reach-each-other": {condition.NoQuorum, func(s *statusFixture) {
			s.report("use1", false)
			s.report("usw1", false)
			s.report("euw1", false)
		}},
		"cut-off-minority": {condition.QuorumUnknown, func(s *statusFixture) {
			s.report("use1", false)
			s.markUnreachable("usw1", "euw1")
		}},
		"nodes-failed": {condition.QuorumUnknown, func(s *statusFixture) {
			s.report("use1", false)
			for _, c := range []string{"usw1", "euw1"} {
				s.markNotReady(c, 0)
				s.observationOf(c).State.Nodes = []regions.NodeState{{Name: "n0"}}
			}
		}},
		"control-planes-down": {condition.ClustersUnreachable, func(s *statusFixture) {
			s.report("use1", true)
			s.markUnreachable("usw1", "euw1")
		}},
		"repaired-manually": {condition.QuorumRepaired, func(s *statusFixture) {
			s.report("use1", true, "use1")
			s.markUnreachable("usw1", "euw1")
		}},
		"repaired-with-others-stopped": {condition.SurvivalGoalNotMet, func(s *statusFixture) {
			s.report("use1", true, "use1")
			s.stopReplicas("usw1", "euw1")
		}},
		"member-cut-off": {condition.SurvivalGoalNotMet, func(s *statusFixture) {
			s.report("use1", true)
			s.report("usw1", true)
			s.report("euw1", false)
		}},
		"learner": {condition.SurvivalGoalNotMet, func(s *statusFixture) {
			s.report("use1", true).Members[2].Learner = true
			s.report("usw1", true).Members[2].Learner = true
			learner := s.report("euw1", true)
			learner.HasQuorumRead, learner.Learner, learner.Members = false, true, nil
		}},
		"restored-manually": {condition.DatabaseIDChanged, func(s *statusFixture) {
			for _, o := range s.observed {
				s.report(o.Cluster, true).DatabaseID = "8314221392695257354"
			}
		}},
		"restored": {condition.Healthy, func(s *statusFixture) { s.recordRestore(regions.RestoreDone) }},
		"restore-unfinished": {condition.RestoreUnfinished, func(s *statusFixture) {
			s.recordRestore(regions.RestoreSwitching)
			s.stopReplicas("use1", "usw1", "euw1")
		}},
		"restoring-data": {condition.Code(condition.RestoringData), func(s *statusFixture) {
			s.recordRestore(regions.RestoreSwitching)
			s.recordRun("quorate backup restore", "")
			s.stopReplicas("use1", "usw1", "euw1")
		}},
		"fenced": {condition.ClusterFenced, func(s *statusFixture) {
			state := &s.observationOf("euw1").State
			state.Stored.Restore, state.Pods, state.StatefulSets[0].Replicas = &regions.RestoreRecord{Phase: regions.RestoreFenced}, nil, 0
		}},
	}
	for name, c := range cases {
		cases[name] = statusCase{c.code, func(s *statusFixture) { s.useThreeEtcdMembers(); c.edit(s) }}
	}
	return cases
}

// Only a certain diagnosis may lead to a recovery, and only a quorum that is certainly lost may be called lost.
func TestStatusSuggestsRecoveryOnlyWhenItIsSafe(t *testing.T) {
	t.Parallel()
	commands := map[string]string{
		"split-brain":       "`quorate recover --keep euw1,usw1` or `quorate recover --keep use1`",
		"majority-stopped":  "`quorate recover --lost europe-west1,us-west1`",
		"repaired-manually": "`quorate recover --lost europe-west1,us-west1`",
		"restored-manually": "`quorate recover --accept-database-id 8314221392695257354`",
		"fenced":            "`quorate recover`",

		"tombstone-split-brain":  "`quorate recover --keep euw1`",
		"tombstone-serves-alone": "`quorate recover --keep euw1`",
		"tombstone-conflict":     "`quorate recover --keep CLUSTER,…`",
	}
	for name, test := range allStatusCases() {
		s := newStatusFixture(t)
		test.edit(s)
		var out bytes.Buffer
		status := s.buildStatus()
		status.WriteText(&out, Style{})
		page := strings.Join(strings.Fields(out.String()), " ")
		assert.Check(t, strings.Contains(page, commands[name]) && strings.Contains(page, "quorate recover") == (commands[name] != ""),
			"%s:\n%s", name, &out)
		if strings.Contains(page, "has no quorum") {
			assert.Check(t, status.Quorum != nil && status.Quorum.State == quorum.Lost, "%s:\n%s", name, &out)
		}
	}
}

func TestStatusJSONHasQuorumAndRestore(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	quorumStatusCases()["member-cut-off"].edit(s)
	s.recordRestore(regions.RestoreDone)
	var out bytes.Buffer
	assert.NilError(t, s.buildStatus().WriteJSON(&out))
	var got struct {
		Quorum   map[string]any
		Restore  map[string]any
		Clusters []struct {
			Pools []struct{ Members []map[string]any }
		}
	}
	assert.NilError(t, json.Unmarshal(out.Bytes(), &got))
	assert.Equal(t, got.Quorum["state"], "held")
	assert.DeepEqual(t, []any{got.Restore["phase"], got.Restore["revision"], got.Restore["keys"], got.Restore["start_revision"]},
		[]any{"done", 4711.0, 12.0, 1_000_004_711.0})
	cutOff := got.Clusters[2].Pools[0].Members[0]
	assert.DeepEqual(t, []any{cutOff["ready"], cutOff["member_state"]}, []any{false, "no-leader"})
}
