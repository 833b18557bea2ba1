package serve_test

import (
	"fmt"
	"strconv"
	"testing"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
)

// contentsWithReplicas returns contents in which use1 has n replicas, each with an address.
func contentsWithReplicas(n int) serve.Contents {
	c := partlySyncedContents()
	c.Topology.Spec.Regions[0].Clusters[0].Replicas = n
	c.Endpoints = nil
	for i := range n {
		c.Endpoints = append(c.Endpoints, podEndpoint("use1", i, fmt.Sprintf("10.1.%d.%d", i/200, i%200+1)))
	}
	return c
}

func TestTruncation(t *testing.T) {
	zone := serve.NewZone(contentsWithReplicas(200), fixedClock(1))
	tests := map[string]struct {
		transport serve.Transport
		edns      uint16 // 0 disables EDNS
		size      int
		truncated bool
	}{
		"plain UDP":           {serve.UDP, 0, 512, true},
		"EDNS below the norm": {serve.UDP, 100, 512, true},
		"EDNS":                {serve.UDP, 1000, 1000, true},
		"EDNS above our cap":  {serve.UDP, 65535, 1232, true},
		"TCP":                 {serve.TCP, 0, 65535, false},
		"TCP with EDNS":       {serve.TCP, 512, 65535, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			query := newQuery("us-east1."+zoneOrigin, mdns.TypeA)
			if test.edns > 0 {
				query.SetEdns0(test.edns, false)
			}
			reply := zone.Answer(query, test.transport)
			wire, err := reply.Pack()
			if err != nil {
				t.Fatal(err)
			}
			if len(wire) > test.size || reply.Truncated != test.truncated || (len(reply.Answer) == dns.MaxRecordsPerSet) == test.truncated {
				t.Errorf("%d bytes, %d records, tc=%t; want at most %d, tc=%t", len(wire), len(reply.Answer), reply.Truncated, test.size,
					test.truncated)
			}
			if (reply.IsEdns0() != nil) != (test.edns > 0) {
				t.Errorf("OPT in the reply: %v", reply.IsEdns0())
			}
		})
	}
}

// BenchmarkTruncation measures regions too large for UDP, which every client tries first.
func BenchmarkTruncation(b *testing.B) {
	for _, n := range []int{10, 100, 1000, 5000} {
		zone := serve.NewZone(contentsWithReplicas(n), fixedClock(1))
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			for b.Loop() {
				query := newQuery("us-east1."+zoneOrigin, mdns.TypeA)
				query.SetEdns0(1232, false)
				if _, err := zone.Answer(query, serve.UDP).Pack(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// FuzzAnswer checks that any parsable query gets a reply that packs, fits the size limit and has the query's ID.
func FuzzAnswer(f *testing.F) {
	update := newQuery("bank-0.use1."+zoneOrigin, mdns.TypeA)
	update.Opcode = mdns.OpcodeUpdate
	edns := newQuery("us-east1."+zoneOrigin, mdns.TypeANY)
	edns.SetEdns0(700, true)
	futureEDNS := edns.Copy()
	futureEDNS.IsEdns0().SetVersion(3)
	for _, m := range []*mdns.Msg{
		futureEDNS, newQuery("bank-0.use1."+zoneOrigin, mdns.TypeA), newQuery("x."+zoneOrigin, mdns.TypeAAAA), newQuery(".",
			mdns.TypeNS), update, edns,
	} {
		wire, err := m.Pack()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(wire)
	}
	zone := serve.NewZone(contentsWithReplicas(200), fixedClock(1))
	f.Fuzz(func(t *testing.T, wire []byte) {
		query := new(mdns.Msg)
		if query.Unpack(wire) != nil {
			return
		}
		for transport, limit := range map[serve.Transport]int{serve.UDP: 1232, serve.TCP: 65535} {
			reply := zone.Answer(query, transport)
			out, err := reply.Pack()
			if err != nil {
				t.Fatalf("the reply to %v cannot be packed: %v", query, err)
			}
			if len(out) > limit || reply.Id != query.Id || !reply.Response || reply.RecursionAvailable {
				t.Fatalf("%d bytes, reply %v to %v", len(out), reply, query)
			}
		}
	})
}
