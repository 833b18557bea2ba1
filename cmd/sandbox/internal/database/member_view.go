package database

import (
	"slices"
	"time"
)

// MemberView is a database as one of its members observes it at a given time.
type MemberView struct {
	simulation *Simulation
	database   *Database
	observer   *Member // nil for an observer that can reach all nodes
	now        time.Time
}

// ViewFrom returns the database as observed by the member from, which may be nil.
func (w *Simulation) ViewFrom(d *Database, from *Member, now time.Time) MemberView {
	return MemberView{w, d, from, now}
}

func (w *Simulation) arePartitioned(a, b *Member) bool {
	return a != b && w.IsPartitioned != nil && w.IsPartitioned(a.Replica, b.Replica)
}

// IsLive reports whether the node is live and reachable from the observer.
func (v MemberView) IsLive(m *Member) bool {
	return m.IsLive(v.now) && (v.observer == nil || !v.simulation.arePartitioned(v.observer, m))
}

// HasQuorum reports whether a majority of the nodes with range replicas are live.
func (v MemberView) HasQuorum() bool {
	live, all := 0, 0
	for _, member := range v.database.Members {
		if member.NodeID == 0 || member.RangeReplicaCount(v.simulation.Settings, v.now) == 0 {
			continue
		}
		all++
		if v.IsLive(member) {
			live++
		}
	}
	return live*2 > all
}

// IsUnderReplicated reports whether a node is down and not yet replaced, or has just restarted and is still catching up.
func (v MemberView) IsUnderReplicated() bool {
	settings := v.simulation.Settings
	return slices.ContainsFunc(v.database.Members, func(m *Member) bool {
		switch {
		case m.NodeID == 0 || m.RangeReplicaCount(settings, v.now) == 0:
			return false
		case !v.IsLive(m):
			return true
		}
		return m.Rejoined && v.now.Before(m.ReadyAt.Add(settings.UnderReplicatedFor))
	})
}
