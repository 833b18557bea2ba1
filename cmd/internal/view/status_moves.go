package view

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/regions"
)

// MoveStatus is a replica that is joining, leaving or being replaced.
type MoveStatus struct {
	ID   regions.ReplicaID `json:"id"`
	Kind regions.MoveKind  `json:"kind"`
	// Holds counts the data replicas still on the departing members, if the database reports it.
	Holds int `json:"holds,omitempty"`
	// Gone means that the database no longer lists the members.
	Gone bool `json:"gone,omitempty"`
}

// movesOf returns the recorded changes with their progress in the database. A completed change stays listed until its run has verified
// it.
func movesOf(state regions.ClusterState) []MoveStatus {
	var out []MoveStatus
	for _, m := range state.Record.Moves {
		if m.Replica.Cluster != state.Cluster {
			continue // a cluster is trusted only about its own replicas
		}
		one, going := MoveStatus{ID: m.Replica, Kind: m.Kind}, state.Members.Among(m.Members)
		one.Gone = state.Members != nil && len(m.Members) > 0 && len(going) == 0
		for _, member := range going {
			one.Holds += member.Holds
		}
		out = append(out, one)
	}
	return out
}

func word(kind regions.MoveKind) string {
	switch kind {
	case regions.MoveJoins:
		return "joining"
	case regions.MoveLeaves:
		return "being decommissioned"
	case regions.MoveReplaced:
		return "being replaced"
	}
	return regions.InLine(string(kind))
}

func (m MoveStatus) words() string {
	switch {
	case m.Kind == regions.MoveLeaves && m.Gone:
		return "is decommissioned, but its pod is not deleted yet (its PVC will be retained)"
	case m.Holds > 0:
		return "is " + word(m.Kind) + ", with " + toMove(m.Holds)
	}
	return "is " + word(m.Kind)
}

func toMove(n int) string { return count(n, "data replica", "data replicas") + " left to move" }

func (s roster) moveOf(id regions.ReplicaID) regions.MoveKind {
	if at := slices.IndexFunc(s.Moves, func(m MoveStatus) bool { return m.ID == id }); at >= 0 {
		return s.Moves[at].Kind
	}
	return ""
}

// passing reports whether the replica is not expected to be ready or to have a DNS record.
func (m ReplicaStatus) passing() bool {
	return m.Move == regions.MoveJoins || m.Move == regions.MoveLeaves
}

// byMoves describes a run by the recorded membership changes, which are more precise than its command and planned changes.
func (s roster) byMoves(r *condition.Run) {
	if len(s.Moves) == 0 || r.Work == condition.Removing {
		return
	}
	first, holds := s.Moves[0], 0
	var names []string
	for _, m := range s.Moves {
		if m.Kind == first.Kind {
			names, holds = append(names, regions.InLine(m.ID.String())), holds+m.Holds
		}
	}
	if r.Moves, r.Where = true, ""; r.Next != "quorate rollback" {
		r.Next = "quorate apply"
	}
	switch first.Kind {
	case regions.MoveJoins:
		r.Work, r.Now = condition.Adding, names[0]+" is joining"
	case regions.MoveLeaves:
		r.Work, r.Now = condition.Shrinking, leavers(names)
	case regions.MoveReplaced:
		r.Work, r.Where, r.Next = condition.Replacing, first.ID.String(), "quorate replace "+names[0]
	}
	if holds > 0 {
		r.Now = strings.TrimPrefix(r.Now+", with "+toMove(holds), ", with ")
	}
}

func leavers(names []string) string {
	if len(names) == 1 {
		return names[0] + " is being decommissioned"
	}
	return fmt.Sprintf("%s%s are being decommissioned", names[0], more(len(names)-1))
}
