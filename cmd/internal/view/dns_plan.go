package view

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// DNSZoneChanges holds the planned changes to one DNS zone on one server.
type DNSZoneChanges struct {
	Server     string             `json:"server"`
	Zone       string             `json:"zone"`
	Serial     uint32             `json:"serial"`
	UnreadNote string             `json:"blind,omitempty"` // what could not be read, if anything
	Changes    []dns.Change       `json:"changes"`
	Ownership  int                `json:"ownership_changes"` // names for which only the ownership record changes
	Obstacles  []dns.Obstacle     `json:"obstacles,omitempty"`
	Edited     []dns.ExternalEdit `json:"edited,omitempty"`
	Kept       []string           `json:"kept,omitempty"`
	Error      string             `json:"error,omitempty"` // why the zone cannot be read or changed
}

// DNSPlan holds the planned changes to the DNS zones of all servers.
type DNSPlan struct {
	Deployment  string            `json:"deployment"`
	Zones       []DNSZoneChanges  `json:"zones"`
	Unreachable map[string]string `json:"unread,omitempty"` // the error of each cluster
}

type recordSetCounts struct {
	Create int `json:"create"`
	Update int `json:"update"`
	Delete int `json:"delete"`
}

func (d DNSPlan) countChanges() recordSetCounts {
	var out recordSetCounts
	for _, z := range d.Zones {
		for _, c := range z.Changes {
			switch c.Action {
			case dns.Create:
				out.Create++
			case dns.Delete:
				out.Delete++
			default:
				out.Update++
			}
		}
	}
	return out
}

func (d DNSPlan) jsonDocument(kind string) any {
	for i, z := range d.Zones {
		if z.Changes == nil {
			d.Zones[i].Changes = []dns.Change{}
		}
		for j, e := range z.Edited {
			if e.Found == nil {
				z.Edited[j].Found = []dns.RecordSet{}
			}
		}
	}
	return struct {
		FormatVersion string `json:"format_version"`
		Type          string `json:"type,omitempty"`
		DNSPlan
		Summary recordSetCounts `json:"summary"`
	}{planner.FormatVersion, kind, d, d.countChanges()}
}

// WriteDNSPlanJSON prints the plan as one document.
func WriteDNSPlanJSON(w io.Writer, d DNSPlan) error { return writeJSONDocument(w, d.jsonDocument("")) }

// WriteDNSPlanJSONLine prints the plan as the first JSON line of an apply.
func WriteDNSPlanJSONLine(w io.Writer, d DNSPlan) error {
	return json.NewEncoder(w).Encode(d.jsonDocument("dns-plan"))
}

// WriteDNSPlan prints each zone's changes, conflicts and read errors.
func WriteDNSPlan(w io.Writer, s Style, d DNSPlan) {
	fmt.Fprintf(w, "%s\n", s.colourise(ansiBold, "DNS plan for "+d.Deployment))
	for _, z := range d.Zones {
		writeZoneChanges(w, s, z)
	}
	for _, cluster := range slices.Sorted(maps.Keys(d.Unreachable)) {
		fmt.Fprintln(w)
		s.writeNote(w, fmt.Sprintf("cluster %s is unreachable, so its DNS records are left unchanged: %s", cluster, d.Unreachable[cluster]))
	}
	fmt.Fprintln(w)
	s.writeWrapped(w, d.summaryLine(), 0)
}

