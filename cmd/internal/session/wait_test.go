package session

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
)

type slowDNSProvider struct {
	dns.Provider
	delay time.Duration
}

var errNoReply = errors.New("no reply")

func (s slowDNSProvider) Read(context.Context, string, []string) (dns.Snapshot, error) {
	time.Sleep(s.delay)
	return dns.Snapshot{}, errNoReply
}

func (s slowDNSProvider) Apply(_ context.Context, _ string, sets []dns.ChangeSet) ([]dns.Result, error) {
	time.Sleep(s.delay)
	return make([]dns.Result, len(sets)), nil
}

// A slow server is reported once per DNS zone and operation; a fast one is not.
func TestSlowDNSServersAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		targets := []sync.Target{
			{
				Server: "ns1:53", Zone: "bank.example.com", Reverse: []string{"10.in-addr.arpa"},
				Provider: slowDNSProvider{delay: 20 * time.Second},
			},
			{Server: "ns2:53", Zone: "bank.example.com", Provider: slowDNSProvider{delay: time.Second}},
		}
		ReportSlowDNSServers(targets, &out)
		for _, target := range targets {
			for _, p := range sync.Read(t.Context(), target, dns.DesiredZone{}).Plan(dns.DesiredZone{}, dns.Options{}) {
				if !errors.Is(p.Err, errNoReply) {
					t.Errorf("%s: %v", p.Zone, p.Err)
				}
			}
			sets := []dns.ChangeSet{{Name: "a."}, {Name: "b."}}
			sync.Apply(t.Context(), target, []sync.ZonePlan{{Zone: "bank.example.com.", Reconciliation: dns.Reconciliation{Sets: sets}}})
		}
		const want = `waiting for DNS server ns1:53 to respond for DNS zone 10.in-addr.arpa.
waiting for DNS server ns1:53 to respond for DNS zone bank.example.com.
waiting for DNS server ns1:53 to update 2 record sets in DNS zone bank.example.com.
`
		lines := slices.Collect(strings.Lines(out.String()))
		slices.Sort(lines) // zones are read concurrently
		if got := strings.Join(lines, ""); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	})
}
