package view

import (
	"cmp"
	"slices"
	"strconv"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/regions"
)

// LeadershipStatus describes the leader and its followers.
type LeadershipStatus struct {
	// Leader and Region are omitted if the leader is unknown.
	Leader regions.ReplicaID `json:"leader,omitzero"`
	Region string            `json:"region,omitempty"`
	// InPreferredRegion compares Region with the first of spec.preferredLeaderRegions. It is omitted if either is missing.
	InPreferredRegion *bool         `json:"in_preferred_region,omitempty"`
	LagUnit           string        `json:"lag_unit,omitempty"`
	Replicas          []ReplicaRole `json:"replicas"`

	deviation string
}

// ReplicaRole is the role and replication lag of a replica that was queried.
type ReplicaRole struct {
	ID   regions.ReplicaID `json:"id"`
	Role leadership.Role   `json:"role"`
	Lag  *int64            `json:"lag,omitempty"`
	// Lagging means that Lag exceeds the profile's limit for a switchover.
	Lagging bool   `json:"lagging,omitempty"`
	Error   string `json:"error,omitempty"`
}

// AddLeadership does nothing if no replica was queried. The reports' member lists identify a leader in an unreachable cluster.
func (s *Status) AddLeadership(l leadership.Status, reports []regions.ReplicaReport) {
	if len(l.Replicas) == 0 {
		return
	}
	for _, r := range reports {
		for _, m := range r.Members {
			if m.ID == l.LeaderMember && l.Of(m.Replica).Member == "" {
				l.Leader = cmp.Or(l.Leader, m.Replica)
			}
		}
	}
	s.Leadership = &LeadershipStatus{
		Leader: l.Leader, Region: s.topology.RegionOf(l.Leader.Cluster), LagUnit: l.LagUnit, deviation: l.DescribeDeviation(s.topology),
	}
	if l.HasLeader() && len(s.topology.Spec.PreferredLeaderRegions) > 0 {
		s.Leadership.InPreferredRegion = new(s.Leadership.deviation == "")
	}
	for _, r := range l.Replicas {
		role := ReplicaRole{ID: r.ID, Role: r.Role, Lag: r.Lag, Lagging: l.ExceedsMaxLag(r)}
		if r.Err != nil {
			role.Error = r.Err.Error()
		}
		s.Leadership.Replicas = append(s.Leadership.Replicas, role)
	}
}

// withoutLag lets watch mode ignore changes of the lag that do not cross the limit.
func (l *LeadershipStatus) withoutLag() *LeadershipStatus {
	if l == nil {
		return nil
	}
	out := *l
	out.Replicas = slices.Clone(l.Replicas)
	for i := range out.Replicas {
		out.Replicas[i].Lag = nil
	}
	return &out
}

func (l *LeadershipStatus) describe() string {
	switch {
	case l == nil:
		return ""
	case l.Region == "":
		return "unknown"
	}
	return texts.SafeValue(l.Leader.String()) + " in " + l.Region
}

// columns returns the headers that the replica table gains.
func (l *LeadershipStatus) columns() []string {
	switch {
	case l == nil:
		return nil
	case l.LagUnit == "":
		return []string{"ROLE"}
	}
	return []string{"ROLE", "LAG"}
}

func (l *LeadershipStatus) cells(style Style, id regions.ReplicaID) []string {
	if l == nil {
		return nil
	}
	role, lag := "-", "-"
	if at := slices.IndexFunc(l.Replicas, func(r ReplicaRole) bool { return r.ID == id }); at >= 0 {
		r := l.Replicas[at]
		if role = string(r.Role); r.Lag != nil && r.Role != leadership.Leader {
			lag = strconv.FormatInt(*r.Lag, 10)
		}
		if r.Lagging {
			lag = style.colourise(ansiYellow, lag+" (high)")
		}
	}
	return []string{role, lag}[:len(l.columns())]
}

func (l *LeadershipStatus) detailLines() []string {
	if l == nil {
		return nil
	}
	out := []string{l.deviation}
	if at := slices.IndexFunc(l.Replicas, func(r ReplicaRole) bool { return r.Error != "" }); at >= 0 {
		out = append(out, texts.SafeLine("the role of "+l.Replicas[at].ID.String()+" is unknown: "+l.Replicas[at].Error))
	}
	return out
}
