package dns_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// bankTopology has two regions; the second has two clusters.
func bankTopology() *regions.Topology {
	return &regions.Topology{
		Metadata: regions.Metadata{Name: "bank"},
		Spec: regions.Spec{
			Profile: "cockroachdb",
			DNS:     regions.DNS{Zone: "Bank.DB.example.com", TTL: "15s"},
			Regions: []regions.Region{
				{Name: "us-east1", Clusters: []regions.Cluster{{Name: "use1", Replicas: 2}}},
				{Name: "europe-west1", Clusters: []regions.Cluster{{Name: "euw1", Replicas: 1}, {Name: "euw2", Replicas: 1}}},
			},
		},
	}
}

func replicaID(cluster string, ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}
}

func bankSeeds() []regions.ReplicaID {
	return []regions.ReplicaID{replicaID("use1", 0), replicaID("euw1", 0), replicaID("use1", 1), replicaID("euw2", 0), replicaID("use1", 0)}
}

func podEndpoint(cluster string, ordinal int, uid string, ips ...string) dns.Endpoint {
	return dns.Endpoint{Replica: replicaID(cluster, ordinal), PodUID: uid, IPs: ips}
}

func formatRecordSets(sets []dns.RecordSet) string {
	var b strings.Builder
	for _, s := range sets {
		fmt.Fprintf(&b, "%s %d %s %s cluster=%q\n", s.Name, s.TTL, s.Type, strings.Join(s.Values, ","), s.Cluster)
	}
	return b.String()
}

