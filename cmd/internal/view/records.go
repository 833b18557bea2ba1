package view

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
)

// Records prints record sets in the format of a zone file (RFC 1035 §5), one line per record. Names are absolute, or, if those
// do not fit the terminal, relative to the zone that $ORIGIN names. A comment names each cluster that does not answer, since
// people who read the file later could not know.
func Records(w io.Writer, s Style, zone string, records []dns.RecordSet, unread map[string]string) {
	for _, cluster := range slices.Sorted(maps.Keys(unread)) {
		fmt.Fprintf(w, "; cluster %s is unreachable: its records are omitted\n", cluster)
	}
	rows := recordRows(records, func(name string) string { return name })
	if len(rows) == 0 && len(unread) > 0 {
		return
	}
	if len(rows) == 0 {
		fmt.Fprintln(w, "; no replica has a pod IP yet")
		return
	}
	if s.Width > 0 && lineWidth(rows) > s.Width {
		zone = dns.Canonical(zone)
		fmt.Fprintf(w, "$ORIGIN %s\n", zone)
		rows = recordRows(records, func(name string) string { return relative(name, zone) })
	}
	plainTable(w, rows)
}

func recordRows(records []dns.RecordSet, name func(string) string) [][]string {
	var rows [][]string
	for _, r := range records {
		for _, value := range r.Values {
			if r.Type == dns.TypeSRV {
				i := strings.LastIndexByte(value, ' ') + 1
				value = value[:i] + name(value[i:])
			}
			rows = append(rows, []string{name(r.Name), strconv.Itoa(r.TTL), "IN", string(r.Type), value})
		}
	}
	return rows
}

// relative returns a name as it is written below $ORIGIN (RFC 1035 §5.1). A name outside of it stays absolute.
func relative(name, origin string) string {
	if name == origin {
		return "@"
	}
	return strings.TrimSuffix(name, "."+origin)
}

// lineWidth returns how many columns the rows of a table take.
func lineWidth(rows [][]string) int {
	widths := columnWidths(rows)
	total := len(columnGap) * (len(widths) - 1)
	for _, width := range widths {
		total += width
	}
	return total
}

// RenderedJSON prints the directory of each cluster's overlay, as one document.
func RenderedJSON(w io.Writer, directories map[string]string) error {
	doc := struct {
		FormatVersion string            `json:"format_version"`
		Overlays      map[string]string `json:"overlays"`
	}{planner.FormatVersion, directories}
	return document(w, doc)
}

// RecordsJSON prints record sets as one document. It also has the clusters that do not answer, with the reasons: their records
// are missing.
func RecordsJSON(w io.Writer, zone string, records []dns.RecordSet, unread map[string]string) error {
	if records == nil {
		records = []dns.RecordSet{}
	}
	doc := struct {
		FormatVersion string            `json:"format_version"`
		Zone          string            `json:"zone"`
		Records       []dns.RecordSet   `json:"records"`
		Unread        map[string]string `json:"unread,omitempty"`
	}{planner.FormatVersion, zone, records, unread}
	return document(w, doc)
}
