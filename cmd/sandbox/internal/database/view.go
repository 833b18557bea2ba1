package database

import (
	"slices"
	"time"
)

// View is a database as one of its members observes it at a given time.
type View struct {
	world    *World
	database *Database
	from     *Member // nil for an observer that can reach all nodes
	now      time.Time
}

// View returns the database as observed by the member from, which may be nil.
func (w *World) View(d *Database, from *Member, now time.Time) View { return View{w, d, from, now} }

func (w *World) apart(a, b *Member) bool {
	return a != b && w.Apart != nil && w.Apart(a.Replica, b.Replica)
}

// Live reports whether the node is live and reachable from the observer.
func (v View) Live(m *Member) bool {
	return m.Live(v.now) && (v.from == nil || !v.world.apart(v.from, m))
}

// Quorate reports whether a majority of the nodes with range replicas are live.
func (v View) Quorate() bool {
	live, all := 0, 0
	for _, member := range v.database.Members {
		if member.NodeID == 0 || member.Holds(v.world.Settings, v.now) == 0 {
			continue
		}
		all++
		if v.Live(member) {
			live++
		}
	}
	return live*2 > all
}

// UnderReplicated reports whether a node is down and not yet replaced, or has just restarted and is still catching up.
func (v View) UnderReplicated() bool {
	settings := v.world.Settings
	return slices.ContainsFunc(v.database.Members, func(m *Member) bool {
		switch {
		case m.NodeID == 0 || m.Holds(settings, v.now) == 0:
			return false
		case !v.Live(m):
			return true
		}
		return m.Rejoined && v.now.Before(m.ReadyAt.Add(settings.UnderReplicatedFor))
	})
}
