package database

import (
	"slices"
	"strings"
	"time"
)

// Membership states of a node (cockroachlabs.com, "Node Shutdown").
const (
	MembershipActive          = "active"
	MembershipDecommissioning = "decommissioning"
	MembershipDecommissioned  = "decommissioned"
)

// RangeReplicasPerNode is the number of range replicas on an active node.
const RangeReplicasPerNode = 52

// DefaultVoterCount is the replication factor of a new database (pkg/config/zonepb, DefaultZoneConfig).
const DefaultVoterCount = 3

// gossipNodeDescriptorTTL is how long an unreachable node's address stays in gossip (pkg/gossip, NodeDescriptorTTL).
const gossipNodeDescriptorTTL = 2 * time.Hour

// Membership returns the node's membership state.
func (m *Member) Membership() string {
	switch {
	case m.Decommissioned:
		return MembershipDecommissioned
	case !m.DecommissionStartedAt.IsZero():
		return MembershipDecommissioning
	}
	return MembershipActive
}

// RangeReplicaCount returns the number of range replicas assigned to the node, whether or not it is running.
func (m *Member) RangeReplicaCount(settings Settings, now time.Time) int {
	if m.Decommissioned || m.IsDead(settings, now) || m.Draining && m.Emptied {
		return 0
	}
	if m.DecommissionStartedAt.IsZero() {
		return RangeReplicasPerNode
	}
	remaining := m.DecommissionStartedAt.Add(settings.DecommissionDuration).Sub(now)
	if remaining <= 0 {
		return 0
	}
	return int((RangeReplicasPerNode*remaining + settings.DecommissionDuration - 1) / settings.DecommissionDuration)
}

// IsInGossip reports whether the other nodes still gossip this node's address.
func (m *Member) IsInGossip(now time.Time) bool {
	return m.PodUID != "" || now.Sub(m.DownSince) < gossipNodeDescriptorTTL
}

// IsDecommissionBlocked reports whether some range replicas could not be moved off the target nodes, and how many live nodes would
// remain. If fewer nodes than voters remain, a range needs the largest odd number of voters that fits, but at least three
// (pkg/kv/kvserver/allocator/allocatorimpl, GetNeededVoters).
func (v MemberView) IsDecommissionBlocked(targets []*Member) (blocked bool, liveRemaining int) {
	remaining, violatesConstraint := 0, v.database.RequiredRegion != ""
	for _, m := range v.database.CurrentNodes() {
		if m.Membership() != MembershipActive || slices.Contains(targets, m) {
			continue
		}
		remaining++
		violatesConstraint = violatesConstraint && !slices.Contains(strings.Split(m.Locality, ","), "region="+v.database.RequiredRegion)
		if v.IsLive(m) {
			liveRemaining++
		}
	}
	needed := max(v.database.Voters, DefaultVoterCount)
	if remaining < needed {
		needed = max(remaining-1+remaining%2, DefaultVoterCount)
	}
	return violatesConstraint || liveRemaining < needed && v.anyHasRangeReplicas(targets), liveRemaining
}

func (v MemberView) anyHasRangeReplicas(nodes []*Member) bool {
	return slices.ContainsFunc(nodes, func(m *Member) bool { return m.RangeReplicaCount(v.simulation.Settings, v.now) > 0 })
}

// StartDecommission starts moving range replicas off those nodes that are still active.
func (v MemberView) StartDecommission(nodes []*Member) {
	for _, m := range nodes {
		if m.Membership() == MembershipActive {
			m.DecommissionStartedAt = v.now
		}
	}
}

// FinishDecommission marks the nodes decommissioned if none has range replicas left, and reports whether it did. The database never does
// this automatically.
func (v MemberView) FinishDecommission(nodes []*Member) bool {
	if v.anyHasRangeReplicas(nodes) {
		return false
	}
	for _, m := range nodes {
		m.Decommissioned = true
	}
	return true
}