// summaryLine summarises the changes and the problems that would remain.
func (d DNSPlan) summaryLine() string {
	total, ownership, blocked := d.countChanges(), 0, 0
	for _, z := range d.Zones {
		ownership += z.Ownership
		blocked += len(z.Obstacles)
	}
	names := texts.CountAs(blocked, "name", "names") + " cannot be published"
	failed := func(z DNSZoneChanges) bool { return z.Error != "" }
	switch {
	case len(d.Zones) > 0 && !slices.ContainsFunc(d.Zones, func(z DNSZoneChanges) bool { return !failed(z) }):
		return "No DNS zone can be updated; see the errors above."
	case slices.ContainsFunc(d.Zones, failed):
		return fmt.Sprintf("Some DNS zones cannot be updated; see the errors above. Record sets in the other zones: %s.", total)
	case total != (recordSetCounts{}) && blocked > 0:
		return fmt.Sprintf("Record sets: %s. %s.", total, names)
	case total != (recordSetCounts{}):
		return fmt.Sprintf("Record sets: %s.", total)
	case ownership > 0:
		return fmt.Sprintf("Record sets: no changes. TXT ownership records: %d to write.", ownership)
	case blocked > 0:
		return "No changes can be made: " + names + "; see the errors above."
	}
	if len(d.Unreachable) > 0 {
		return "No changes. The DNS zones match the reachable clusters."
	}
	return "No changes. The DNS zones match the clusters."
}

// String formats the counts.
func (s recordSetCounts) String() string {
	return fmt.Sprintf("%d to create, %d to update, %d to delete", s.Create, s.Update, s.Delete)
}

func writeZoneChanges(w io.Writer, s Style, z DNSZoneChanges) {
	s.writeHeading(w, fmt.Sprintf("DNS zone %s on %s", strings.TrimSuffix(z.Zone, "."), z.Server))
	if z.Error != "" {
		s.writeWrapped(w, "  "+s.colourise(ansiRed, strings.ReplaceAll(z.Error, "\n", " ")), 4)
		return
	}
	var rows [][]string
	for _, c := range z.Changes {
		rows = append(rows, []string{
			formatAction(s, string(c.Action)), strings.TrimSuffix(c.Name, "."), string(c.Type),
			describeRecordSetChange(s, c),
		})
	}
	s.writeIndentedTable(w, rows)
	for _, o := range z.Obstacles {
		s.writeWrapped(w, fmt.Sprintf("  %s %s cannot be published: %s", s.colourise(ansiRed, "!"), strings.TrimSuffix(o.Name, "."),
			o.Why), 6)
	}
	for _, e := range z.Edited {
		has := "current value: "
		if e.Stays {
			has = "the record is left unchanged because its cluster could not be read. Current value: "
		}
		s.writeWrapped(w, fmt.Sprintf("  %s %s was modified outside quorate; %s%s", s.colourise(ansiYellow, "!"),
			strings.TrimSuffix(e.Name, "."), has, formatRecordSets(e.Found)), 6)
	}
	if n := len(z.Kept); n > 0 {
		s.writeWrapped(w, "  "+s.colourise(ansiFaint, fmt.Sprintf("no pod is currently known for these DNS names, so their records are "+
			"left unchanged: "+
			"%s", abbreviateDNSNames(z.Kept))), 4)
	}
	if z.Ownership > 0 {
		s.writeWrapped(w, "  "+s.colourise(ansiFaint, "only the TXT ownership record changes for "+texts.CountAs(z.Ownership, "name",
			"names")), 4)
	}
	if z.UnreadNote != "" {
		s.writeWrapped(w, "  "+s.colourise(ansiYellow, "note:")+" "+z.UnreadNote, 8)
	}
	if len(rows)+len(z.Obstacles)+len(z.Edited)+z.Ownership == 0 {
		fmt.Fprintln(w, "  "+s.colourise(ansiFaint, "no changes"))
	}
}

func describeRecordSetChange(s Style, c dns.Change) string {
	before, after := formatRecordValues(c.Type, c.Before), formatRecordValues(c.Type, c.After)
	switch {
	case c.Action == dns.Update && c.Type == dns.TypeSRV && len(c.Before)+len(c.After) > maxSRVRecordsShown:
		return summariseRecordSetChange(c)
	case before == "":
		return after
	case after == "":
		return s.colourise(ansiFaint, before)
	case before == after:
		return fmt.Sprintf("%s %s", after, s.colourise(ansiFaint, fmt.Sprintf("(TTL %ds)", c.TTL)))
	}
	return s.colourise(ansiFaint, before) + s.symbol(" → ", " -> ") + after
}

