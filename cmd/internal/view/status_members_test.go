package view

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/regions"
)

func bank(cluster string, ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}
}

// listed lists one member per pod, with IDs from 1, and applies change to those of the given replicas.
func (s *scene) listed(change func(*regions.DatabaseMember), of ...regions.ReplicaID) {
	var all regions.DatabaseMembers
	for _, o := range s.observed {
		for _, pod := range o.State.Pods {
			all = append(all, regions.DatabaseMember{ID: fmt.Sprint(len(all) + 1), Replica: pod.ID, Started: true, Live: true})
			for _, id := range of {
				if id == pod.ID {
					change(&all[len(all)-1])
				}
			}
		}
	}
	for i := range s.observed {
		s.observed[i].State.Members = all
	}
}

// etcd switches to etcd. With dynamic membership, the member lists are closed.
func (s *scene) etcd(membership string) {
	spec := &s.topology.Spec
	spec.Profile, spec.Membership, spec.Survive.Model, spec.Survive.Voters = "etcd", membership, regions.ModelQuorumGroup, 9
	if membership == regions.MembershipDynamic {
		s.list(regions.ClosedList(), "use1", "usw1", "euw1")
	}
}

func (s *scene) list(list regions.MemberList, clusters ...string) {
	list.ResourceVersion = "1"
	for _, c := range clusters {
		s.in(c).State.MemberList = &list
	}
}

func (s *scene) lostClaim() {
	s.down("usw1", 2)
	s.in("usw1").State.Pods[2].Phase = "Pending"
	s.in("usw1").State.Claims = []regions.ClaimState{{Name: "datadir-bank-2", Phase: "Lost"}}
}

func (s *scene) crashing() {
	s.etcd(regions.MembershipDynamic)
	s.down("usw1", 2)
	s.in("usw1").State.Pods[2].Waiting = "CrashLoopBackOff"
}

// fourth adds a replica to use1, which is not ready if kind is set.
func (s *scene) fourth(kind regions.MoveKind) {
	state := &s.in("use1").State
	pod := state.Pods[0]
	pod.ID, pod.Node, pod.Ready, pod.DownSince = bank("use1", 3), "n3", kind == "", s.ago(180)
	state.Pods, state.StatefulSets[0].Replicas, state.StatefulSets[0].Partition = append(state.Pods, pod), 4, 4
	switch kind {
	case regions.MoveJoins:
		s.etcd(regions.MembershipDynamic)
		s.topology.Spec.Regions[0].Clusters[0].Replicas = 4
		s.listed(func(m *regions.DatabaseMember) { m.Learner = true }, pod.ID)
		s.list(regions.JoiningList(pod.ID, state.Members), "use1")
		state.Record.SetMove(regions.Move{Replica: pod.ID, Kind: kind})
	case regions.MoveLeaves:
		s.listed(func(m *regions.DatabaseMember) { m.Leaving, m.Holds = true, 412 }, pod.ID)
		state.Record.SetMove(regions.Move{Replica: pod.ID, Kind: kind, Members: state.Members.Of(pod.ID).IDs()})
	default:
	}
}

// memberScenes covers problems with members, the member list and volumes.
func memberScenes() map[string]stateScene {
	zones := func(s *scene) { s.topology.Spec.Survive.Failure = regions.FailureZone }
	founding := regions.FoundingList([]string{"bank-0.use1=http://a:1"})
	return map[string]stateScene{
		"disk-lost":         {condition.ToReplace, func(s *scene) { zones(s); s.lostClaim() }},
		"disk-lost-exposed": {condition.Exposed, (*scene).lostClaim},
		"disk-lost-static":  {condition.ToReplace, func(s *scene) { s.etcd(""); s.lostClaim() }},
		"node-gone": {condition.ToReplace, func(s *scene) {
			zones(s)
			s.lostClaim()
			s.in("usw1").State.Claims = []regions.ClaimState{{Name: "datadir-bank-2", Phase: "Bound", NodeGone: "n2"}}
		}},
		"empty-disk": {condition.ToReplace, (*scene).crashing},
		"never-started": {condition.ToReplace, func(s *scene) {
			s.etcd(regions.MembershipDynamic)
			s.list(founding, "use1", "usw1", "euw1")
			s.down("usw1", 2)
			s.listed(func(m *regions.DatabaseMember) { m.Started = false }, bank("usw1", 2))
			s.run("quorate apply", regions.OutcomeFailed, regions.Change{Kind: regions.ChangeInstalled})
		}},
		"rebuilt": {condition.Exposed, func(s *scene) {
			s.etcd(regions.MembershipDynamic)
			s.listed(nil)
			state := &s.in("usw1").State
			state.Pods, state.StatefulSets[0].Replicas, state.StatefulSets[0].Partition = nil, 0, 0
		}},
		"list-open": {condition.MemberList, func(s *scene) { s.etcd(regions.MembershipDynamic); s.list(founding, "usw1") }},
		"list-missing": {condition.MemberList, func(s *scene) {
			s.crashing() // nothing indicates that its volume is the cause
			s.list(founding, "use1")
			s.in("usw1").State.MemberList = &regions.MemberList{}
		}},
		"cluster-leaves": {condition.Attention, func(s *scene) {
			c := &s.topology.Spec.Regions[2].Clusters[0]
			c.Replicas, c.Leaves, s.topology.Spec.Survive.Failure = 0, true, regions.FailureZone
		}},
		"unwanted": {condition.Attention, func(s *scene) { s.fourth("") }},
		"kept": {condition.Well, func(s *scene) {
			s.in("use1").State.Kept = []regions.KeptDisk{{Claim: "kept-datadir-bank-3-v0a1b2c3d", Replica: bank("use1", 3), Size: "1Gi"}}
		}},
		"left-claim": {condition.Attention, func(s *scene) {
			s.in("use1").State.Kept = []regions.KeptDisk{{Claim: "datadir-bank-3", Replica: bank("use1", 3), Left: true}}
		}},
	}
}