func TestDesiredRecordSets(t *testing.T) {
	got := formatRecordSets(dns.Desired(bankTopology(), bankSeeds(), []dns.Endpoint{
		podEndpoint("use1", 1, "b", "10.1.0.5"),
		podEndpoint("use1", 0, "a", "FD00::1", "10.1.0.4"),
		podEndpoint("euw1", 0, "c", "10.2.0.4"),
	}))
	want := `bank-0.euw1.bank.db.example.com. 15 A 10.2.0.4 cluster="euw1"
bank-0.use1.bank.db.example.com. 15 A 10.1.0.4 cluster="use1"
bank-0.use1.bank.db.example.com. 15 AAAA fd00::1 cluster="use1"
bank-1.use1.bank.db.example.com. 15 A 10.1.0.5 cluster="use1"
europe-west1.bank.db.example.com. 15 A 10.2.0.4 cluster=""
euw1.bank.db.example.com. 15 A 10.2.0.4 cluster="euw1"
join-0.bank.db.example.com. 15 A 10.1.0.4 cluster="use1"
join-0.bank.db.example.com. 15 AAAA fd00::1 cluster="use1"
join-1.bank.db.example.com. 15 A 10.2.0.4 cluster="euw1"
join-2.bank.db.example.com. 15 A 10.1.0.5 cluster="use1"
join-4.bank.db.example.com. 15 A 10.1.0.4 cluster="use1"
join-4.bank.db.example.com. 15 AAAA fd00::1 cluster="use1"
us-east1.bank.db.example.com. 15 A 10.1.0.4,10.1.0.5 cluster="use1"
us-east1.bank.db.example.com. 15 AAAA fd00::1 cluster="use1"
use1.bank.db.example.com. 15 A 10.1.0.4,10.1.0.5 cluster="use1"
use1.bank.db.example.com. 15 AAAA fd00::1 cluster="use1"
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestDesiredPrefersNewestRunningPod(t *testing.T) {
	old := dns.Endpoint{Replica: replicaID("use1", 0), PodUID: "z-old", IPs: []string{"10.0.0.1"}, Sequence: 1}
	renewed := dns.Endpoint{Replica: replicaID("use1", 0), PodUID: "a-new", IPs: []string{"10.0.0.2"}, Sequence: 2}
	terminating := func(e dns.Endpoint) dns.Endpoint { e.Terminating = true; return e }
	ipv6 := renewed
	ipv6.IPs = []string{"fd00::2"}
	tests := map[string]struct {
		endpoints []dns.Endpoint
		want      string
	}{
		"newest wins": {[]dns.Endpoint{renewed, old}, "A 10.0.0.2"},
		"running pod beats a newer terminating pod": {[]dns.Endpoint{old, terminating(renewed)}, "A 10.0.0.1"},
		"only pod is terminating":                   {[]dns.Endpoint{terminating(old)}, "A 10.0.0.1"},
		"newest terminating pod":                    {[]dns.Endpoint{terminating(old), terminating(renewed)}, "A 10.0.0.2"},
		"families come in separate slices":          {[]dns.Endpoint{renewed, ipv6}, "A 10.0.0.2;AAAA fd00::2"},
		"the old pod's IP family is dropped":        {[]dns.Endpoint{old, ipv6}, "AAAA fd00::2"},
		"terminating in one IP family":              {[]dns.Endpoint{old, renewed, terminating(ipv6)}, "A 10.0.0.1"},
		"mapped v4 is v4":                           {[]dns.Endpoint{podEndpoint("use1", 0, "x", "::ffff:10.0.0.9")}, "A 10.0.0.9"},
		"no address, no record":                     {[]dns.Endpoint{podEndpoint("use1", 0, "x", "pod.example.com")}, ""},
		"unknown cluster":                           {[]dns.Endpoint{podEndpoint("elsewhere", 0, "x", "10.0.0.9")}, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, s := range dns.Desired(bankTopology(), nil, test.endpoints) {
				if s.Name == "bank-0.use1.bank.db.example.com." {
					got = append(got, string(s.Type)+" "+strings.Join(s.Values, ","))
				}
			}
			if strings.Join(got, ";") != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestDesiredKeepsPodsBeyondReplicaCount(t *testing.T) {
	unknownPool := dns.Endpoint{
		Replica: regions.ReplicaID{Cluster: "use1", Pool: "web", Ordinal: 0}, PodUID: "w",
		IPs: []string{"10.9.9.9"},
	}
	got := formatRecordSets(dns.Desired(bankTopology(), nil, []dns.Endpoint{podEndpoint("use1", 7, "x", "10.1.0.7"), unknownPool}))
	for _, want := range []string{
		"bank-7.use1.bank.db.example.com. 15 A 10.1.0.7", "\nus-east1.bank.db.example.com. 15 A 10.1.0.7",
		"\nuse1.bank.db.example.com. 15 A 10.1.0.7",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
	if strings.Contains(got, "10.9.9.9") {
		t.Errorf("a pool unknown to the topology was published:\n%s", got)
	}
}

func TestNamesIncludesNamesWithoutAddresses(t *testing.T) {
	var got []string
	for _, n := range dns.Names(bankTopology(), bankSeeds()) {
		got = append(got, fmt.Sprintf("%s %v %v", strings.TrimSuffix(n.Name, ".bank.db.example.com."), n.Replicas, n.Clusters()))
	}
	want := []string{
		"bank-0.euw1 [euw1/bank-0] [euw1]",
		"bank-0.euw2 [euw2/bank-0] [euw2]",
		"bank-0.use1 [use1/bank-0] [use1]",
		"bank-1.use1 [use1/bank-1] [use1]",
		"europe-west1 [euw1/bank-0 euw2/bank-0] [euw1 euw2]",
		"euw1 [euw1/bank-0] [euw1]",
		"euw2 [euw2/bank-0] [euw2]",
		"join-0 [use1/bank-0] [use1]",
		"join-1 [euw1/bank-0] [euw1]",
		"join-2 [use1/bank-1] [use1]",
		"join-3 [euw2/bank-0] [euw2]",
		"join-4 [use1/bank-0] [use1]",
		"us-east1 [use1/bank-0 use1/bank-1] [use1]",
		"use1 [use1/bank-0 use1/bank-1] [use1]",
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestTTL(t *testing.T) {
	for text, want := range map[string]int{"15s": 15, "2m": 120, "": dns.DefaultTTL, "0s": dns.DefaultTTL} {
		topology := bankTopology()
		topology.Spec.DNS.TTL = text
		if got := dns.TTL(topology); got != want {
			t.Errorf("TTL of %q is %d, want %d", text, got, want)
		}
	}
}

func TestCheckName(t *testing.T) {
	label63 := strings.Repeat("a", 63)
	name253 := strings.Repeat(label63+".", 3) + strings.Repeat("a", 61)
	for _, name := range []string{
		"bank-0.use1.bank.db.example.com.", "_sql._tcp.bank.example.com.", label63 + ".example.com", name253 + ".",
	} {
		if err := dns.CheckName(name); err != nil {
			t.Error(err)
		}
	}
	var output strings.Builder
	for _, name := range []string{
		name253 + "a", label63 + "a.example.com", "a..example.com", "*.example.com", "a_b.example.com", "-a.example.com", "a-.example.com",
		"bücher.example.com",
	} {
		err := dns.CheckName(name)
		if err == nil {
			t.Errorf("%s was accepted as a name", name)
		}
		fmt.Fprintln(&output, err)
	}
	golden.Assert(t, output.String(), "errors-name.golden")
	err := dns.CheckNames([]dns.Name{{Name: "a..b."}, {Name: "fine."}, {Name: "*.c."}})
	if err == nil || !strings.Contains(err.Error(), "a..b.") || !strings.Contains(err.Error(), "*.c.") {
		t.Errorf("CheckNames reports %v, want both bad names", err)
	}
}
