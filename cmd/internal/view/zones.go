package view

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
)

// ZoneChanges holds the planned changes to one DNS zone on one server.
type ZoneChanges struct {
	Server    string         `json:"server"`
	Zone      string         `json:"zone"`
	Serial    uint32         `json:"serial"`
	Blind     string         `json:"blind,omitempty"` // what could not be read, if anything
	Changes   []dns.Change   `json:"changes"`
	Ownership int            `json:"ownership_changes"` // names for which only the ownership record changes
	Obstacles []dns.Obstacle `json:"obstacles,omitempty"`
	Edited    []dns.Edit     `json:"edited,omitempty"`
	Kept      []string       `json:"kept,omitempty"`
	Error     string         `json:"error,omitempty"` // why the zone cannot be read or changed
}

// ZonesDocument holds the planned changes to the DNS zones of all servers.
type ZonesDocument struct {
	Deployment string            `json:"deployment"`
	Zones      []ZoneChanges     `json:"zones"`
	Unread     map[string]string `json:"unread,omitempty"` // the error of each cluster
}

type zonesSummary struct {
	Create int `json:"create"`
	Update int `json:"update"`
	Delete int `json:"delete"`
}

func (d ZonesDocument) summary() zonesSummary {
	var out zonesSummary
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

func (d ZonesDocument) encoded(kind string) any {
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
		ZonesDocument
		Summary zonesSummary `json:"summary"`
	}{planner.FormatVersion, kind, d, d.summary()}
}

// ZonesJSON prints the plan as one document.
func ZonesJSON(w io.Writer, d ZonesDocument) error { return document(w, d.encoded("")) }

// ZonesLine prints the plan as the first JSON line of an apply.
func ZonesLine(w io.Writer, d ZonesDocument) error {
	return json.NewEncoder(w).Encode(d.encoded("dns-plan"))
}

// Zones prints each zone's changes, conflicts and read errors.
func Zones(w io.Writer, s Style, d ZonesDocument) {
	fmt.Fprintf(w, "%s\n", s.paint(bold, "DNS plan for "+d.Deployment))
	for _, z := range d.Zones {
		zone(w, s, z)
	}
	for _, cluster := range slices.Sorted(maps.Keys(d.Unread)) {
		fmt.Fprintln(w)
		s.note(w, fmt.Sprintf("cluster %s is unreachable, so its DNS records are left unchanged: %s", cluster, d.Unread[cluster]))
	}
	fmt.Fprintln(w)
	s.text(w, d.lastLine(), 0)
}

// lastLine summarises the changes and the problems that would remain.
func (d ZonesDocument) lastLine() string {
	total, ownership, blocked := d.summary(), 0, 0
	for _, z := range d.Zones {
		ownership += z.Ownership
		blocked += len(z.Obstacles)
	}
	names := count(blocked, "name", "names") + " cannot be published"
	failed := func(z ZoneChanges) bool { return z.Error != "" }
	switch {
	case len(d.Zones) > 0 && !slices.ContainsFunc(d.Zones, func(z ZoneChanges) bool { return !failed(z) }):
		return "No DNS zone can be updated; see the errors above."
	case slices.ContainsFunc(d.Zones, failed):
		return fmt.Sprintf("Some DNS zones cannot be updated; see the errors above. Record sets in the other zones: %s.", total)
	case total != (zonesSummary{}) && blocked > 0:
		return fmt.Sprintf("Record sets: %s. %s.", total, names)
	case total != (zonesSummary{}):
		return fmt.Sprintf("Record sets: %s.", total)
	case ownership > 0:
		return fmt.Sprintf("Record sets: no changes. TXT ownership records: %d to write.", ownership)
	case blocked > 0:
		return "No changes can be made: " + names + "; see the errors above."
	}
	if len(d.Unread) > 0 {
		return "No changes. The DNS zones match the reachable clusters."
	}
	return "No changes. The DNS zones match the clusters."
}

// String formats the counts.
func (s zonesSummary) String() string {
	return fmt.Sprintf("%d to create, %d to update, %d to delete", s.Create, s.Update, s.Delete)
}

