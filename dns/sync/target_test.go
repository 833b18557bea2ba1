package sync_test

import (
	"context"
	"slices"
	"testing"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/sync"
)

// queryOnlyProvider only returns the requested names, like a server that denies zone transfers.
type queryOnlyProvider struct{ *dnstest.Zone }

func (b queryOnlyProvider) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	all, err := b.Zone.Read(ctx, zone, names)
	all.Unread = "other names"
	all.Sets = slices.DeleteFunc(slices.Clone(all.Sets), func(s dns.RecordSet) bool {
		return !slices.ContainsFunc(names, func(n string) bool { return s.Name == n || s.Name == dns.OwnershipRecordName(n) })
	})
	return all, err
}

// A writer whose topology lacks a cluster must leave that cluster's addresses in the region's record, even without zone transfers.
func TestOutdatedWriterPreservesRecordsOfNewClusters(t *testing.T) {
	const region = "{name: west, clusters: [{name: w1, pools: {bank: 3}}"
	newer := newFakeSource(mustParseTopology(t, region, region+", {name: w2, pools: {bank: 2}}"))
	older := mustParseTopology(t)
	sql := dns.Port{Name: "sql", Number: 26257}
	zone, err := dnstest.NewZone("bank.example.com")
	if err != nil {
		t.Fatal(err)
	}
	target := sync.Target{Server: "memory", Zone: "bank.example.com", Provider: queryOnlyProvider{zone}}
	publish := func(w dns.DesiredZone) []sync.Outcome {
		plans := sync.Read(t.Context(), target, w).Plan(w, dns.Options{})
		for _, p := range plans {
			if p.Err != nil {
				t.Fatal(p.Err)
			}
		}
		return sync.Apply(t.Context(), target, plans)
	}
	publish(dns.NewDesiredZone(newer.topology, nil, newer.endpoints(), nil, sql))
	if made := publish(dns.NewDesiredZone(older, nil, newer.endpoints(), nil, sql)); len(made) > 0 {
		t.Errorf("the older writer changes %+v", made)
	}
}
