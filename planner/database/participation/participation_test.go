package participation_test

import (
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/participation"
	"quorate.dev/quorate/regions"
)

const yes, no, unknown = participation.Yes, participation.No, participation.Unknown

func id(n int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: "c" + strconv.Itoa(n), Pool: "db"}
}

// observe builds a view from one word list for each replica. No pod is ready, since readiness must not matter. A replica without words runs
// and fails every query.
func observe(h profiles.Hooks, replicas string) participation.View {
	e := participation.Evidence{Hooks: h, IsQueried: true, Layout: regions.Layout{Model: regions.ModelQuorumGroup}}
	acknowledgers := map[regions.ReplicaID]bool{}
	for n, words := range strings.Split(replicas, ",") {
		pod := regions.PodState{ID: id(n), UID: "uid", Phase: "Running", Node: "node", Container: regions.ContainerRunning}
		report, node := participation.Report{Replica: id(n), PodUID: "uid"}, regions.NodeState{Name: "node", Ready: true}
		edits := map[string]func(){
			"votes":     func() { report.Votes = yes },
			"isolated":  func() { report.Votes = no },
			"leader":    func() { report.Role, report.Acknowledgers = participation.Leader, acknowledgers },
			"follower":  func() { report.Role = participation.Follower },
			"detached":  func() { report.Role = participation.Detached },
			"listed":    func() { acknowledgers[id(n)] = true },
			"lagging":   func() { acknowledgers[id(n)] = false },
			"stopped":   func() { pod.Container, pod.Waiting = regions.ContainerStopped, "CrashLoopBackOff" },
			"sidecar":   func() { pod.Sidecars = map[string]regions.ContainerState{"voter": regions.ContainerRunning} },
			"restarted": func() { pod.Restarts++ },
			"stale":     func() { node.Ready = false },
		}
		for word := range strings.FieldsSeq(words) {
			edits[word]()
		}
		e.Layout.Members, e.Reports = append(e.Layout.Members, regions.Member{ID: id(n), Region: id(n).Cluster}), append(e.Reports, report)
		e.States = append(e.States, regions.ClusterState{
			Cluster: id(n).Cluster, Pods: []regions.PodState{pod}, Nodes: []regions.NodeState{node},
		})
	}
	return participation.Observe(e)
}

// verdicts are for stopping the first replica, and for giving up its volume.
type verdicts struct{ Stop, Volume participation.Answer }

func judgeFirst(v participation.View) verdicts {
	return verdicts{v.JudgeStop([]regions.ReplicaID{id(0)}).Needed, v.JudgeVolumes([]regions.ReplicaID{id(0)}).Needed}
}

func TestVotesOfAQuorumGroup(t *testing.T) {
	t.Parallel()
	for replicas, want := range map[string]verdicts{
		"votes, votes, votes":             {no, no},
		", votes, votes":                  {no, no},
		"votes, votes, stopped":           {yes, no},
		"votes, votes,":                   {yes, no},
		"votes, votes, votes restarted":   {yes, no},
		", votes, stopped":                {yes, no},
		"isolated, votes,":                {no, no},
		"stopped, votes,":                 {no, no},
		"stopped stale, votes, stopped":   {yes, no},
		",,":                              {unknown, unknown},
		",, isolated":                     {unknown, unknown},
		", isolated, isolated":            {no, unknown},
		", stopped, stopped":              {no, unknown},
		"votes, votes, votes, votes,":     {no, no},
		"votes, votes, votes, isolated, ": {yes, no},
	} {
		got := judgeFirst(observe(profiles.Hooks{}, replicas))
		assert.Check(t, got == want, "%s: %v", replicas, got)
	}
}

func TestVotesAndAcknowledgementsCountSeparately(t *testing.T) {
	t.Parallel()
	h := profiles.Hooks{Voting: &profiles.Voting{Sidecar: "voter"}, Acknowledgements: &profiles.Hook{}}
	const leader, standby, broken = "votes leader", "votes follower listed", "votes detached"
	for _, c := range []struct {
		replicas []string
		want     verdicts
	}{
		{[]string{standby, leader, standby}, verdicts{no, no}},
		{[]string{standby, leader, broken}, verdicts{yes, no}},
		{[]string{"votes listed", leader, broken}, verdicts{yes, no}},
		{[]string{standby, leader, "votes listed"}, verdicts{yes, no}},
		{[]string{standby, leader, "votes follower lagging"}, verdicts{yes, no}},
		{[]string{"votes follower lagging", leader, "votes follower lagging"}, verdicts{no, no}},
		{[]string{broken, leader, broken}, verdicts{no, no}},
		{[]string{"votes stopped sidecar", leader, "isolated follower listed"}, verdicts{yes, no}},
		{[]string{leader, standby, standby}, verdicts{no, no}},
		{[]string{leader, standby, "votes follower lagging"}, verdicts{yes, unknown}},
		{[]string{leader, broken, broken}, verdicts{no, unknown}},
		{[]string{"votes", "votes", "votes"}, verdicts{unknown, unknown}},
		{[]string{broken, broken, broken}, verdicts{no, unknown}},
	} {
		got := judgeFirst(observe(h, strings.Join(c.replicas, ",")))
		assert.Check(t, got == c.want, "%q: %v", c.replicas, got)
	}
}

func TestRecoveredReplicasVoteOnlyWithAQuorum(t *testing.T) {
	t.Parallel()
	view := observe(profiles.Hooks{}, ",,,, isolated")
	assert.Check(t, !view.With(id(1)).HasQuorum())
	assert.Equal(t, judgeFirst(view.With(id(1))).Stop, unknown)
	assert.Check(t, view.With(id(1)).With(id(2)).HasQuorum())
	assert.Equal(t, judgeFirst(view.With(id(1), id(2))).Stop, no)
	assert.Equal(t, judgeFirst(observe(profiles.Hooks{}, "votes, votes, votes").Doubting(id(1))).Stop, yes)
}

func TestParseAcknowledgements(t *testing.T) {
	t.Parallel()
	role, acknowledgers, err := participation.ParseAcknowledgements("leader\r\ndb-0.c1\ndb-0.c2 lagging\npg_basebackup\n")
	assert.NilError(t, err)
	assert.Equal(t, role, participation.Leader)
	assert.DeepEqual(t, acknowledgers, map[regions.ReplicaID]bool{id(1): true, id(2): false})
	for _, output := range []string{"", "primary", "db-0.c1\nleader"} {
		_, _, err := participation.ParseAcknowledgements(output)
		assert.Check(t, err != nil, output)
	}
}
