package dns_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// desiredReverseZone returns the desired state of 10.in-addr.arpa.
func desiredReverseZone(w dns.DesiredZone) dns.DesiredZone {
	return w.ForReverseZones([]string{"10.in-addr.arpa."})["10.in-addr.arpa."]
}

// desiredBankInZone returns the bank deployment in another zone, with different pods.
func desiredBankInZone(zone string) dns.DesiredZone {
	other := bankTopology()
	other.Spec.DNS.Zone = zone
	return dns.NewDesiredZone(other, bankSeeds(), []dns.Endpoint{podEndpoint("use1", 0, "x", "10.7.0.1"), podEndpoint("use1", 1, "y",
		"10.7.0.2")}, nil, sqlPort)
}

// The zones can be nested, or named after a cluster.
func TestReconcileIgnoresDeploymentsWithSameName(t *testing.T) {
	mine := desiredBankZone(allPods())
	for _, zone := range []string{"staging.bank.db.example.com", "use1.bank.db.example.com", "staging.example.net"} {
		foreign := desiredBankInZone(zone)
		ptrSets := mustApplyPlan(t, nil, mustReconcile(t, desiredReverseZone(foreign), nil, dns.Options{}))
		for i := range ptrSets { // simulate an external edit
			if ptrSets[i].Type == dns.TypePTR {
				ptrSets[i].TTL = 3600
			}
		}
		if got := formatPlan(mustReconcile(t, desiredReverseZone(mine), ptrSets, dns.Options{})); strings.Contains(got, ".7.10.") {
			t.Errorf("changes to PTR records into %s:\n%s", zone, got)
		}
		if zone == "staging.example.net" {
			continue // the two have no common parent zone
		}
		for _, both := range [][2]dns.DesiredZone{{mine, foreign}, {foreign, mine}} {
			actual := mustApplyPlan(t, nil, mustReconcile(t, both[0], nil, dns.Options{}))
			if got := formatPlan(mustReconcile(t, both[1], actual, dns.Options{})); strings.Contains(got, "delete") ||
				strings.Contains(got, "update") {
				t.Errorf("changes to names in %s by the deployment of %s:\n%s", both[0].Zone, both[1].Zone, got)
			}
		}
	}
}

// This includes PTR records, with or without pods.
func TestReconcileDeletesRecordsOfForgottenZone(t *testing.T) {
	for _, old := range []string{"old.example.com", "old.bank.db.example.com"} {
		o := dns.Options{Forget: []string{old}, LiftDeleteCap: true}
		ptrSets := mustApplyPlan(t, nil, mustReconcile(t, desiredReverseZone(desiredBankInZone(old)), nil, dns.Options{}))
		for _, pods := range [][]dns.Endpoint{allPods(), {podEndpoint("use1", 0, "x", "10.7.0.1")}, nil} {
			if after := formatRecordSets(mustApplyPlan(t, ptrSets, mustReconcile(t, desiredReverseZone(desiredBankZone(pods)), ptrSets,
				o))); strings.Contains(after, old) {
				t.Errorf("pointers into %s are left:\n%s", old, after)
			}
		}
		names := mustApplyPlan(t, nil, mustReconcile(t, desiredBankInZone(old), nil, dns.Options{}))
		if after := formatRecordSets(mustApplyPlan(t, names, mustReconcile(t, desiredBankZone(allPods()), names,
			o))); strings.Contains(after, old) {
			t.Errorf("names in %s are left:\n%s", old, after)
		}
	}
}

// An unknown region or pool keeps its records, including the pool's addresses under the cluster and region names.
func TestReconcileKeepsRecordsOfNewerTopology(t *testing.T) {
	renamed := bankTopology()
	renamed.Spec.Regions[0].Name = "us-east4"
	zone := mustApplyPlan(t, nil, mustReconcile(t, dns.NewDesiredZone(renamed, bankSeeds(), allPods(), nil, sqlPort), nil, dns.Options{}))
	if got := formatPlan(mustReconcile(t, desiredBankZone(allPods()), zone, dns.Options{})); strings.Contains(got, "delete") {
		t.Errorf("changes to an unknown region:\n%s", got)
	}
	larger := bankTopology()
	larger.Spec.Regions[0].Clusters[0].Replicas = 0
	larger.Spec.Regions[0].Clusters[0].Pools = map[string]int{"bank": 2, "cache": 1}
	pods := append(allPods(), dns.Endpoint{
		Replica: regions.ReplicaID{Cluster: "use1", Pool: "cache"}, PodUID: "z", IPs: []string{"10.1.0.99"},
	})
	foreign := dns.NewDesiredZone(larger, bankSeeds(), pods, nil, sqlPort)
	zone = mustApplyPlan(t, nil, mustReconcile(t, foreign, nil, dns.Options{}))
	if !strings.Contains(formatRecordSets(zone), "cache-0.use1") {
		t.Fatal(formatRecordSets(zone))
	}
	if got := formatPlan(mustReconcile(t, desiredBankZone(pods), zone, dns.Options{})); got != "" {
		t.Errorf("changes to an unknown pool:\n%s", got)
	}
	ptrSets := mustApplyPlan(t, nil, mustReconcile(t, desiredReverseZone(foreign), nil, dns.Options{}))
	if got := formatPlan(mustReconcile(t, desiredReverseZone(desiredBankZone(pods)), ptrSets, dns.Options{})); got != "" {
		t.Errorf("changes to its PTR records:\n%s", got)
	}
	forget := dns.Options{Forget: []string{"cache"}}
	if got := formatRecordSets(mustApplyPlan(t, zone, mustReconcile(t, desiredBankZone(pods), zone, forget))) +
		formatRecordSets(mustApplyPlan(t, ptrSets, mustReconcile(t, desiredReverseZone(desiredBankZone(pods)), ptrSets,
			forget))); strings.Contains(got, "cache") ||
		strings.Contains(got, "10.1.0.99") {
		t.Errorf("records of a removed pool remain:\n%s", got)
	}
}

// A per-zone StatefulSet has no replicas if the cluster has fewer replicas than zones, but an existing pod still gets a name.
func TestDesiredIncludesPodsOfEmptyPool(t *testing.T) {
	b := bankTopology()
	b.Spec.Regions[0].Clusters[0].Replicas = 0
	b.Spec.Regions[0].Clusters[0].Pools = map[string]int{"bank": 2, "cache": 0}
	live := dns.Endpoint{Replica: regions.ReplicaID{Cluster: "use1", Pool: "cache"}, PodUID: "z", IPs: []string{"10.1.0.99"}}
	if got := formatRecordSets(dns.Desired(b, bankSeeds(), append(allPods(), live))); !strings.Contains(got, "cache-0.use1") {
		t.Errorf("unexpected records:\n%s", got)
	}
}
