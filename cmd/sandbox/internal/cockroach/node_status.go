package cockroach

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

// Arbitrary range counts that every live node reports.
const (
	rangeLeadersPerNode = 17
	// underReplicatedRangesPerNode is reported while the database is under-replicated.
	underReplicatedRangesPerNode = 3
)

const sqlNull = "NULL"

const nodeStatusTimeFormat = "2006-01-02 15:04:05.999999 +0000 UTC"

// nodeStatusHeaders returns the columns in the order of pkg/cli/node.go.
func nodeStatusHeaders(o commandFlags) []string {
	headers := []string{"id", "address", "sql_address", "build", "started_at", "updated_at", "locality", "is_available", "is_live"}
	if o.ranges || o.all {
		headers = append(headers, "replicas_leaders", "replicas_leaseholders", "ranges", "ranges_unavailable", "ranges_underreplicated")
	}
	if o.stats || o.all {
		headers = append(headers, "live_bytes", "key_bytes", "value_bytes", "intent_bytes", "system_bytes")
	}
	if o.decommission || o.all {
		headers = append(headers, "gossiped_replicas", "is_decommissioning", "membership", "is_draining")
	}
	return headers
}

// runNodeStatus implements `cockroach node status [ID]`.
func (c *Client) runNodeStatus(o commandFlags, args []string) (string, error) {
	d, gateway, err := c.dialSQL(o)
	if err != nil {
		return "", err
	}
	view := c.Simulation.ViewFrom(d, gateway, c.Now)
	if len(args) > 1 {
		return "", errors.New("expected no arguments or a single node ID")
	}
	var rows [][]string
	for _, member := range d.NodesIncludingDecommissioned() {
		shown := o.decommission || o.all || isListedByDefault(view, member)
		if shown && (len(args) == 0 || args[0] == strconv.Itoa(member.NodeID)) {
			rows = append(rows, c.nodeStatusRow(o, view, member))
		}
	}
	if len(args) == 1 && len(rows) == 0 {
		return "", fmt.Errorf("node %s doesn't exist", args[0])
	}
	return formatRows(o.format, nodeStatusHeaders(o), rows)
}

// isListedByDefault reports whether a node is shown without --decommission or --all.
func isListedByDefault(view database.MemberView, m *database.Member) bool {
	return m.Membership() == database.MembershipActive || view.IsLive(m)
}

func (c *Client) nodeStatusRow(o commandFlags, view database.MemberView, m *database.Member) []string {
	live := view.IsLive(m)
	updated := c.Now
	if !live && !m.DownSince.IsZero() {
		updated = m.DownSince
	}
	row := []string{
		strconv.Itoa(m.NodeID), m.Address, m.Address, m.Build,
		m.StartedAt.UTC().Format(nodeStatusTimeFormat), updated.UTC().Format(nodeStatusTimeFormat),
		m.Locality, strconv.FormatBool(live), strconv.FormatBool(live),
	}
	if !m.IsInGossip(c.Now) {
		row[1], row[2], row[3], row[4], row[6] = sqlNull, sqlNull, sqlNull, sqlNull, sqlNull
	}
	if o.ranges || o.all {
		leaders, underReplicated := 0, 0
		if live {
			leaders = rangeLeadersPerNode
			if view.IsUnderReplicated() {
				underReplicated = underReplicatedRangesPerNode
			}
		}
		row = append(row, strconv.Itoa(leaders), strconv.Itoa(leaders), strconv.Itoa(database.RangeReplicasPerNode), "0",
			strconv.Itoa(underReplicated))
	}
	if o.stats || o.all {
		row = append(row, "1048576", "65536", "983040", "0", "16384")
	}
	if o.decommission || o.all {
		row = append(append(row, c.gossipedReplicasColumn(view, m)), membershipColumns(m)...)
	}
	return row
}

// runNodeList implements `cockroach node ls`.
func (c *Client) runNodeList(o commandFlags, _ []string) (string, error) {
	d, gateway, err := c.dialSQL(o)
	if err != nil {
		return "", err
	}
	var rows [][]string
	for _, member := range d.CurrentNodes() {
		if isListedByDefault(c.Simulation.ViewFrom(d, gateway, c.Now), member) {
			rows = append(rows, []string{strconv.Itoa(member.NodeID)})
		}
	}
	return formatRows(o.format, []string{"id"}, rows)
}

// storeUsageRows reports the same usage for every live node: 1 GB of 100 GB, and 5% CPU.
func (c *Client) storeUsageRows(d *database.Database) [][]string {
	rows := [][]string{}
	for _, member := range d.CurrentNodes() {
		if member.IsLive(c.Now) {
			rows = append(rows, []string{member.Address, "100000000000", "99000000000", "1000000000", "0.05"})
		}
	}
	return rows
}

// formatRows formats rows as csv, tsv or table.
func formatRows(format string, headers []string, rows [][]string) (string, error) {
	var out bytes.Buffer
	switch format {
	case "csv", "tsv":
		writer := csv.NewWriter(&out)
		if format == "tsv" {
			writer.Comma = '\t'
		}
		if err := writer.WriteAll(append([][]string{headers}, rows...)); err != nil {
			return "", fmt.Errorf("print the rows: %w", err)
		}
	case "table":
		writeTable(&out, headers, rows)
	default:
		return "", fmt.Errorf("invalid argument %q for \"--format\" flag: the sandbox supports csv, tsv and table", format)
	}
	return out.String(), nil
}

// writeTable writes a left-aligned table, as the real CLI does on a terminal.
func writeTable(out *bytes.Buffer, headers []string, rows [][]string) {
	widths := make([]int, len(headers))
	for _, row := range append([][]string{headers}, rows...) {
		for i, cell := range row {
			widths[i] = max(widths[i], len(cell))
		}
	}
	line := func(row []string) {
		for i, cell := range row {
			fmt.Fprintf(out, "  %-*s ", widths[i], cell)
			if i < len(row)-1 {
				out.WriteString("|")
			}
		}
		out.WriteString("\n")
	}
	line(headers)
	for i, width := range widths {
		out.WriteString(strings.Repeat("-", width+3))
		if i < len(widths)-1 {
			out.WriteString("+")
		}
	}
	out.WriteString("\n")
	for _, row := range rows {
		line(row)
	}
	plural := "s"
	if len(rows) == 1 {
		plural = ""
	}
	fmt.Fprintf(out, "(%d row%s)\n", len(rows), plural)
}
