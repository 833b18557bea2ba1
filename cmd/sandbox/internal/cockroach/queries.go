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
	leadersPerNode = 17
	// shortOf is reported while the database is under-replicated.
	shortOf = 3
)

const null = "NULL"

const timeFormat = "2006-01-02 15:04:05.999999 +0000 UTC"

// statusHeaders returns the columns in the order of pkg/cli/node.go.
func statusHeaders(o options) []string {
	headers := []string{"id", "address", "sql_address", "build", "started_at", "updated_at", "locality", "is_available", "is_live"}
	if o.ranges || o.all {
		headers = append(headers, "replicas_leaders", "replicas_leaseholders", "ranges", "ranges_unavailable", "ranges_underreplicated")
	}
	if o.stats || o.all {
		headers = append(headers, "live_bytes", "key_bytes", "value_bytes", "intent_bytes", "system_bytes")
	}
	if o.decom || o.all {
		headers = append(headers, "gossiped_replicas", "is_decommissioning", "membership", "is_draining")
	}
	return headers
}

// nodeStatus implements `cockroach node status [ID]`.
func (c *Client) nodeStatus(o options, args []string) (string, error) {
	d, asked, err := c.dialSQL(o)
	if err != nil {
		return "", err
	}
	view := c.World.View(d, asked, c.Now)
	if len(args) > 1 {
		return "", errors.New("expected no arguments or a single node ID")
	}
	var rows [][]string
	for _, member := range d.Remembered() {
		shown := o.decom || o.all || listed(view, member)
		if shown && (len(args) == 0 || args[0] == strconv.Itoa(member.NodeID)) {
			rows = append(rows, c.statusRow(o, view, member))
		}
	}
	if len(args) == 1 && len(rows) == 0 {
		return "", fmt.Errorf("node %s doesn't exist", args[0])
	}
	return render(o.format, statusHeaders(o), rows)
}

// listed reports whether a node is shown without --decommission or --all.
func listed(view database.View, m *database.Member) bool {
	return m.Membership() == database.Active || view.Live(m)
}

func (c *Client) statusRow(o options, view database.View, m *database.Member) []string {
	live := view.Live(m)
	updated := c.Now
	if !live && !m.DownSince.IsZero() {
		updated = m.DownSince
	}
	row := []string{
		strconv.Itoa(m.NodeID), m.Address, m.Address, m.Build,
		m.StartedAt.UTC().Format(timeFormat), updated.UTC().Format(timeFormat),
		m.Locality, strconv.FormatBool(live), strconv.FormatBool(live),
	}
	if !m.HeardOf(c.Now) {
		row[1], row[2], row[3], row[4], row[6] = null, null, null, null, null
	}
	if o.ranges || o.all {
		leaders, short := 0, 0
		if live {
			leaders = leadersPerNode
			if view.UnderReplicated() {
				short = shortOf
			}
		}
		row = append(row, strconv.Itoa(leaders), strconv.Itoa(leaders), strconv.Itoa(database.Copies), "0", strconv.Itoa(short))
	}
	if o.stats || o.all {
		row = append(row, "1048576", "65536", "983040", "0", "16384")
	}
	if o.decom || o.all {
		row = append(append(row, c.gossiped(view, m)), membership(m)...)
	}
	return row
}

// nodeList implements `cockroach node ls`.
func (c *Client) nodeList(o options, _ []string) (string, error) {
	d, asked, err := c.dialSQL(o)
	if err != nil {
		return "", err
	}
	var rows [][]string
	for _, member := range d.Nodes() {
		if listed(c.World.View(d, asked, c.Now), member) {
			rows = append(rows, []string{strconv.Itoa(member.NodeID)})
		}
	}
	return render(o.format, []string{"id"}, rows)
}

// disks reports the same usage for every live node: 1 GB of 100 GB, and 5% CPU.
func (c *Client) disks(d *database.Database) [][]string {
	rows := [][]string{}
	for _, member := range d.Nodes() {
		if member.Live(c.Now) {
			rows = append(rows, []string{member.Address, "100000000000", "99000000000", "1000000000", "0.05"})
		}
	}
	return rows
}

// render formats rows as csv, tsv or table.
func render(format string, headers []string, rows [][]string) (string, error) {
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
