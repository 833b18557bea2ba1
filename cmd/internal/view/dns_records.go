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

// WriteDNSRecords prints record sets in zone file format (RFC 1035 §5). Names are absolute, or relative to $ORIGIN if they do not fit the
// terminal. A comment names each unreachable cluster, so that later readers know that the file is incomplete.
func WriteDNSRecords(w io.Writer, s Style, zone string, records []dns.RecordSet, unreachable map[string]string) {
	for _, cluster := range slices.Sorted(maps.Keys(unreachable)) {
		fmt.Fprintf(w, "; cluster %s is unreachable: its records are omitted\n", cluster)
	}
	rows := zoneFileRows(records, func(name string) string { return name })
	if len(rows) == 0 && len(unreachable) > 0 {
		return
	}
	if len(rows) == 0 {
		fmt.Fprintln(w, "; no replica has a pod IP yet")
		return
	}
	if s.Width > 0 && tableWidth(rows) > s.Width {
		zone = dns.Canonical(zone)
		fmt.Fprintf(w, "$ORIGIN %s\n", zone)
		rows = zoneFileRows(records, func(name string) string { return relativeDNSName(name, zone) })
	}
	writePlainTable(w, rows)
}

func zoneFileRows(records []dns.RecordSet, name func(string) string) [][]string {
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

// relativeDNSName returns a name relative to $ORIGIN (RFC 1035 §5.1). Names outside the origin stay absolute.
func relativeDNSName(name, origin string) string {
	if name == origin {
		return "@"
	}
	return strings.TrimSuffix(name, "."+origin)
}

func tableWidth(rows [][]string) int {
	widths := columnWidths(rows)
	total := len(columnGap) * (len(widths) - 1)
	for _, width := range widths {
		total += width
	}
	return total
}

// WriteOverlayDirsJSON prints the directory of each cluster's overlay, as one document.
func WriteOverlayDirsJSON(w io.Writer, directories map[string]string) error {
	doc := struct {
		FormatVersion string            `json:"format_version"`
		Overlays      map[string]string `json:"overlays"`
	}{planner.FormatVersion, directories}
	return writeJSONDocument(w, doc)
}

// WriteDNSRecordsJSON prints record sets as one document, with the unreachable clusters whose records are missing.
func WriteDNSRecordsJSON(w io.Writer, zone string, records []dns.RecordSet, unreachable map[string]string) error {
	if records == nil {
		records = []dns.RecordSet{}
	}
	doc := struct {
		FormatVersion string            `json:"format_version"`
		Zone          string            `json:"zone"`
		Records       []dns.RecordSet   `json:"records"`
		Unread        map[string]string `json:"unread,omitempty"`
	}{planner.FormatVersion, zone, records, unreachable}
	return writeJSONDocument(w, doc)
}
