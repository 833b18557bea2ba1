package view

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// QuorumStatus is whether the database has a quorum.
type QuorumStatus struct {
	State  quorum.Verdict `json:"state"`
	Groups []QuorumGroup  `json:"groups,omitempty"`
	// Unobserved are the voters that may be serving, if the state is unknown.
	Unobserved []regions.ReplicaID `json:"unobserved,omitempty"`
	// LostRegions have no running voter, if the quorum is lost and cannot be regained without them.
	LostRegions []string `json:"lost_regions,omitempty"`
}

// QuorumGroup is a set of replicas that have confirmed a quorum together.
type QuorumGroup struct {
	DatabaseID string              `json:"database_id,omitempty"`
	Revision   int64               `json:"revision,omitempty"` // only in a split brain, because it changes with every write
	Clusters   []string            `json:"clusters"`
	Replicas   []regions.ReplicaID `json:"replicas"`
}

// describeMemberState returns the word for the replica table, and the reason.
func describeMemberState(m safety.MemberState) (word, reason string) {
	texts := map[safety.MemberState][2]string{
		safety.MemberNoLeader:     {"NoQuorum", "the member cannot reach a quorum"},
		safety.MemberLearner:      {"Learner", "the member is a learner without a vote"},
		safety.MemberStray:        {"NotAMember", "the replica is not a member of the database"},
		safety.MemberStalled:      {"Stalled", "its reads time out, so a volume or the network may be stalled"},
		safety.MemberUnresponsive: {"Unresponsive", "the member does not respond to queries"},
	}[m]
	return texts[0], texts[1]
}

// quorumSection is the part of a status about the database's quorum.
type quorumSection struct{ *Status }

// AddEvidence corrects a status that is based on pod readiness with what the replicas report about themselves, and with the queries that
// failed.
func (s *Status) AddEvidence(reports []regions.ReplicaReport, log evidence.Log) {
	s.evidence = log
	quorumSection{s}.assess(reports)
	quorumSection{s}.markMemberStates(reports)
	if s.tolerance.Quorum.Verdict == quorum.SplitBrain {
		s.Replacements = nil // a replacement would discard one side's data
	}
}

func (s quorumSection) quorumInput(reports []regions.ReplicaReport) quorum.Input {
	return quorum.Input{Topology: s.topology, States: s.states, Reports: reports, Replication: s.Replication}
}

func (s quorumSection) assess(reports []regions.ReplicaReport) {
	in := safety.ToleranceInput{Input: s.quorumInput(reports), CertificateUrgent: s.Certificates.isUrgent(s.Time), Evidence: s.evidence}
	for _, c := range s.Clusters {
		if !c.Reachable && c.Evacuation == nil {
			in.Unobserved = append(in.Unobserved, c.Name)
		}
	}
	s.forEachReplica(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if !m.isJoiningOrLeaving() {
			in.Expected = append(in.Expected, m.ID)
		}
	})
	s.tolerance = safety.AssessTolerance(in)
	s.FaultTolerance, s.MissingEvidence = s.tolerance.Observed, s.tolerance.Missing
	s.setQuorum(s.tolerance.Quorum)
}

func (s quorumSection) setQuorum(a quorum.Assessment) {
	if a.Verdict == "" {
		return
	}
	s.tolerance.Quorum, s.Quorum = a, &QuorumStatus{State: a.Verdict, Unobserved: a.Unobserved, LostRegions: a.LostRegions}
	for _, g := range a.Groups {
		group := QuorumGroup{DatabaseID: g.DatabaseID, Clusters: g.Clusters(), Replicas: g.Replicas}
		if a.Verdict == quorum.SplitBrain {
			group.Revision = g.Revision
		}
		s.Quorum.Groups = append(s.Quorum.Groups, group)
	}
}

// markMemberStates marks the replicas whose pods are ready although they do not serve.
func (s quorumSection) markMemberStates(reports []regions.ReplicaReport) {
	for _, pool := range lists.FlatMap(s.Clusters, func(c ClusterStatus) []PoolStatus { return c.Pools }) {
		for i := range pool.Members {
			m := &pool.Members[i]
			if m.MemberState = s.tolerance.NotServing[m.ID]; m.MemberState == "" {
				continue
			}
			m.Ready = false
			if _, m.Problem = describeMemberState(m.MemberState); m.MemberState == safety.MemberUnresponsive {
				at := slices.IndexFunc(reports, func(r regions.ReplicaReport) bool { return r.Replica == m.ID })
				m.Problem += ": " + reports[at].Problem
			}
		}
	}
}

func (s quorumSection) collectFacts() condition.QuorumFacts {
	return condition.QuorumFacts{
		Assessment: s.tolerance.Quorum, CanRebuild: s.CanRebuild, RegionsWithoutVoters: s.regionsWithoutVoters(),
		ReplaceableRegion: s.replaceableRegion(),
		UnrecordedID:      s.tolerance.Quorum.UnrecordedDatabaseID(s.states), RecordedID: s.DatabaseID,
	}
}

