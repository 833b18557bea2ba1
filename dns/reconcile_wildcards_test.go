package dns_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
)

// A wildcard is an obstacle only if it would match one of our names when that is missing, or would stop matching other names (RFC 4592
// §3.3.1).
func TestReconcileWithWildcards(t *testing.T) {
	soa := func(zone string) dns.RecordSet {
		return recordSet(zone, dns.TypeSOA, 60, "ns1.example.com. hostmaster.example.com. 1 2 3 4 5")
	}
	wildcard := func(above string) dns.RecordSet { return recordSet("*."+above, dns.TypeA, 60, "192.0.2.80") }
	ptr := func(above string) dns.RecordSet { return recordSet("*."+above, dns.TypePTR, 60, "host.example.com.") }
	two := desiredBankInZone("bank.db.example.com")
	two.Sets = slices.DeleteFunc(two.Sets, func(s dns.RecordSet) bool { return !strings.HasPrefix(s.Name, "bank-") })
	single := desiredBankInZone("bank.db.example.com")
	single.Sets = slices.DeleteFunc(single.Sets, func(s dns.RecordSet) bool { return s.Name != "bank-0.use1.bank.db.example.com." })
	reverse := desiredReverseZone(desiredBankInZone("bank.db.example.com"))
	tests := []struct {
		name        string
		zone        []dns.RecordSet
		wanted      dns.DesiredZone
		partialRead bool
		want        int // number of obstacles
	}{
		{
			name: "above the deployment's zone", zone: []dns.RecordSet{soa("db.example.com."), wildcard("db.example.com.")},
			wanted: desiredBankZone(allPods()),
		},
		{name: "two labels above it", zone: []dns.RecordSet{soa("example.com."), wildcard("example.com.")}, wanted: two, want: 2},
		{
			name: "two labels above it, where the name between exists", zone: []dns.RecordSet{
				soa("example.com."), wildcard("example.com."), recordSet("www.db.example.com.", dns.TypeA, 60, "192.0.2.1"),
			}, wanted: desiredBankZone(allPods()),
		},
		{
			name: "two labels above it, existing names unknown", zone: []dns.RecordSet{soa("example.com."), wildcard("example.com.")},
			wanted: desiredBankZone(allPods()), partialRead: true,
		},
		{
			name: "in the deployment's zone", zone: []dns.RecordSet{wildcard("bank.db.example.com.")}, wanted: desiredBankZone(allPods()),
			want: 6,
		},
		{name: "above the only name", zone: []dns.RecordSet{wildcard("bank.db.example.com.")}, wanted: single, want: 1},
		{name: "of addresses beside it", zone: []dns.RecordSet{ptr("0.7.10.in-addr.arpa.")}, wanted: reverse},
		{name: "of addresses of others", zone: []dns.RecordSet{ptr("10.in-addr.arpa.")}, wanted: reverse, want: 2},
	}
	var output strings.Builder
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			actual := dns.Snapshot{Sets: test.zone}
			if test.partialRead {
				actual.Unread = "read by queries"
			}
			plan, err := dns.Reconcile(test.wanted, actual, dns.Options{})
			if err != nil {
				t.Fatal(err)
			}
			for _, o := range plan.Obstacles {
				fmt.Fprintf(&output, "%s: %s: %s\n", test.name, o.Name, o.Why)
			}
			if len(plan.Obstacles) != test.want || test.want == 0 && len(plan.Sets) == 0 {
				t.Errorf("%d names are to be written, and of %d obstacles there are %d", len(plan.Sets), test.want, len(plan.Obstacles))
			}
		})
	}
	golden.Assert(t, output.String(), "obstacles-wildcards.golden")
}
