package cockroach

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

// named connects to the gateway node and returns its view of the database, and the nodes with the given IDs.
func (c *Client) named(o options, ids []string) (database.View, []*database.Member, error) {
	if len(ids) == 0 {
		return database.View{}, nil, errors.New("no node ID specified")
	}
	d, asked, err := c.dialSQL(o)
	if err == nil {
		err = o.verifyClusterName(asked)
	}
	if err != nil {
		return database.View{}, nil, err
	}
	var nodes []*database.Member
	all := d.Remembered()
	for _, id := range ids {
		at := slices.IndexFunc(all, func(m *database.Member) bool { return strconv.Itoa(m.NodeID) == id })
		if at < 0 {
			return database.View{}, nil, errors.New("node does not exist")
		}
		nodes = append(nodes, all[at])
	}
	return c.World.View(d, asked, c.Now), nodes, nil
}

// verifyClusterName fails unless the command repeats the node's --cluster-name or disables that check
// (cockroachlabs.com, "cockroach node").
func (o options) verifyClusterName(m *database.Member) error {
	if o.clusterName == m.ClusterName || o.clusterName != "" && o.anyClusterName {
		return nil
	}
	return fmt.Errorf("the cluster name %q does not match the node's %q", o.clusterName, m.ClusterName)
}

// drain implements `cockroach node drain ID`.
func (c *Client) drain(o options, ids []string) (string, error) {
	_, nodes, err := c.named(o, ids)
	if err != nil {
		return "", err
	}
	nodes[0].Draining, c.Changed = true, true
	return "ok\n", nil
}

// decommission implements `cockroach node decommission ID… --wait=none`. Each call checks that all range replicas can be moved, unless
// --checks=skip is set. Only a call that finds no replicas left marks the nodes decommissioned (pkg/cli/node.go,
// runDecommissionNodeImpl).
func (c *Client) decommission(o options, ids []string) (string, error) {
	if !slices.Contains([]string{"enabled", "strict", "skip"}, o.checks) {
		return "", fmt.Errorf("invalid argument %q for \"--checks\" flag", o.checks)
	}
	if o.wait != "none" && !o.dryRun {
		return "", errors.New("the sandbox's simulated database supports only --wait=none: repeat the command until the nodes are " +
			"decommissioned")
	}
	view, nodes, err := c.named(o, ids)
	if err != nil {
		return "", err
	}
	blocked, takers := view.Blocked(nodes)
	stalled := blocked && o.checks == "skip"
	if blocked = blocked && !stalled; !blocked && !o.dryRun {
		view.Decommission(nodes)
		c.Changed = true
	}
	var rows [][]string
	for _, m := range nodes {
		rows = append(rows, append(c.leavingRow(view, m), c.readiness(m, blocked)...))
	}
	out, err := render(o.format, append(leavingHeaders(), "readiness", "blocking_ranges"), rows)
	switch {
	case err != nil:
		return "", err
	case blocked:
		c.remarks = fmt.Sprintf("\nranges blocking decommission detected\nn%d has %d replicas blocked with error: "+
			"\"0 of %d live stores are "+
			"able to take a new replica for the range; likely not enough nodes in cluster\"\n\n", nodes[0].NodeID, database.Copies, takers)
		return out, errors.New("Cannot decommission nodes.") //nolint:revive,staticcheck // the binary's words
	case !o.dryRun && !stalled && view.Dismiss(nodes):
		out += "\nNo more data reported on target nodes.\n"
	}
	return out, nil
}

// readiness returns the pre-check columns readiness and blocking_ranges.
func (c *Client) readiness(m *database.Member, blocked bool) []string {
	switch {
	case m.Left:
		return []string{"already decommissioned", "0"}
	case blocked:
		return []string{"allocation errors", strconv.Itoa(m.Holds(c.World.Settings, c.Now))}
	}
	return []string{"ready", "0"}
}

// recommission implements `cockroach node recommission ID…`. It updates the nodes in order, and fails at the first decommissioned one.
func (c *Client) recommission(o options, ids []string) (string, error) {
	view, nodes, err := c.named(o, ids)
	if err != nil {
		return "", err
	}
	var rows [][]string
	for _, m := range nodes {
		if m.Left {
			return "", fmt.Errorf("can only recommission a decommissioning node; n%d found to be decommissioned", m.NodeID)
		}
		m.Emptied = m.Draining && m.Holds(c.World.Settings, c.Now) == 0
		m.LeavesSince, c.Changed = time.Time{}, true
		rows = append(rows, c.leavingRow(view, m))
	}
	return render(o.format, leavingHeaders(), rows)
}

func leavingHeaders() []string {
	return []string{"id", "is_live", "replicas", "is_decommissioning", "membership", "is_draining"}
}

// leavingRow takes the replica count from the ranges, so it is also correct for a node that is down.
func (c *Client) leavingRow(view database.View, m *database.Member) []string {
	return append([]string{strconv.Itoa(m.NodeID), strconv.FormatBool(view.Live(m)), strconv.Itoa(m.Holds(c.World.Settings, c.Now))},
		membership(m)...)
}

// membership returns the columns is_decommissioning, membership and is_draining.
func membership(m *database.Member) []string {
	return []string{strconv.FormatBool(m.Membership() != database.Active), m.Membership(), strconv.FormatBool(m.Left || m.Draining)}
}

// gossiped returns the replica count that the node itself gossips: 0 while it is unreachable, regardless of its data.
func (c *Client) gossiped(view database.View, m *database.Member) string {
	switch {
	case !m.HeardOf(c.Now):
		return null
	case !view.Live(m):
		return "0"
	}
	return strconv.Itoa(m.Holds(c.World.Settings, c.Now))
}

// members simulates the join of gossiped liveness with the node status records, which are kept until a node is decommissioned.
func (c *Client) members(d *database.Database, asked *database.Member, format string) (string, error) {
	view := c.World.View(d, asked, c.Now)
	var rows [][]string
	for _, m := range d.Remembered() {
		address := m.Address
		if m.Left && !m.HeardOf(c.Now) {
			address = null
		}
		rows = append(rows, []string{strconv.Itoa(m.NodeID), address, truth(view.Live(m)), c.gossiped(view, m), m.Membership()})
	}
	return render(format, []string{"id", "address", "is_live", "gossiped_replicas", "membership"}, rows)
}
