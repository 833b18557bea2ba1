package view

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
)

func TestDNSPlanSummaryMentionsProblems(t *testing.T) {
	blocked := DNSZoneChanges{Zone: "example.com.", Server: "ns:53", Obstacles: []dns.Obstacle{{
		Name: "a.example.com.",
		Why:  "it is taken",
	}}}
	create := dns.Change{Action: dns.Create, Name: "b.example.com.", Type: dns.TypeA, After: []string{"10.0.0.1"}}
	var summaries strings.Builder
	for _, c := range []struct {
		name string
		zone DNSZoneChanges
	}{
		{"right", DNSZoneChanges{Zone: "example.com."}},
		{"obstacle", blocked},
		{"unread", DNSZoneChanges{Zone: "example.com.", Error: "refused"}},
		{"ownership", DNSZoneChanges{Zone: "example.com.", Ownership: 2}},
		{"change blocked", DNSZoneChanges{Zone: "example.com.", Changes: []dns.Change{create}, Obstacles: blocked.Obstacles}},
	} {
		var out strings.Builder
		WriteDNSPlan(&out, Style{}, DNSPlan{Deployment: "bank", Zones: []DNSZoneChanges{c.zone}})
		fmt.Fprintf(&summaries, "%s: %s\n", c.name, lastLine(out.String()))
	}
	golden.Assert(t, summaries.String(), "zones-last-line.golden")
}

// SRV records contain spaces, so they need a visible separator.
func TestDNSPlanSeparatesSRVRecords(t *testing.T) {
	change := dns.Change{
		Action: dns.Create, Name: "_sql._tcp.example.com.", Type: dns.TypeSRV,
		After: []string{"0 100 26257 a.example.com.", "0 100 26257 b.example.com."},
	}
	var out strings.Builder
	WriteDNSPlan(&out, Style{}, DNSPlan{Deployment: "bank", Zones: []DNSZoneChanges{{Zone: "example.com.", Changes: []dns.Change{change}}}})
	if want := "0 100 26257 a.example.com., 0 100 26257 b.example.com."; !strings.Contains(out.String(), want) {
		t.Errorf("want %q:\n%s", want, out.String())
	}
}

// Listing all records would be too wide for the table.
func TestDNSPlanCountsLargeSRVSets(t *testing.T) {
	t.Parallel()
	record := func(names string) []string {
		var out []string
		for name := range strings.FieldsSeq(names) {
			out = append(out, "0 100 26257 "+name+".example.com.")
		}
		return out
	}
	for want, c := range map[string]dns.Change{
		"3 records":                      {Action: dns.Create, After: record("a b c")},
		"4 records":                      {Action: dns.Delete, Before: record("a b c d")},
		"4 records (1 added)":            {Action: dns.Update, Before: record("a b c"), After: record("a b c d")},
		"2 records (1 added, 2 removed)": {Action: dns.Update, Before: record("a b c"), After: record("a d")},
		"3 records (TTL 30s)":            {Action: dns.Update, Before: record("a b c"), After: record("a b c"), TTL: 30},
		"0 100 26257 a.example.com.":     {Action: dns.Create, After: record("a")},
	} {
		c.Type = dns.TypeSRV
		if got := describeRecordSetChange(Style{}, c); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDNSPlanJSONHasNoNull(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	d := DNSPlan{Zones: []DNSZoneChanges{{Zone: "example.com.", Edited: []dns.ExternalEdit{{Name: "a.example.com."}}}}}
	if err := WriteDNSPlanJSON(&out, d); err != nil || strings.Contains(out.String(), "null") {
		t.Errorf("%v\n%s", err, out.String())
	}
}
