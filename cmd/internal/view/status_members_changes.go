package view

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// MembershipChangeStatus is a replica that is joining, leaving or being replaced.
type MembershipChangeStatus struct {
	ID   regions.ReplicaID            `json:"id"`
	Kind regions.MembershipChangeKind `json:"kind"`
	// DataReplicasLeft counts the data replicas still on the departing members, if the database reports it.
	DataReplicasLeft int `json:"holds,omitempty"`
	// Decommissioned means that the database no longer lists the members.
	Decommissioned bool `json:"gone,omitempty"`
}

// membershipChangesIn returns the recorded changes with their progress in the database. A completed change stays listed until its run has
// verified it.
func membershipChangesIn(state regions.ClusterState) []MembershipChangeStatus {
	var out []MembershipChangeStatus
	for _, m := range state.Stored.MembershipChanges {
		if m.Replica.Cluster != state.Cluster {
			continue // a cluster is trusted only about its own replicas
		}
		change, remaining := MembershipChangeStatus{ID: m.Replica, Kind: m.Kind}, state.Members.WithIDs(m.Members)
		change.Decommissioned = state.Members != nil && len(m.Members) > 0 && len(remaining) == 0
		for _, member := range remaining {
			change.DataReplicasLeft += member.DataCopies
		}
		out = append(out, change)
	}
	return out
}

// unrecordedRemovalsIn returns the replicas of a cluster that the database is decommissioning, although the cluster has no record of that.
// A forced removal writes nothing to the cluster that it removes. state is empty if the cluster is unreachable.
func unrecordedRemovalsIn(cluster string, state regions.ClusterState, observed []planner.Observation) []MembershipChangeStatus {
	at := slices.IndexFunc(observed, func(o planner.Observation) bool { return o.State.Members != nil })
	if at < 0 {
		return nil
	}
	var out []MembershipChangeStatus
	members := observed[at].State.Members
	for _, m := range members {
		if m.Replica.Cluster == cluster && state.Stored.MembershipChangeOf(m.Replica) == nil &&
			slices.Contains(replicas.DecommissioningMember(members, m.Replica), m) {
			out = append(out, MembershipChangeStatus{ID: m.Replica, Kind: regions.MemberLeaving, DataReplicasLeft: m.DataCopies})
		}
	}
	return out
}

func describeChangeKind(kind regions.MembershipChangeKind) string {
	switch kind {
	case regions.MemberJoining:
		return "joining"
	case regions.MemberLeaving:
		return "being decommissioned"
	case regions.MemberBeingReplaced:
		return "being replaced"
	}
	return texts.SafeValue(string(kind))
}

func (m MembershipChangeStatus) describeProgress() string {
	switch {
	case m.Kind == regions.MemberLeaving && m.Decommissioned:
		return "is decommissioned, but its pod is not deleted yet (its PVC will be retained)"
	case m.DataReplicasLeft > 0:
		return "is " + describeChangeKind(m.Kind) + ", with " + describeDataLeftToMove(m.DataReplicasLeft)
	}
	return "is " + describeChangeKind(m.Kind)
}

func describeDataLeftToMove(n int) string {
	return texts.CountAs(n, "data replica", "data replicas") + " left to move"
}

func (s membersSection) membershipChangeOf(id regions.ReplicaID) regions.MembershipChangeKind {
	if at := slices.IndexFunc(s.MembershipChanges, func(m MembershipChangeStatus) bool { return m.ID == id }); at >= 0 {
		return s.MembershipChanges[at].Kind
	}
	return ""
}

// isJoiningOrLeaving reports whether the replica is not expected to be ready or to have a DNS record.
func (m ReplicaStatus) isJoiningOrLeaving() bool {
	return m.MembershipChange == regions.MemberJoining || m.MembershipChange == regions.MemberLeaving
}

// refineRunFromMembershipChanges describes a run by the recorded membership changes, which are more precise than its command and planned
// changes.
func (s membersSection) refineRunFromMembershipChanges(r *condition.RunProgress) {
	if len(s.MembershipChanges) == 0 || r.Operation == condition.Uninstalling {
		return
	}
	first, dataLeft := s.MembershipChanges[0], 0
	var names []string
	for _, m := range s.MembershipChanges {
		if m.Kind == first.Kind {
			names, dataLeft = append(names, texts.SafeValue(m.ID.String())), dataLeft+m.DataReplicasLeft
		}
	}
	if r.ChangesMembership, r.Target = true, ""; r.ResumeCommand != "quorate rollback" {
		r.ResumeCommand = "quorate apply"
	}
	switch first.Kind {
	case regions.MemberJoining:
		r.Operation, r.MembershipProgress = condition.ScalingUp, names[0]+" is joining"
	case regions.MemberLeaving:
		r.Operation, r.MembershipProgress = condition.ScalingDown, describeDecommissioning(names)
	case regions.MemberBeingReplaced:
		r.Operation, r.Target, r.ResumeCommand = condition.Replacing, first.ID.String(), "quorate replace "+names[0]
	}
	if dataLeft > 0 {
		r.MembershipProgress = strings.TrimPrefix(r.MembershipProgress+", with "+describeDataLeftToMove(dataLeft), ", with ")
	}
}

func describeDecommissioning(names []string) string {
	if len(names) == 1 {
		return names[0] + " is being decommissioned"
	}
	return fmt.Sprintf("%s%s are being decommissioned", names[0], andMoreSuffix(len(names)-1))
}
