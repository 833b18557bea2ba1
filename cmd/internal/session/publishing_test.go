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

type settledClusters struct{ wanted dns.Wanted }

func (s settledClusters) Wanted([]string) (dns.Wanted, <-chan struct{}, error) {
	return s.wanted, make(chan struct{}), nil
}

func (settledClusters) Silent(context.Context) []string { return nil }

type lazy struct {
	*dnstest.Zone
	takes time.Duration
}

func (l lazy) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	select {
	case <-time.After(l.takes):
		return l.Zone.Apply(ctx, zone, sets)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// A finishing run waits for pending DNS updates, prints a notice if they are slow, and eventually times out.
func TestRunFinishesItsNames(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	for _, test := range []struct {
		name    string
		takes   time.Duration
		written bool
	}{{"soon", time.Second, true}, {"late", 5 * time.Second, true}, {"never", time.Hour, false}} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				zone, err := dnstest.NewZone("bank.example.com")
				if err != nil {
					t.Fatal(err)
				}
				wanted := dns.Wanted{
					Zone: "bank.example.com.", Deployment: "bank", Sets: []dns.RecordSet{{
						Name: "a.bank.example.com.", Type: dns.TypeA, TTL: 5, Values: []string{"10.0.0.1"},
					}},
				}
				writer, err := sync.New(sync.Config{
					Source: settledClusters{wanted}, Now: time.Now, Random: func() float64 { return 0 },
					Targets: []sync.Target{{Server: "ns1:53", Zone: "bank.example.com", Provider: lazy{zone, test.takes}}},
				})
				if err != nil {
					t.Fatal(err)
				}
				ctx, cancel := context.WithCancel(t.Context())
				ended := make(chan error, 1)
				go func() { ended <- writer.Run(ctx) }()
				var out bytes.Buffer
				finish(t.Context(), writer, &out)
				cancel()
				if err := <-ended; err != nil {
					t.Error(err)
				}
				found, err := zone.Read(t.Context(), "bank.example.com.", nil)
				if err != nil || (len(found.Sets) > 0) != test.written {
					t.Errorf("found: %v, %v", found.Sets, err)
				}
				fmt.Fprintf(&said, "# %s\n%s", test.name, out.String())
			})
		})
	}
	golden.Assert(t, said.String(), "last-names.golden")
}

// The records of removed replicas are deleted, however many there are. A replaced replica keeps its name.
func TestRunRetiresNames(t *testing.T) {
	t.Parallel()
	w, observed := withoutEurope(t)
	leaves := []regions.ReplicaID{{Cluster: "use1", Pool: "bank", Ordinal: 2}}
	replaced := []regions.ReplicaID{{Cluster: "usw1", Pool: "bank"}}
	followed, err := w.followedByRun(t.Context(), observed, &planner.Plan{Steps: []planner.Step{
		{Kind: planner.KindRemove, Payload: planner.Payload{Targets: leaves}},
		{Kind: planner.KindShrink, Payload: planner.Payload{Targets: leaves}},
		{Kind: planner.KindRemove, Payload: planner.Payload{Targets: replaced, Replaces: true}},
		{Kind: planner.KindDisk, Payload: planner.Payload{Targets: replaced, Replaces: true}},
	}})
	assert.NilError(t, err)
	assert.DeepEqual(t, followed.Retired, leaves)
}
