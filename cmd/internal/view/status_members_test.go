package view

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func bankReplica(cluster string, ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}
}

// setDatabaseMembers lists one member per pod, with IDs from 1, and applies change to those of the given replicas.
func (s *statusFixture) setDatabaseMembers(change func(*regions.DatabaseMember), replicas ...regions.ReplicaID) {
	var all regions.DatabaseMembers
	for _, o := range s.observed {
		for _, pod := range o.State.Pods {
			all = append(all, regions.DatabaseMember{ID: fmt.Sprint(len(all) + 1), Replica: pod.ID, Started: true, Live: true})
			for _, id := range replicas {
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

// useEtcd switches to etcd. With dynamic membership, the member lists are closed.
func (s *statusFixture) useEtcd(membership string) {
	spec := &s.topology.Spec
	spec.Profile, spec.Membership, spec.Survive.Model, spec.Survive.Voters = "etcd", membership, regions.ModelQuorumGroup, 9
	if membership == regions.MembershipDynamic {
		s.setMemberList(regions.ClosedMemberList(), "use1", "usw1", "euw1")
	}
}

func (s *statusFixture) setMemberList(list regions.MemberList, clusters ...string) {
	list.ResourceVersion = "1"
	for _, c := range clusters {
		s.observationOf(c).State.MemberList = &list
	}
}

func (s *statusFixture) addLostPVC() {
	s.markNotReady("usw1", 2)
	s.observationOf("usw1").State.Pods[2].Phase = "Pending"
	s.observationOf("usw1").State.PVCs = []regions.PVCState{{Name: "datadir-bank-2", Phase: "Lost"}}
}

func (s *statusFixture) addCrashLoopingReplica() {
	s.useEtcd(regions.MembershipDynamic)
	s.markNotReady("usw1", 2)
	s.observationOf("usw1").State.Pods[2].Waiting = "CrashLoopBackOff"
}

// addFourthReplica adds a replica to use1, which is not ready if kind is set.
func (s *statusFixture) addFourthReplica(kind regions.MembershipChangeKind) {
	state := &s.observationOf("use1").State
	pod := state.Pods[0]
	pod.ID, pod.Node, pod.Ready, pod.DownSince = bankReplica("use1", 3), "n3", kind == "", s.minutesAgo(180)
	state.Pods, state.StatefulSets[0].Replicas, state.StatefulSets[0].Partition = append(state.Pods, pod), 4, 4
	switch kind {
	case regions.MemberJoining:
		s.useEtcd(regions.MembershipDynamic)
		s.topology.Spec.Regions[0].Clusters[0].Replicas = 4
		s.setDatabaseMembers(func(m *regions.DatabaseMember) { m.Learner = true }, pod.ID)
		s.setMemberList(regions.JoinMemberList(pod.ID, state.Members), "use1")
		state.Stored.SetMembershipChange(regions.MembershipChange{Replica: pod.ID, Kind: kind})
	case regions.MemberLeaving:
		s.setDatabaseMembers(func(m *regions.DatabaseMember) { m.Removing, m.DataCopies = true, 412 }, pod.ID)
		state.Stored.SetMembershipChange(regions.MembershipChange{
			Replica: pod.ID, Kind: kind,
			Members: state.Members.ForReplica(pod.ID).IDs(),
		})
	default:
	}
}

// memberStatusCases covers problems with members, the member list and volumes.
func memberStatusCases() map[string]statusCase {
	surviveZone := func(s *statusFixture) { s.topology.Spec.Survive.Failure = regions.FailureZone }
	bootstrapList := regions.BootstrapMemberList([]string{"bank-0.use1=http://a:1"})
	return map[string]statusCase{
		"disk-lost":         {condition.NeedsReplacement, func(s *statusFixture) { surviveZone(s); s.addLostPVC() }},
		"disk-lost-exposed": {condition.SurvivalGoalNotMet, (*statusFixture).addLostPVC},
		"disk-lost-static":  {condition.NeedsReplacement, func(s *statusFixture) { s.useEtcd("static"); s.addLostPVC() }},
		"node-gone": {condition.NeedsReplacement, func(s *statusFixture) {
			surviveZone(s)
			s.addLostPVC()
			s.observationOf("usw1").State.PVCs = []regions.PVCState{{Name: "datadir-bank-2", Phase: "Bound", NodeGone: "n2"}}
		}},
		"empty-disk": {condition.NeedsReplacement, (*statusFixture).addCrashLoopingReplica},
		"never-started": {condition.NeedsReplacement, func(s *statusFixture) {
			s.useEtcd(regions.MembershipDynamic)
			s.setMemberList(bootstrapList, "use1", "usw1", "euw1")
			s.markNotReady("usw1", 2)
			s.setDatabaseMembers(func(m *regions.DatabaseMember) { m.Started = false }, bankReplica("usw1", 2))
			s.recordRun("quorate apply", regions.OutcomeFailed, regions.Change{Kind: regions.ChangeInstalled})
		}},
		"rebuilt": {condition.SurvivalGoalNotMet, func(s *statusFixture) {
			s.useEtcd(regions.MembershipDynamic)
			s.setDatabaseMembers(nil)
			state := &s.observationOf("usw1").State
			state.Pods, state.StatefulSets[0].Replicas, state.StatefulSets[0].Partition = nil, 0, 0
		}},
		"list-open": {
			condition.MemberListInvalid,
			func(s *statusFixture) { s.useEtcd(regions.MembershipDynamic); s.setMemberList(bootstrapList, "usw1") },
		},
		"list-missing": {condition.MemberListInvalid, func(s *statusFixture) {
			s.addCrashLoopingReplica() // nothing indicates that its volume is the cause
			s.setMemberList(bootstrapList, "use1")
			s.observationOf("usw1").State.MemberList = &regions.MemberList{}
		}},
		"cluster-leaves": {condition.NeedsAttention, func(s *statusFixture) {
			c := &s.topology.Spec.Regions[2].Clusters[0]
			c.Replicas, c.IsBeingRemoved, s.topology.Spec.Survive.Failure = 0, true, regions.FailureZone
		}},
		"unwanted": {condition.NeedsAttention, func(s *statusFixture) { s.addFourthReplica("") }},
		"kept": {condition.Healthy, func(s *statusFixture) {
			s.observationOf("use1").State.RetainedPVCs = []regions.RetainedVolume{{
				PVC:     "kept-datadir-bank-3-v0a1b2c3d",
				Replica: bankReplica("use1", 3), Size: "1Gi",
			}}
		}},
		"left-claim": {condition.NeedsAttention, func(s *statusFixture) {
			s.observationOf("use1").State.RetainedPVCs = []regions.RetainedVolume{{
				PVC: "datadir-bank-3", Replica: bankReplica("use1", 3),
				HasReplicaName: true,
			}}
		}},
	}
}

func membershipChangeStatusCases() map[string]statusCase {
	scaleDown := regions.Change{Kind: regions.ChangeReplicas, Where: "use1", From: "4", To: "3"}
	replaced := func(s *statusFixture, outcome regions.Outcome) {
		s.addCrashLoopingReplica()
		s.observationOf("usw1").State.PVCs = []regions.PVCState{{Name: "datadir-bank-2", Phase: "Bound", Terminating: true}}
		s.observationOf("usw1").State.Stored.SetMembershipChange(regions.MembershipChange{
			Replica: bankReplica("usw1", 2),
			Kind:    regions.MemberBeingReplaced,
		})
		s.recordRun("quorate replace", outcome, regions.Change{Kind: regions.ChangeReplaced, Where: "usw1/bank-2"})
	}
	return map[string]statusCase{
		"joining": {
			condition.Code(condition.ScalingUp),
			func(s *statusFixture) { s.addFourthReplica(regions.MemberJoining); s.recordRun("quorate scale", "") },
		},
		"leaving": {condition.Code(condition.ScalingDown), func(s *statusFixture) {
			s.addFourthReplica(regions.MemberLeaving)
			s.recordRun("quorate scale", "", scaleDown)
		}},
		"leaving-begins": {condition.Code(condition.ScalingDown), func(s *statusFixture) {
			s.addFourthReplica("")
			s.recordRun("quorate scale", "", scaleDown)
		}},
		"replacing":            {condition.Code(condition.Replacing), func(s *statusFixture) { replaced(s, "") }},
		"unfinished-replacing": {condition.RunIncomplete, func(s *statusFixture) { replaced(s, regions.OutcomeInterrupted) }},
		"unfinished-joining":   {condition.RunIncomplete, func(s *statusFixture) { s.addFourthReplica(regions.MemberJoining) }},
		"unfinished-leaving": {condition.RunIncomplete, func(s *statusFixture) {
			s.addFourthReplica(regions.MemberLeaving)
			s.recordRun("quorate scale", "", scaleDown)
			s.renewLeases(s.minutesAgo(2))
		}},
	}
}

// The JSON gives each replica and the reason. Other faults never lead to a suggestion to discard a volume.
func TestStatusListsReplicasToReplace(t *testing.T) {
	t.Parallel()
	all := allStatusCases()
	all["bad image"] = statusCase{edit: func(s *statusFixture) { s.addCrashLoopingReplica(); s.setUpdateProgress("usw1/bank-2") }}
	all["crashing CockroachDB"] = statusCase{edit: func(s *statusFixture) {
		s.addCrashLoopingReplica()
		s.topology.Spec.Profile = "cockroachdb"
	}}
	all["between two starts"] = statusCase{edit: func(s *statusFixture) {
		s.addCrashLoopingReplica()
		pod := &s.observationOf("usw1").State.Pods[2]
		pod.Waiting, pod.Restarts, pod.CrashExpectedBy = "", 3, s.buildStatus().Time.Add(time.Minute)
	}}
	want := map[string]string{
		"between two starts": reasonCrashLooping,
		"disk-lost":          reasonDiskLost, "disk-lost-exposed": reasonDiskLost, "disk-lost-static": reasonDiskLost,
		"node-gone":  reasonDiskLost,
		"empty-disk": reasonCrashLooping, "never-started": reasonNeverStarted, "rebuilt": reasonNoDisk + reasonNoDisk + reasonNoDisk,
	}
	for name, test := range all {
		s := newStatusFixture(t)
		test.edit(s)
		var out bytes.Buffer
		assert.NilError(t, s.buildStatus().WriteJSON(&out))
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
func TestFinishedReplacementIsNotSuggestedAgain(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	s.recordRun("quorate replace", "", regions.Change{Kind: regions.ChangeReplaced, Where: "usw1/bank-2"})
	s.renewLeases(s.minutesAgo(2))
	status := s.buildStatus()
	status.evaluateCondition()
	assert.Assert(t, status.State == condition.RunIncomplete && !strings.Contains(status.Sentence, "`quorate replace"), status.Sentence)
}

func TestRunHidesOnlyItsOwnTargets(t *testing.T) {
	t.Parallel()
	for _, k := range []struct {
		command   string
		change    regions.Change
		operation condition.Operation
	}{
		{"replace", regions.Change{Kind: regions.ChangeReplaced, Where: "use1/bank-0"}, condition.Replacing},
		{"region evacuate", regions.Change{Kind: regions.ChangeEvacuated, Where: "us-east1"}, condition.Evacuating},
		{"region restore", regions.Change{Kind: regions.ChangeRestored, Where: "us-east1"}, condition.RestoringRegion},
		{"drill run", regions.Change{Kind: regions.ChangeDrilled, Where: "use1/bank-0, use1/bank-1"}, condition.RunningDrill},
	} {
		for cluster, want := range map[string]condition.Code{"use1": condition.Code(k.operation), "usw1": condition.ReplicasDown} {
			s := newStatusFixture(t)
			s.recordRun("quorate "+k.command, "", k.change)
			s.markNotReady(cluster, 0)
			status := s.buildStatus()
			status.evaluateCondition()
			assert.Check(t, status.State == want, "%s with %s/bank-0 down: %s", k.command, cluster, status.State)
		}
	}
}

// A forced removal records nothing in the removed cluster, so only the database shows how far an interrupted one got.
func TestStatusAfterInterruptedForcedRemoval(t *testing.T) {
	t.Parallel()
	id := bankReplica("euw1", 0)
	build := func(change func(*regions.DatabaseMember), unreachable string) *Status {
		s := newStatusFixture(t)
		s.markNotReady("euw1", 0)
		s.observationOf("euw1").State.PVCs = []regions.PVCState{{Name: "datadir-bank-0", Phase: "Bound"}}
		s.recordRun("quorate apply", regions.OutcomeInterrupted, regions.Change{Kind: regions.ChangeClusterRemoved, Where: "euw1"})
		s.setDatabaseMembers(change, id)
		if unreachable != "" {
			*s.observationOf("euw1") = planner.Observation{Cluster: "euw1", Unreachable: unreachable}
		}
		return s.buildStatus()
	}
	for _, unreachable := range []string{"", "no route"} {
		status := build(func(m *regions.DatabaseMember) { m.Removing, m.DataCopies = true, 7 }, unreachable)
		assert.DeepEqual(t, status.MembershipChanges, []MembershipChangeStatus{{ID: id, Kind: regions.MemberLeaving, DataReplicasLeft: 7}})
		assert.Equal(t, len(status.Replacements), 0)
	}
	status := build(func(m *regions.DatabaseMember) { m.Removed = true }, "")
	assert.Assert(t, len(status.Replacements) == 1 && status.Replacements[0].Reason == reasonMemberRemoved, "%+v", status.Replacements)
}
