package session

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type staticDNSSource struct{ desired dns.DesiredZone }

func (s staticDNSSource) DesiredRecords([]string) (dns.DesiredZone, <-chan struct{}, error) {
	return s.desired, make(chan struct{}), nil
}

func (staticDNSSource) UnreachableClusters(context.Context) []string { return nil }

type slowDNSZone struct {
	*dnstest.Zone
	delay time.Duration
}

func (l slowDNSZone) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	select {
	case <-time.After(l.delay):
		return l.Zone.Apply(ctx, zone, sets)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// A finishing run waits for pending DNS updates, prints a notice if they are slow, and eventually times out.
func TestRunFlushesDNSRecordsOnExit(t *testing.T) {
	t.Parallel()
	var output strings.Builder
	for _, test := range []struct {
		name    string
		delay   time.Duration
		written bool
	}{{"soon", time.Second, true}, {"late", 5 * time.Second, true}, {"never", time.Hour, false}} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				zone, err := dnstest.NewZone("bank.example.com")
				if err != nil {
					t.Fatal(err)
				}
				desired := dns.DesiredZone{
					Zone: "bank.example.com.", Deployment: "bank", Sets: []dns.RecordSet{{
						Name: "a.bank.example.com.", Type: dns.TypeA, TTL: 5, Values: []string{"10.0.0.1"},
					}},
				}
				writer, err := sync.New(sync.Config{
					Source: staticDNSSource{desired}, Now: time.Now, Random: func() float64 { return 0 },
					Targets: []sync.Target{{Server: "ns1:53", Zone: "bank.example.com", Provider: slowDNSZone{zone, test.delay}}},
				})
				if err != nil {
					t.Fatal(err)
				}
				ctx, cancel := context.WithCancel(t.Context())
				result := make(chan error, 1)
				go func() { result <- writer.Run(ctx) }()
				var out bytes.Buffer
				flushDNSRecords(t.Context(), writer, &out)
				cancel()
				if err := <-result; err != nil {
					t.Error(err)
				}
				found, err := zone.Read(t.Context(), "bank.example.com.", nil)
				if err != nil || (len(found.Sets) > 0) != test.written {
					t.Errorf("found: %v, %v", found.Sets, err)
				}
				fmt.Fprintf(&output, "# %s\n%s", test.name, out.String())
			})
		})
	}
	golden.Assert(t, output.String(), "last-names.golden")
}

// The records of removed replicas are deleted, however many there are. A replaced replica keeps its name.
func TestRunRetiresDNSNamesOfRemovedReplicas(t *testing.T) {
	t.Parallel()
	w, observed := newClustersWithRemovedRegion(t)
	removed := []regions.ReplicaID{{Cluster: "use1", Pool: "bank", Ordinal: 2}}
	replaced := []regions.ReplicaID{{Cluster: "usw1", Pool: "bank"}}
	source, err := w.newRunDNSSource(t.Context(), observed, &planner.Plan{Steps: []planner.Step{
		{Kind: planner.KindDecommission, Payload: planner.Payload{Targets: removed}},
		{Kind: planner.KindScaleDown, Payload: planner.Payload{Targets: removed}},
		{Kind: planner.KindDecommission, Payload: planner.Payload{Targets: replaced, Replaces: true}},
		{Kind: planner.KindReplaceVolume, Payload: planner.Payload{Targets: replaced, Replaces: true}},
	}})
	assert.NilError(t, err)
	assert.DeepEqual(t, source.Retired, removed)
}
