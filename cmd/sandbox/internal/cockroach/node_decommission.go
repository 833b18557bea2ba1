package cockroach

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

// lookupNodesByID connects to the gateway node and returns its view of the database, and the nodes with the given IDs.
func (c *Client) lookupNodesByID(o commandFlags, ids []string) (database.MemberView, []*database.Member, error) {
	if len(ids) == 0 {
		return database.MemberView{}, nil, errors.New("no node ID specified")
	}
	d, gateway, err := c.dialSQL(o)
	if err == nil {
		err = o.verifyClusterName(gateway)
	}
	if err != nil {
		return database.MemberView{}, nil, err
	}
	var nodes []*database.Member
	all := d.NodesIncludingDecommissioned()
	for _, id := range ids {
		at := slices.IndexFunc(all, func(m *database.Member) bool { return strconv.Itoa(m.NodeID) == id })
		if at < 0 {
			return database.MemberView{}, nil, errors.New("node does not exist")
		}
		nodes = append(nodes, all[at])
	}
	return c.Simulation.ViewFrom(d, gateway, c.Now), nodes, nil
}

// verifyClusterName fails unless the command repeats the node's --cluster-name or disables that check
// (cockroachlabs.com, "cockroach node").
func (o commandFlags) verifyClusterName(m *database.Member) error {
	if o.clusterName == m.ClusterName || o.clusterName != "" && o.skipClusterNameCheck {
		return nil
	}
	return fmt.Errorf("the cluster name %q does not match the node's %q", o.clusterName, m.ClusterName)
}

// runNodeDrain implements `cockroach node drain ID`.
func (c *Client) runNodeDrain(o commandFlags, ids []string) (string, error) {
	_, nodes, err := c.lookupNodesByID(o, ids)
	if err != nil {
		return "", err
	}
	nodes[0].Draining, c.Changed = true, true
	return "ok\n", nil
}

// runNodeDecommission implements `cockroach node decommission ID… --wait=none`. Each call checks that all range replicas can be moved,
// unless --checks=skip is set. Only a call that finds no replicas left marks the nodes decommissioned (pkg/cli/node.go,
// runDecommissionNodeImpl).
func (c *Client) runNodeDecommission(o commandFlags, ids []string) (string, error) {
	if !slices.Contains([]string{"enabled", "strict", "skip"}, o.checks) {
		return "", fmt.Errorf("invalid argument %q for \"--checks\" flag", o.checks)
	}
	if o.wait != "none" && !o.dryRun {
		return "", errors.New("the sandbox's simulated database supports only --wait=none: repeat the command until the nodes are " +
			"decommissioned")
	}
	view, nodes, err := c.lookupNodesByID(o, ids)
	if err != nil {
		return "", err
	}
	blocked, liveTargets := view.IsDecommissionBlocked(nodes)
	stalled := blocked && o.checks == "skip"
	if blocked = blocked && !stalled; !blocked && !o.dryRun {
		view.StartDecommission(nodes)
		c.Changed = true
	}
	var rows [][]string
	for _, m := range nodes {
		rows = append(rows, append(c.decommissionRow(view, m), c.decommissionReadinessColumns(m, blocked)...))
	}
	out, err := formatRows(o.format, append(decommissionHeaders(), "readiness", "blocking_ranges"), rows)
	switch {
	case err != nil:
		return "", err
	case blocked:
		c.stderrPrefix = fmt.Sprintf("\nranges blocking decommission detected\nn%d has %d replicas blocked with error: "+
			"\"0 of %d live stores are "+
			"able to take a new replica for the range; likely not enough nodes in cluster\"\n\n", nodes[0].NodeID,
			database.RangeReplicasPerNode, liveTargets)
		return out, errors.New("Cannot decommission nodes.") //nolint:revive,staticcheck // CockroachDB's exact message
	case !o.dryRun && !stalled && view.FinishDecommission(nodes):
		out += "\nNo more data reported on target nodes.\n"
	}
	return out, nil
}

// decommissionReadinessColumns returns the pre-check columns readiness and blocking_ranges.
func (c *Client) decommissionReadinessColumns(m *database.Member, blocked bool) []string {
	switch {
	case m.Decommissioned:
		return []string{"already decommissioned", "0"}
	case blocked:
		return []string{"allocation errors", strconv.Itoa(m.RangeReplicaCount(c.Simulation.Settings, c.Now))}
	}
	return []string{"ready", "0"}
}

// runNodeRecommission implements `cockroach node recommission ID…`. It updates the nodes in order, and fails at the first decommissioned
// one.
func (c *Client) runNodeRecommission(o commandFlags, ids []string) (string, error) {
	view, nodes, err := c.lookupNodesByID(o, ids)
	if err != nil {
		return "", err
	}
	var rows [][]string
	for _, m := range nodes {
		if m.Decommissioned {
			return "", fmt.Errorf("can only recommission a decommissioning node; n%d found to be decommissioned", m.NodeID)
		}
		m.Emptied = m.Draining && m.RangeReplicaCount(c.Simulation.Settings, c.Now) == 0
		m.DecommissionStartedAt, c.Changed = time.Time{}, true
		rows = append(rows, c.decommissionRow(view, m))
	}
	return formatRows(o.format, decommissionHeaders(), rows)
}

func decommissionHeaders() []string {
	return []string{"id", "is_live", "replicas", "is_decommissioning", "membership", "is_draining"}
}

// decommissionRow takes the replica count from the ranges, so it is also correct for a node that is down.
func (c *Client) decommissionRow(view database.MemberView, m *database.Member) []string {
	return append([]string{
		strconv.Itoa(m.NodeID), strconv.FormatBool(view.IsLive(m)),
		strconv.Itoa(m.RangeReplicaCount(c.Simulation.Settings, c.Now)),
	},
		membershipColumns(m)...)
}

// membershipColumns returns the columns is_decommissioning, membership and is_draining.
func membershipColumns(m *database.Member) []string {
	return []string{
		strconv.FormatBool(m.Membership() != database.MembershipActive), m.Membership(),
		strconv.FormatBool(m.Decommissioned || m.Draining),
	}
}

// gossipedReplicasColumn returns the replica count that the node itself gossips: 0 while it is unreachable, regardless of its data.
func (c *Client) gossipedReplicasColumn(view database.MemberView, m *database.Member) string {
	switch {
	case !m.IsInGossip(c.Now):
		return sqlNull
	case !view.IsLive(m):
		return "0"
	}
	return strconv.Itoa(m.RangeReplicaCount(c.Simulation.Settings, c.Now))
}

// queryMemberList simulates the join of gossiped liveness with the node status records, which are kept until a node is decommissioned.
func (c *Client) queryMemberList(d *database.Database, gateway *database.Member, format string) (string, error) {
	view := c.Simulation.ViewFrom(d, gateway, c.Now)
	var rows [][]string
	for _, m := range d.NodesIncludingDecommissioned() {
		address := m.Address
		if m.Decommissioned && !m.IsInGossip(c.Now) {
			address = sqlNull
		}
		rows = append(rows, []string{
			strconv.Itoa(m.NodeID), address, formatSQLBool(view.IsLive(m)), c.gossipedReplicasColumn(view, m),
			m.Membership(),
		})
	}
	return formatRows(format, []string{"id", "address", "is_live", "gossiped_replicas", "membership"}, rows)
}
