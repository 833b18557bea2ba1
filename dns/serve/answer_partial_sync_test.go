package serve_test

import (
	"strings"
	"testing"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

// A missing address family returns NODATA, because musl treats SERVFAIL for one family as failure of the whole lookup.
func TestPartlySyncedRegionServesKnownAddresses(t *testing.T) {
	topology := bankTopology()
	topology.Spec.Regions = []regions.Region{{
		Name: "us-east1", Clusters: []regions.Cluster{{Name: "use1", Replicas: 2}, {Name: "use2", Replicas: 2}},
	}}
	c := serve.Contents{
		Topology: topology, Endpoints: []dns.Endpoint{podEndpoint("use1", 0, "10.1.0.4")}, Unread: []string{"use2"},
		Ports: []dns.Port{{Name: "sql", Number: 26257}},
	}
	zone := serve.NewZone(c, fixedClock(1))
	for _, test := range []struct {
		name  string
		qtype uint16
		want  string
	}{
		{"us-east1.", mdns.TypeA, "NOERROR; aa; answer"},
		{"us-east1.", mdns.TypeAAAA, "NOERROR; aa; authority"},
		{"us-east1.", mdns.TypeTXT, "NOERROR; aa; authority"},
		{"use1.", mdns.TypeAAAA, "NOERROR; aa; authority"},
		{"bank-0.use1.", mdns.TypeAAAA, "NOERROR; aa; authority"},
		{"_sql._tcp.us-east1.", mdns.TypeSRV, "NOERROR; aa; answer"},
		{"_sql._tcp.us-east1.", mdns.TypeA, "NOERROR; aa; authority"},
	} {
		if got := summarizeReply(zone.Answer(newQuery(test.name+zoneOrigin, test.qtype), serve.UDP)); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s %s: got %s, want %s", test.name, mdns.TypeToString[test.qtype], got, test.want)
		}
	}
}

// Other names are still answered, but the zone is not transferred.
func TestPoolWithoutServiceReturnsServfail(t *testing.T) {
	topology := bankTopology()
	topology.Spec.Regions = []regions.Region{{
		Name: "us-east1", Clusters: []regions.Cluster{{Name: "use1", Pools: map[string]int{"bank": 1, "bank-large": 1}}},
	}}
	use1 := newFakeCluster(t, "use1")
	use1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "a", "10.1.0.4"))
	server, address := startSyncedServer(t, serve.Config{
		Topology: topology, Sources: []serve.Source{use1.asSource()}, Transfers: serve.Transfers{AllowPrefixes: loopbackPrefixes},
	})
	for name, want := range map[string]string{
		"bank-0.use1.": "NOERROR; aa; answer", "use1.": "NOERROR; aa; answer", "bank-large-0.use1.": "SERVFAIL",
	} {
		if got := summarizeAnswer(server, name); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	if _, _, rcode := requestTransfer(t, address, newAXFRQuery(), nil); rcode != mdns.RcodeServerFailure {
		t.Errorf("a secondary gets %s", mdns.RcodeToString[rcode])
	}
}