// summariseRecordSetChange counts the added and removed records of a large set.
func summariseRecordSetChange(c dns.Change) string {
	var parts []string
	if n := len(lists.Difference(c.After, c.Before)); n > 0 {
		parts = append(parts, fmt.Sprintf("%d added", n))
	}
	if n := len(lists.Difference(c.Before, c.After)); n > 0 {
		parts = append(parts, fmt.Sprintf("%d removed", n))
	}
	if len(parts) == 0 {
		parts = append(parts, fmt.Sprintf("TTL %ds", c.TTL))
	}
	return texts.CountAs(len(c.After), "record", "records") + " (" + strings.Join(parts, ", ") + ")"
}

// More SRV records, each with a replica's name, would be too wide for the table.
const maxSRVRecordsShown = 2

// formatRecordValues separates SRV records with commas, because they contain spaces.
func formatRecordValues(recordType dns.Type, all []string) string {
	switch {
	case recordType == dns.TypeSRV && len(all) > maxSRVRecordsShown:
		return fmt.Sprintf("%d records", len(all))
	case recordType == dns.TypeSRV:
		return strings.Join(all, ", ")
	}
	return strings.Join(all, " ")
}

func formatRecordSets(sets []dns.RecordSet) string {
	out := lists.Map(sets, func(set dns.RecordSet) string {
		return string(set.Type) + " " + formatRecordValues(set.Type, set.Values)
	})
	if len(out) == 0 {
		return "no records"
	}
	return strings.Join(out, ", ")
}

// abbreviateDNSNames returns the first few names and the number of the others.
func abbreviateDNSNames(names []string) string {
	const shown = 5
	out := lists.Map(names[:min(shown, len(names))], func(name string) string { return strings.TrimSuffix(name, ".") })
	text := strings.Join(out, ", ")
	if more := len(names) - shown; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// DNSUpdateResult is the result of updating one DNS name. Error is empty on success.
type DNSUpdateResult struct {
	Server string `json:"server"`
	Zone   string `json:"zone"`
	Name   string `json:"name"`
	Error  string `json:"error,omitempty"`
}

// WriteDNSUpdateJSONLines prints a line of JSON for every name, and one with the totals.
func WriteDNSUpdateJSONLines(w io.Writer, results []DNSUpdateResult) error {
	encoder := json.NewEncoder(w)
	changed := 0
	for _, r := range results {
		line := struct {
			FormatVersion string `json:"format_version"`
			Type          string `json:"type"`
			DNSUpdateResult
			Changed bool `json:"changed"`
		}{planner.FormatVersion, "dns-name", r, r.Error == ""}
		if r.Error == "" {
			changed++
		}
		if err := encoder.Encode(line); err != nil {
			return err
		}
	}
	return encoder.Encode(struct {
		FormatVersion string `json:"format_version"`
		Type          string `json:"type"`
		Changed       int    `json:"changed"`
		Failed        int    `json:"failed"`
	}{planner.FormatVersion, "dns-end", changed, len(results) - changed})
}

// WriteDNSUpdateResults prints the result for every name.
func WriteDNSUpdateResults(w io.Writer, s Style, results []DNSUpdateResult) {
	fmt.Fprintln(w)
	changed := 0
	for _, r := range results {
		name := strings.TrimSuffix(r.Name, ".")
		if r.Error == "" {
			changed++
			fmt.Fprintf(w, "  %s %s\n", s.colourise(ansiGreen, s.symbol("✓", "ok")), name)
			continue
		}
		s.writeWrapped(w, fmt.Sprintf("  %s %s: %s", s.colourise(ansiRed, "!"), name, r.Error), 6)
	}
	fmt.Fprintln(w)
	s.writeWrapped(w, fmt.Sprintf("DNS names: %d updated, %d failed.", changed, len(results)-changed), 0)
}
