package safety

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// MemberState is why a running replica does not serve, according to the replica itself.
type MemberState string

// The values of MemberState.
const (
	MemberNoLeader     MemberState = "no-leader"
	MemberLearner      MemberState = "learner"
	MemberStray        MemberState = "not-a-member"
	MemberUnresponsive MemberState = "unresponsive"
	MemberStalled      MemberState = "stalled"
)

// ToleranceInput is the evidence for a deployment's current fault tolerance.
type ToleranceInput struct {
	quorum.Input
	// Unobserved are the unreachable clusters whose replicas may be running, because they are not evacuated.
	Unobserved []string
	// Expected are the replicas that should serve, which omits those that are joining or leaving.
	Expected []regions.ReplicaID
	// CertificateUrgent is set if a certificate is about to expire or has expired, which can explain why queries fail.
	CertificateUrgent bool
	// Evidence says which queries failed. Where a query is forbidden or unsupported, the topology stands in for its result.
	Evidence evidence.Log
}

// Tolerance is a deployment's current quorum and fault tolerance.
type Tolerance struct {
	// Quorum has no verdict until the database exists, and if its quorum model is unknown.
	Quorum quorum.Assessment
	// Observed counts the replicas of unreachable clusters as down, and Optimistic counts them as up.
	Observed, Optimistic regions.FaultTolerance
	// Confirmed also counts the ready replicas that could not be queried as down. It is nil if there are none.
	Confirmed *regions.FaultTolerance
	// NotServing has the replicas whose pods are ready although they do not serve. All tolerances count them as down.
	NotServing map[regions.ReplicaID]MemberState
	// Missing is the failed query on which the fault tolerance depends, or "". Observed then claims nothing that needs its result, and
	// Optimistic assumes the best one.
	Missing evidence.Kind
}

// AssessTolerance computes the fault tolerance from pod readiness, corrected by what the replicas report about themselves.
func AssessTolerance(in ToleranceInput) Tolerance {
	t := Tolerance{Quorum: AssessQuorum(in.Input), NotServing: map[regions.ReplicaID]MemberState{}}
	var down, unqueried []regions.ReplicaID
	for _, report := range in.Reports {
		if !slices.Contains(in.Expected, report.Replica) || !in.isUp(report.Replica) {
			continue
		}
		if report.Unqueried {
			unqueried = append(unqueried, report.Replica)
		} else if state := in.memberStateOf(t.Quorum, report); state != "" {
			t.NotServing[report.Replica], down = state, append(down, report.Replica)
		}
	}
	members, hasConfirmedVoters := in.membership(t.Quorum)
	t.Observed = members.FaultTolerance(down...)
	if len(unqueried) > 0 {
		t.Confirmed = new(members.FaultTolerance(slices.Concat(down, unqueried)...))
	}
	maps.DeleteFunc(members.Down, func(id regions.ReplicaID, _ bool) bool { return slices.Contains(in.Unobserved, id.Cluster) })
	t.Optimistic = members.FaultTolerance(down...)
	switch {
	case t.Quorum.Verdict == quorum.SplitBrain:
		t.Observed = regions.Layout{Model: regions.ModelNone}.FaultTolerance(nil)
	case t.Quorum.Verdict == "" || t.Quorum.Verdict == quorum.Lost: // such a database cannot respond
	case in.Evidence[evidence.Replication].Status == evidence.Failed && !hasConfirmedVoters:
		t.Missing, t.Optimistic = evidence.Replication, bestTolerance(members, down)
		t.Observed = withoutFailures(t.Observed, regions.FailureKinds()...)
		t.Observed.QuorumMargin = min(t.Observed.QuorumMargin, 0)
	case in.Evidence[evidence.Placement].Status == evidence.Failed && t.Optimistic.Survives[regions.FailureRegion]:
		t.Missing, t.Observed = evidence.Placement, withoutFailures(t.Observed, regions.FailureRegion)
	}
	return t
}

func withoutFailures(t regions.FaultTolerance, failures ...regions.Failure) regions.FaultTolerance {
	t.Survives = maps.Clone(t.Survives)
	for _, failure := range failures {
		t.Survives[failure] = false
	}
	return t
}

// maxPlausibleVoters limits the replication factors that bestTolerance tries, unless survive.voters is higher.
const maxPlausibleVoters = 9

