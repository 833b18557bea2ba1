package dns_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// in10 returns the desired state of 10.in-addr.arpa.
func in10(w dns.Wanted) dns.Wanted {
	return w.InReverse([]string{"10.in-addr.arpa."})["10.in-addr.arpa."]
}

// in returns the bank deployment in another zone, with different pods.
func in(zone string) dns.Wanted {
	other := bank()
	other.Spec.DNS.Zone = zone
	return dns.WantedOf(other, bankSlots(), []dns.Endpoint{pod("use1", 0, "x", "10.7.0.1"), pod("use1", 1, "y", "10.7.0.2")}, nil, sqlPort)
}

// The zones can be nested, or named after a cluster.
func TestReconcileLeavesDeploymentsOfTheSameName(t *testing.T) {
	mine := wanted(allPods())
	for _, zone := range []string{"staging.bank.db.example.com", "use1.bank.db.example.com", "staging.example.net"} {
		theirs := in(zone)
		pointers := made(t, nil, reconcile(t, in10(theirs), nil, dns.Options{}))
		for i := range pointers { // simulate an external edit
			if pointers[i].Type == dns.TypePTR {
				pointers[i].TTL = 3600
			}
		}
		if got := summary(reconcile(t, in10(mine), pointers, dns.Options{})); strings.Contains(got, ".7.10.") {
			t.Errorf("changes to PTR records into %s:\n%s", zone, got)
		}
		if zone == "staging.example.net" {
			continue // the two have no common parent zone
		}
		for _, both := range [][2]dns.Wanted{{mine, theirs}, {theirs, mine}} {
			held := made(t, nil, reconcile(t, both[0], nil, dns.Options{}))
			if got := summary(reconcile(t, both[1], held, dns.Options{})); strings.Contains(got, "delete") ||
				strings.Contains(got, "update") {
				t.Errorf("changes to names in %s by the deployment of %s:\n%s", both[0].Zone, both[1].Zone, got)
			}
		}
	}
}

// This includes PTR records, with or without pods.
func TestReconcileForgetsAZone(t *testing.T) {
	for _, old := range []string{"old.example.com", "old.bank.db.example.com"} {
		o := dns.Options{Forget: []string{old}, LiftDeleteCap: true}
		pointers := made(t, nil, reconcile(t, in10(in(old)), nil, dns.Options{}))
		for _, pods := range [][]dns.Endpoint{allPods(), {pod("use1", 0, "x", "10.7.0.1")}, nil} {
			if after := table(made(t, pointers, reconcile(t, in10(wanted(pods)), pointers, o))); strings.Contains(after, old) {
				t.Errorf("pointers into %s are left:\n%s", old, after)
			}
		}
		names := made(t, nil, reconcile(t, in(old), nil, dns.Options{}))
		if after := table(made(t, names, reconcile(t, wanted(allPods()), names, o))); strings.Contains(after, old) {
			t.Errorf("names in %s are left:\n%s", old, after)
		}
	}
}

// An unknown region or pool keeps its records, including the pool's addresses under the cluster and region names.
func TestReconcileKeepsWhatANewerTopologyHas(t *testing.T) {
	renamed := bank()
	renamed.Spec.Regions[0].Name = "us-east4"
	zone := made(t, nil, reconcile(t, dns.WantedOf(renamed, bankSlots(), allPods(), nil, sqlPort), nil, dns.Options{}))
	if got := summary(reconcile(t, wanted(allPods()), zone, dns.Options{})); strings.Contains(got, "delete") {
		t.Errorf("changes to an unknown region:\n%s", got)
	}
	larger := bank()
	larger.Spec.Regions[0].Clusters[0].Replicas = 0
	larger.Spec.Regions[0].Clusters[0].Pools = map[string]int{"bank": 2, "cache": 1}
	pods := append(allPods(), dns.Endpoint{
		Replica: regions.ReplicaID{Cluster: "use1", Pool: "cache"}, PodUID: "z", IPs: []string{"10.1.0.99"},
	})
	theirs := dns.WantedOf(larger, bankSlots(), pods, nil, sqlPort)
	zone = made(t, nil, reconcile(t, theirs, nil, dns.Options{}))
	if !strings.Contains(table(zone), "cache-0.use1") {
		t.Fatal(table(zone))
	}
	if got := summary(reconcile(t, wanted(pods), zone, dns.Options{})); got != "" {
		t.Errorf("changes to an unknown pool:\n%s", got)
	}
	pointers := made(t, nil, reconcile(t, in10(theirs), nil, dns.Options{}))
	if got := summary(reconcile(t, in10(wanted(pods)), pointers, dns.Options{})); got != "" {
		t.Errorf("changes to its PTR records:\n%s", got)
	}
	gone := dns.Options{Forget: []string{"cache"}}
	if got := table(made(t, zone, reconcile(t, wanted(pods), zone, gone))) +
		table(made(t, pointers, reconcile(t, in10(wanted(pods)), pointers, gone))); strings.Contains(got, "cache") ||
		strings.Contains(got, "10.1.0.99") {
		t.Errorf("records of a removed pool remain:\n%s", got)
	}
}

// A per-zone StatefulSet has no replicas if the cluster has fewer replicas than zones, but an existing pod still gets a name.
func TestDesiredOfAPoolWithoutReplicas(t *testing.T) {
	b := bank()
	b.Spec.Regions[0].Clusters[0].Replicas = 0
	b.Spec.Regions[0].Clusters[0].Pools = map[string]int{"bank": 2, "cache": 0}
	live := dns.Endpoint{Replica: regions.ReplicaID{Cluster: "use1", Pool: "cache"}, PodUID: "z", IPs: []string{"10.1.0.99"}}
	if got := table(dns.Desired(b, bankSlots(), append(allPods(), live))); !strings.Contains(got, "cache-0.use1") {
		t.Errorf("unexpected records:\n%s", got)
	}
}