// regionsWithoutVoters returns the regions that a manual repair has removed from the database, if one of them is unreachable. It leaves
// an unfinished scale-up or removal to `quorate apply`, provided that an apply can acquire the lock.
func (s quorumSection) regionsWithoutVoters() []string {
	if s.tolerance.Quorum.Verdict != quorum.Held || !s.hasUnreachableCluster() {
		return nil
	}
	group := s.tolerance.Quorum.Groups[0]
	reachable := lists.Map(s.states, func(state regions.ClusterState) string { return state.Cluster })
	if !group.HasVotersOnlyIn(reachable) {
		return nil
	}
	voting := lists.Map(group.Voters(), func(id regions.ReplicaID) string { return s.topology.RegionOf(id.Cluster) })
	lost := lists.Filter(s.Clusters, func(c ClusterStatus) bool {
		return !slices.Contains(voting, c.Region) &&
			slices.ContainsFunc(s.states, func(state regions.ClusterState) bool { return state.Stored.Clusters[c.Name] != "" })
	})
	isReachable := func(cluster string) bool { return slices.Contains(reachable, cluster) }
	canLock := regions.ObservedLockQuorum(s.topology, s.states).UnmetQuorum(isReachable) == nil
	if !slices.ContainsFunc(lost, func(c ClusterStatus) bool {
		return !c.Reachable && (!canLock || !c.PendingRemoval && len(s.MembershipChanges) == 0 && s.desiredReplicasIn(c.Name) > 0)
	}) {
		return nil
	}
	return lists.SortedUnique(lists.Map(lost, func(c ClusterStatus) string { return c.Region }))
}

// replaceableRegion returns the only unreachable region, if the other regions' replicas have a quorum that can remove its members.
func (s quorumSection) replaceableRegion() string {
	unreachable := lists.Filter(s.Clusters, func(c ClusterStatus) bool { return !c.Reachable })
	if len(unreachable) == 0 || !s.CanRemoveMembers || !s.FaultTolerance.HasQuorum() {
		return ""
	}
	region := unreachable[0].Region
	if slices.ContainsFunc(s.Clusters, func(c ClusterStatus) bool { return c.Reachable == (c.Region == region) || c.PendingRemoval }) {
		return ""
	}
	return region
}

// describeUncertainTolerance returns the text that replaces a fault tolerance which counts of ready pods cannot establish, or "".
func (s quorumSection) describeUncertainTolerance() string {
	switch verdict := s.tolerance.Quorum.Verdict; {
	case verdict == quorum.SplitBrain:
		return splitBrainTolerance
	case s.State == condition.NotWritable:
		return "none; the database accepts no writes"
	case verdict == quorum.Unknown && s.State != condition.CertificateProblem:
		return "unknown"
	case s.MissingEvidence == evidence.Replication:
		return "unknown, because " + s.describeMissingEvidence()
	case verdict != quorum.Held || s.FaultTolerance.HasQuorum():
		return ""
	case s.hasUnreachableCluster():
		return "unknown; the database is serving, but too few of its replicas are reachable"
	}
	return "none; the database is serving, but so few replicas are ready that some data may be unavailable"
}

// describeMissingEvidence returns "" unless the fault tolerance depends on a query that failed.
func (s *Status) describeMissingEvidence() string {
	if s.MissingEvidence == "" {
		return ""
	}
	return "the query for " + s.MissingEvidence.Description() + " failed (" + texts.SafeLine(s.evidence[s.MissingEvidence].Cause) + ")"
}

func (s quorumSection) detailLines(style Style) []string {
	if s.tolerance.Quorum.Verdict != quorum.SplitBrain {
		return nil
	}
	return lists.Map(s.tolerance.Quorum.Groups, func(g quorum.Group) string {
		text := "separate database with a quorum: " + texts.SafeValue(g.Replicas[0].String()) + andMoreSuffix(len(g.Replicas)-1) +
			" in " + strings.Join(g.Clusters(), ", ")
		if g.DatabaseID != "" {
			text += "; ID " + texts.SafeValue(g.DatabaseID)
		}
		if g.Revision > 0 {
			text += fmt.Sprintf("; revision %d", g.Revision)
		}
		return style.colourise(ansiRed, text)
	})
}

const splitBrainTolerance = "none (split brain)"

// DescribeObservedTolerance formats a fault tolerance that counts the replicas of unreachable clusters as down. Those may be serving, so it
// does not claim that the quorum is lost.
func DescribeObservedTolerance(t regions.FaultTolerance, hasUnreachable bool) string {
	if hasUnreachable && !t.HasQuorum() {
		return fmt.Sprintf("unknown (quorum margin %d without the unreachable replicas)", t.QuorumMargin)
	}
	return t.String()
}

// HasUnreachableReplicas reports whether the health counts replicas as down that could not be observed.
func HasUnreachableReplicas(h *rollout.Health) bool {
	return slices.ContainsFunc(h.Replicas, func(r rollout.ReplicaHealth) bool { return r.State == rollout.ReplicaUnreachable })
}

// DescribeSplitBrainTolerance returns the text that replaces the current fault tolerance of a plan that found a split brain, or "".
func DescribeSplitBrainTolerance(p *planner.Plan) string {
	if slices.ContainsFunc(p.Refusals, func(r planner.Refusal) bool { return r.Code == string(quorum.SplitBrain) }) {
		return splitBrainTolerance
	}
	return ""
}
