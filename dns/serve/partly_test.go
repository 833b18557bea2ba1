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
func TestPartlyKnown(t *testing.T) {
	topology := bank()
	topology.Spec.Regions = []regions.Region{{
		Name: "us-east1", Clusters: []regions.Cluster{{Name: "use1", Replicas: 2}, {Name: "use2", Replicas: 2}},
	}}
	c := serve.Contents{
		Topology: topology, Endpoints: []dns.Endpoint{endpoint("use1", 0, "10.1.0.4")}, Unread: []string{"use2"},
		Ports: []dns.Port{{Name: "sql", Number: 26257}},
	}
	zone := serve.NewZone(c, fixed(1))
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
		if got := brief(zone.Answer(question(test.name+origin, test.qtype), serve.UDP)); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s %s: got %s, want %s", test.name, mdns.TypeToString[test.qtype], got, test.want)
		}
	}
}

// Other names are still answered, but the zone is not transferred.
func TestPoolWithoutService(t *testing.T) {
	topology := bank()
	topology.Spec.Regions = []regions.Region{{
		Name: "us-east1", Clusters: []regions.Cluster{{Name: "use1", Pools: map[string]int{"bank": 1, "bank-large": 1}}},
	}}
	use1 := newCluster(t, "use1")
	use1.put(t, "slice", slicePod("bank-0", "a", "10.1.0.4"))
	server, address := startSynced(t, serve.Config{
		Topology: topology, Sources: []serve.Source{use1.source()}, Transfers: serve.Transfers{AllowPrefixes: loopback},
	})
	for name, want := range map[string]string{
		"bank-0.use1.": "NOERROR; aa; answer", "use1.": "NOERROR; aa; answer", "bank-large-0.use1.": "SERVFAIL",
	} {
		if got := answerTo(server, name); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	if _, _, rcode := transferOf(t, address, axfr(), nil); rcode != mdns.RcodeServerFailure {
		t.Errorf("a secondary gets %s", mdns.RcodeToString[rcode])
	}
}