func moveScenes() map[string]stateScene {
	fewer := regions.Change{Kind: regions.ChangeReplicas, Where: "use1", From: "4", To: "3"}
	replaced := func(s *scene, outcome regions.Outcome) {
		s.crashing()
		s.in("usw1").State.Claims = []regions.ClaimState{{Name: "datadir-bank-2", Phase: "Bound", Terminating: true}}
		s.in("usw1").State.Record.SetMove(regions.Move{Replica: bank("usw1", 2), Kind: regions.MoveReplaced})
		s.run("quorate replace", outcome, regions.Change{Kind: regions.ChangeReplaced, Where: "usw1/bank-2"})
	}
	return map[string]stateScene{
		"joining": {condition.Code(condition.Adding), func(s *scene) { s.fourth(regions.MoveJoins); s.run("quorate scale", "") }},
		"leaving": {condition.Code(condition.Shrinking), func(s *scene) {
			s.fourth(regions.MoveLeaves)
			s.run("quorate scale", "", fewer)
		}},
		"leaving-begins": {condition.Code(condition.Shrinking), func(s *scene) {
			s.fourth("")
			s.run("quorate scale", "", fewer)
		}},
		"replacing":            {condition.Code(condition.Replacing), func(s *scene) { replaced(s, "") }},
		"unfinished-replacing": {condition.Unfinished, func(s *scene) { replaced(s, regions.OutcomeInterrupted) }},
		"unfinished-joining":   {condition.Unfinished, func(s *scene) { s.fourth(regions.MoveJoins) }},
		"unfinished-leaving": {condition.Unfinished, func(s *scene) {
			s.fourth(regions.MoveLeaves)
			s.run("quorate scale", "", fewer)
			s.renewed(s.ago(2))
		}},
	}
}

// The JSON gives each replica and the reason. Other faults never lead to a suggestion to discard a volume.
func TestWhomToReplace(t *testing.T) {
	t.Parallel()
	all := stateScenes()
	all["bad image"] = stateScene{edit: func(s *scene) { s.crashing(); s.updating("usw1/bank-2") }}
	all["crashing CockroachDB"] = stateScene{edit: func(s *scene) { s.crashing(); s.topology.Spec.Profile = "cockroachdb" }}
	all["between two starts"] = stateScene{edit: func(s *scene) {
		s.crashing()
		pod := &s.in("usw1").State.Pods[2]
		pod.Waiting, pod.Restarts = "", 3
	}}
	want := map[string]string{
		"between two starts": keepsFailing,
		"disk-lost":          diskLost, "disk-lost-exposed": diskLost, "disk-lost-static": diskLost, "node-gone": diskLost,
		"empty-disk": keepsFailing, "never-started": neverStarted, "rebuilt": noDisk + noDisk + noDisk,
	}
	for name, test := range all {
		s := newScene(t)
		test.edit(s)
		var out bytes.Buffer
		assert.NilError(t, s.status().JSON(&out))
		var read struct {
			Sentence string
			Replace  []struct{ Reason, Command, Needs string }
		}
		assert.NilError(t, json.Unmarshal(out.Bytes(), &read))
		got := ""
		for _, r := range read.Replace {
			got += r.Reason
			assert.Check(t, (r.Needs != "") == (name == "disk-lost-static"), name)
		}
		assert.Check(t, got == want[name], "%s: %+v", name, read.Replace)
		if got != "" {
			assert.Check(t, strings.Contains(read.Sentence, "`"+read.Replace[0].Command+"`"), "%s: %s", name, read.Sentence)
		}
	}
}

// Once the replacement is no longer recorded, the same command would replace the volume again.
func TestAFinishedReplacementIsNotRepeated(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.run("quorate replace", "", regions.Change{Kind: regions.ChangeReplaced, Where: "usw1/bank-2"})
	s.renewed(s.ago(2))
	status := s.status()
	status.judge()
	assert.Assert(t, status.State == condition.Unfinished && !strings.Contains(status.Sentence, "`quorate replace"), status.Sentence)
}