func zone(w io.Writer, s Style, z ZoneChanges) {
	s.heading(w, fmt.Sprintf("DNS zone %s on %s", strings.TrimSuffix(z.Zone, "."), z.Server))
	if z.Error != "" {
		s.text(w, "  "+s.paint(red, strings.ReplaceAll(z.Error, "\n", " ")), 4)
		return
	}
	var rows [][]string
	for _, c := range z.Changes {
		rows = append(rows, []string{mark(s, string(c.Action)), strings.TrimSuffix(c.Name, "."), string(c.Type), becomes(s, c)})
	}
	s.table(w, rows)
	for _, o := range z.Obstacles {
		s.text(w, fmt.Sprintf("  %s %s cannot be published: %s", s.paint(red, "!"), strings.TrimSuffix(o.Name, "."), o.Why), 6)
	}
	for _, e := range z.Edited {
		has := "current value: "
		if e.Stays {
			has = "the record is left unchanged because its cluster could not be read. Current value: "
		}
		s.text(w, fmt.Sprintf("  %s %s was modified outside quorate; %s%s", s.paint(yellow, "!"),
			strings.TrimSuffix(e.Name, "."), has, found(e.Found)), 6)
	}
	if n := len(z.Kept); n > 0 {
		s.text(w, "  "+s.paint(faint, fmt.Sprintf("no pod is currently known for these DNS names, so their records are left unchanged: "+
			"%s", some(z.Kept))), 4)
	}
	if z.Ownership > 0 {
		s.text(w, "  "+s.paint(faint, "only the TXT ownership record changes for "+count(z.Ownership, "name", "names")), 4)
	}
	if z.Blind != "" {
		s.text(w, "  "+s.paint(yellow, "note:")+" "+z.Blind, 8)
	}
	if len(rows)+len(z.Obstacles)+len(z.Edited)+z.Ownership == 0 {
		fmt.Fprintln(w, "  "+s.paint(faint, "no changes"))
	}
}

func becomes(s Style, c dns.Change) string {
	before, after := values(c.Type, c.Before), values(c.Type, c.After)
	switch {
	case c.Action == dns.Update && c.Type == dns.TypeSRV && len(c.Before)+len(c.After) > shownServices:
		return renewed(c)
	case before == "":
		return after
	case after == "":
		return s.paint(faint, before)
	case before == after:
		return fmt.Sprintf("%s %s", after, s.paint(faint, fmt.Sprintf("(TTL %ds)", c.TTL)))
	}
	return s.paint(faint, before) + s.sign(" → ", " -> ") + after
}

// renewed counts the added and removed records of a large set.
func renewed(c dns.Change) string {
	var parts []string
	if n := len(without(c.After, c.Before)); n > 0 {
		parts = append(parts, fmt.Sprintf("%d added", n))
	}
	if n := len(without(c.Before, c.After)); n > 0 {
		parts = append(parts, fmt.Sprintf("%d removed", n))
	}
	if len(parts) == 0 {
		parts = append(parts, fmt.Sprintf("TTL %ds", c.TTL))
	}
	return count(len(c.After), "record", "records") + " (" + strings.Join(parts, ", ") + ")"
}

// More SRV records, each with a replica's name, would be too wide for the table.
const shownServices = 2

// values separates SRV records with commas, because they contain spaces.
func values(of dns.Type, all []string) string {
	switch {
	case of == dns.TypeSRV && len(all) > shownServices:
		return fmt.Sprintf("%d records", len(all))
	case of == dns.TypeSRV:
		return strings.Join(all, ", ")
	}
	return strings.Join(all, " ")
}

func found(sets []dns.RecordSet) string {
	var out []string
	for _, set := range sets {
		out = append(out, string(set.Type)+" "+values(set.Type, set.Values))
	}
	if len(out) == 0 {
		return "no records"
	}
	return strings.Join(out, ", ")
}

// some returns the first few names and the number of the others.
func some(names []string) string {
	const shown = 5
	out := make([]string, 0, shown)
	for _, name := range names[:min(shown, len(names))] {
		out = append(out, strings.TrimSuffix(name, "."))
	}
	text := strings.Join(out, ", ")
	if more := len(names) - shown; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// NameResult is the result of updating one DNS name. Error is empty on success.
type NameResult struct {
	Server string `json:"server"`
	Zone   string `json:"zone"`
	Name   string `json:"name"`
	Error  string `json:"error,omitempty"`
}

// NameResultsLines prints a line of JSON for every name, and one with the totals.
func NameResultsLines(w io.Writer, results []NameResult) error {
	encoder := json.NewEncoder(w)
	changed := 0
	for _, r := range results {
		line := struct {
			FormatVersion string `json:"format_version"`
			Type          string `json:"type"`
			NameResult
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

// NameResults prints the result for every name.
func NameResults(w io.Writer, s Style, results []NameResult) {
	fmt.Fprintln(w)
	changed := 0
	for _, r := range results {
		name := strings.TrimSuffix(r.Name, ".")
		if r.Error == "" {
			changed++
			fmt.Fprintf(w, "  %s %s\n", s.paint(green, s.sign("✓", "ok")), name)
			continue
		}
		s.text(w, fmt.Sprintf("  %s %s: %s", s.paint(red, "!"), name, r.Error), 6)
	}
	fmt.Fprintln(w)
	s.text(w, fmt.Sprintf("DNS names: %d updated, %d failed.", changed, len(results)-changed), 0)
}