// bestTolerance returns an upper bound of the fault tolerance under any replication factor.
func bestTolerance(members regions.Membership, down []regions.ReplicaID) regions.FaultTolerance {
	best := withoutFailures(members.FaultTolerance(down...))
	if members.Layout.Model != regions.ModelRanges {
		return best
	}
	for voters := 3; voters <= min(len(members.Layout.Members), maxPlausibleVoters); voters += 2 {
		members.Layout.Replication = []regions.ReplicationRule{{Voters: voters}}
		t := members.FaultTolerance(down...)
		best.QuorumMargin = max(best.QuorumMargin, t.QuorumMargin)
		for failure, survives := range t.Survives {
			best.Survives[failure] = best.Survives[failure] || survives
		}
	}
	return best
}

// AssessQuorum returns no verdict for a database that does not exist yet, or that may not need a quorum.
func AssessQuorum(in quorum.Input) quorum.Assessment {
	a := quorum.Assess(in)
	hasNoQuorumModel := in.Topology.Spec.Survive.Model == regions.ModelNone && len(a.Groups) == 0
	if hasNoQuorumModel || !regions.DatabaseHasData(in.Topology, in.States) && a.Verdict != quorum.SplitBrain {
		return quorum.Assessment{}
	}
	return a
}

func (in ToleranceInput) isUp(id regions.ReplicaID) bool {
	return slices.ContainsFunc(in.States, func(s regions.ClusterState) bool {
		pod := regions.FindPod(s, id)
		return pod != nil && pod.IsUp()
	})
}

func (in ToleranceInput) memberStateOf(a quorum.Assessment, r regions.ReplicaReport) MemberState {
	switch {
	case a.Verdict == quorum.Held && a.Groups[0].IsStray(r):
		return MemberStray
	case r.Learner:
		return MemberLearner
	case r.NoLeader:
		return MemberNoLeader
	case !r.HasQuorum() && r.MemberID != "": // it reports its status, but its reads hang
		return MemberStalled
	case !r.HasQuorum() && !in.CertificateUrgent:
		return MemberUnresponsive
	}
	return ""
}

// membership has only the voters in the member list, if a single quorum group has a quorum and each of its voters is a known replica.
func (in ToleranceInput) membership(a quorum.Assessment) (members regions.Membership, confirmed bool) {
	members = regions.ObservedMembership(in.Topology, in.States, regions.SurplusCountsAsMember).WithPendingChanges(in.States, nil)
	members.Layout.Replication = regions.DistinctRules(in.Replication)
	if a.Verdict != quorum.Held || in.Topology.Spec.Survive.Model != regions.ModelQuorumGroup {
		return members, false
	}
	voters := a.Groups[0].Voters()
	if len(voters) == 0 || slices.Contains(voters, regions.ReplicaID{}) {
		return members, false
	}
	members.Layout.Replication = []regions.ReplicationRule{{Voters: len(voters)}}
	members.Layout.Members = lists.Filter(members.Layout.Members, func(m regions.Member) bool { return slices.Contains(voters, m.ID) })
	return members, true
}

// FindSeparateDatabases returns the tombstoned clusters whose replicas have a quorum without any current replica. Clients may be writing
// to them, even if the current database is down. The assessment covers both sides.
func FindSeparateDatabases(current quorum.Input, tombstoned []planner.TombstonedCluster) (clusters []string, both quorum.Assessment) {
	current.Reports = slices.Concat(current.Reports, lists.FlatMap(tombstoned, func(c planner.TombstonedCluster) []regions.ReplicaReport {
		return c.Reports
	}))
	names := lists.Map(tombstoned, func(c planner.TombstonedCluster) string { return c.Name })
	both = quorum.Assess(current)
	for _, g := range both.Groups {
		if len(lists.Difference(g.Clusters(), names)) == 0 {
			clusters = lists.SortedUnique(append(clusters, g.Clusters()...))
		}
	}
	return clusters, both
}

// UnqueriedReplicas returns the replicas that may be running in a tombstoned cluster, and did not report whether they have a quorum.
func UnqueriedReplicas(c planner.TombstonedCluster) []regions.ReplicaID {
	return lists.Filter(planner.PossiblyRunningReplicas([]regions.ClusterState{c.Observed.State}), func(id regions.ReplicaID) bool {
		if at := slices.IndexFunc(c.Reports, func(r regions.ReplicaReport) bool { return r.Replica == id }); at >= 0 {
			return !c.Reports[at].HasQuorum() && !c.Reports[at].NoLeader
		}
		return regions.FindPod(c.Observed.State, id).Running()
	})
}
