package database

import (
	"slices"
	"strings"
	"time"
)

// Membership states of a node (cockroachlabs.com, "Node Shutdown").
const (
	Active          = "active"
	Decommissioning = "decommissioning"
	Decommissioned  = "decommissioned"
)

// Copies is the number of range replicas on an active node.
const Copies = 52

// FreshVoters is the replication factor of a new database (pkg/config/zonepb, DefaultZoneConfig).
const FreshVoters = 3

// heardOfFor is how long an unreachable node's address stays in gossip (pkg/gossip, NodeDescriptorTTL).
const heardOfFor = 2 * time.Hour

// Membership returns the node's membership state.
func (m *Member) Membership() string {
	switch {
	case m.Left:
		return Decommissioned
	case !m.LeavesSince.IsZero():
		return Decommissioning
	}
	return Active
}

// Holds returns the number of range replicas assigned to the node, whether or not it is running.
func (m *Member) Holds(settings Settings, now time.Time) int {
	if m.Left || m.Dead(settings, now) || m.Draining && m.Emptied {
		return 0
	}
	if m.LeavesSince.IsZero() {
		return Copies
	}
	left := m.LeavesSince.Add(settings.HandOverFor).Sub(now)
	if left <= 0 {
		return 0
	}
	return int((Copies*left + settings.HandOverFor - 1) / settings.HandOverFor)
}

// HeardOf reports whether the other nodes still gossip this node's address.
func (m *Member) HeardOf(now time.Time) bool {
	return m.PodUID != "" || now.Sub(m.DownSince) < heardOfFor
}

// Blocked reports whether some range replicas could not be moved off the target nodes, and how many live nodes would remain. If fewer
// nodes than voters remain, a range needs the largest odd number of voters that fits, but at least three
// (pkg/kv/kvserver/allocator/allocatorimpl, GetNeededVoters).
func (v View) Blocked(leaving []*Member) (blocked bool, takers int) {
	staying, constrained := 0, v.database.RequiredRegion != ""
	for _, m := range v.database.Nodes() {
		if m.Membership() != Active || slices.Contains(leaving, m) {
			continue
		}
		staying++
		constrained = constrained && !slices.Contains(strings.Split(m.Locality, ","), "region="+v.database.RequiredRegion)
		if v.Live(m) {
			takers++
		}
	}
	needed := max(v.database.Voters, FreshVoters)
	if staying < needed {
		needed = max(staying-1+staying%2, FreshVoters)
	}
	return constrained || takers < needed && v.holdAny(leaving), takers
}

func (v View) holdAny(nodes []*Member) bool {
	return slices.ContainsFunc(nodes, func(m *Member) bool { return m.Holds(v.world.Settings, v.now) > 0 })
}

// Decommission starts moving range replicas off those nodes that are still active.
func (v View) Decommission(nodes []*Member) {
	for _, m := range nodes {
		if m.Membership() == Active {
			m.LeavesSince = v.now
		}
	}
}

// Dismiss marks the nodes decommissioned if none has range replicas left, and reports whether it did. The database never does this
// automatically.
func (v View) Dismiss(nodes []*Member) bool {
	if v.holdAny(nodes) {
		return false
	}
	for _, m := range nodes {
		m.Left = true
	}
	return true
}
