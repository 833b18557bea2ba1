package dns_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
)

var sqlPort = dns.Port{Name: "sql", Number: 26257}

func allPods() []dns.Endpoint {
	return []dns.Endpoint{
		podEndpoint("use1", 0, "a", "10.1.0.4"), podEndpoint("use1", 1, "b", "10.1.0.5"),
		podEndpoint("euw1", 0, "c", "10.2.0.4", "fd00::2"), podEndpoint("euw2", 0, "d", "10.3.0.4"),
	}
}

// podsInCluster returns n pods with addresses in 10.<network>.0.0/24.
func podsInCluster(cluster string, n, network int) []dns.Endpoint {
	var out []dns.Endpoint
	for i := range n {
		out = append(out, podEndpoint(cluster, i, fmt.Sprint(cluster, i), fmt.Sprintf("10.%d.0.%d", network, i+1)))
	}
	return out
}

// setRecordValues simulates an external edit.
func setRecordValues(zone []dns.RecordSet, name string, kind dns.Type, values ...string) {
	for i, s := range zone {
		if s.Name == name && s.Type == kind {
			zone[i].Values = values
		}
	}
}

func desiredBankZone(endpoints []dns.Endpoint, unread ...string) dns.DesiredZone {
	return dns.NewDesiredZone(bankTopology(), bankSeeds(), endpoints, unread, sqlPort)
}

func mustApplyPlan(t interface{ Fatal(args ...any) }, sets []dns.RecordSet, plan dns.Reconciliation) []dns.RecordSet {
	for _, set := range plan.Sets {
		after, err := dns.Apply(sets, set.Changes)
		if err != nil {
			t.Fatal(err)
		}
		sets = after
	}
	return sets
}

func mustReconcile(t *testing.T, w dns.DesiredZone, sets []dns.RecordSet, o dns.Options) dns.Reconciliation {
	t.Helper()
	plan, err := dns.Reconcile(w, dns.Snapshot{Sets: sets}, o)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// zoneWithPublishedPods returns an external parent zone after publishing the bank's records.
func zoneWithPublishedPods(t *testing.T, endpoints []dns.Endpoint) []dns.RecordSet {
	t.Helper()
	base := []dns.RecordSet{
		recordSet("db.example.com.", dns.TypeSOA, 60, "ns1.db.example.com. hostmaster.db.example.com. 1 2 3 4 5"),
		recordSet("db.example.com.", dns.TypeNS, 60, "ns1.db.example.com."),
		recordSet("www.db.example.com.", dns.TypeA, 60, "192.0.2.1"),
	}
	return mustApplyPlan(t, base, mustReconcile(t, desiredBankZone(endpoints), base, dns.Options{}))
}

func formatPlan(plan dns.Reconciliation) string {
	var b strings.Builder
	for _, c := range plan.Changes() {
		fmt.Fprintf(&b, "%s %s %s → %s\n", c.Action, c.Name, strings.Join(c.Before, ","), strings.Join(c.After, ","))
	}
	for _, o := range plan.Obstacles {
		fmt.Fprintf(&b, "obstacle %s: %s\n", o.Name, o.Why)
	}
	for _, e := range plan.Edited {
		fmt.Fprintf(&b, "edited %s\n", e.Name)
	}
	return b.String()
}

func deploymentZoneOf(name string) string {
	labels := strings.Split(name, ".")
	i := slices.IndexFunc(labels, func(l string) bool { return l == "a" || l == "staging" || l == "bank" })
	return strings.Join(labels[max(i, 0):], ".")
}

// ownedRecordSets returns a name's A set and a matching ownership record.
func ownedRecordSets(name, cluster string, addresses ...string) []dns.RecordSet {
	var sets []dns.RecordSet
	if len(addresses) > 0 {
		sets = append(sets, recordSet(name, dns.TypeA, 15, addresses...))
	}
	owner := dns.Ownership{Deployment: "bank", Zone: dns.ZoneHash(deploymentZoneOf(name)), Cluster: cluster, Hash: dns.HashSets(sets)}
	if len(addresses) == 0 {
		owner.Hash = "what-it-was"
	}
	return append(sets, recordSet(dns.OwnershipRecordName(name), dns.TypeTXT, dns.OwnershipTTL, owner.Text()))
}
