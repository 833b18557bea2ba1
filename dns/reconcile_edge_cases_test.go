package dns_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

func TestReconcileDeletesSurplusSeedsAndRemovedReplicas(t *testing.T) {
	zone := append(zoneWithPublishedPods(t, allPods()), ownedRecordSets("join-7.bank.db.example.com.", "", "10.1.0.4")...)
	w := desiredBankZone(slices.Delete(allPods(), 1, 2))
	w.Retired = []regions.ReplicaID{replicaID("use1", 1)}
	got := formatPlan(mustReconcile(t, w, zone, dns.Options{}))
	for _, want := range []string{"delete join-7.bank.db.example.com.", "delete bank-1.use1.bank.db.example.com."} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

// The seed moves from a dual-stack replica to a single-stack replica in another cluster.
func TestReconcileMovesSeedOwnershipBetweenClusters(t *testing.T) {
	zone := zoneWithPublishedPods(t, allPods())
	seeds := bankSeeds()
	seeds[1] = replicaID("use1", 0) // previously in euw1
	after := mustApplyPlan(t, zone, mustReconcile(t, dns.NewDesiredZone(bankTopology(), seeds, allPods(), nil, sqlPort), zone,
		dns.Options{}))
	if got := formatRecordSets(after); !strings.Contains(got,
		`_owner.join-1.bank.db.example.com. 60 TXT "v1;tool=quorate;deployment=bank;zone=70a8c851;cluster=use1;`) {
		t.Errorf("unexpected records:\n%s", got)
	}
}

// The ownership hash must not adopt an external edit at a name that cannot be published.
func TestReconcileKeepsOwnershipOfBlockedNames(t *testing.T) {
	const host = "bank-0.use1.bank.db.example.com."
	zone := zoneWithPublishedPods(t, allPods())
	setRecordValues(zone, host, dns.TypeA, "192.0.2.66")
	zone = append(zone, recordSet("use1.bank.db.example.com.", dns.TypeNS, 60, "ns.elsewhere.net."))
	plan := mustReconcile(t, desiredBankZone(allPods()), zone, dns.Options{})
	if len(plan.Sets) != 0 || len(plan.Edited) != 1 || !plan.Edited[0].Stays {
		t.Errorf("beside an obstacle %+v changes, edited %+v", plan.Sets, plan.Edited)
	}
}

func TestReconcileKeepsOwnershipOfOversizedSets(t *testing.T) {
	topology := bankTopology()
	topology.Spec.Regions[1].Clusters[0].Replicas, topology.Spec.Regions[1].Clusters[1].Replicas = 60, 60
	const region = "europe-west1.bank.db.example.com."
	zone := mustApplyPlan(t, nil, mustReconcile(t, dns.NewDesiredZone(topology, nil, podsInCluster("euw1", 60, 2), nil), nil,
		dns.Options{}))
	for i, s := range zone {
		if s.Name == region && s.Type == dns.TypeA {
			zone[i].Values = s.Values[1:]
		}
	}
	plan := mustReconcile(t, dns.NewDesiredZone(topology, nil, podsInCluster("euw2", 60, 3), []string{"euw1"}), zone, dns.Options{})
	if i := slices.IndexFunc(plan.Sets, func(s dns.ChangeSet) bool { return s.Name == region }); i >= 0 {
		t.Errorf("the region's name changes: %+v", plan.Sets[i])
	}
}

func TestDeleteCapIgnoresPTRRecords(t *testing.T) {
	zone := mustApplyPlan(t, nil, mustReconcile(t, desiredReverseZone(desiredBankZone(podsInCluster("use1", 12, 1))), nil, dns.Options{}))
	if got := formatPlan(mustReconcile(t, desiredReverseZone(desiredBankZone(nil)), zone, dns.Options{})); strings.Count(got,
		"delete ") != 12 {
		t.Errorf("twelve restarts:\n%s", got)
	}
}

func TestPreserveUnreadClustersInSharedNames(t *testing.T) {
	const region, service = "europe-west1.bank.db.example.com.", "_sql._tcp.europe-west1.bank.db.example.com."
	actual := []dns.RecordSet{
		recordSet("bank-0.euw2.bank.db.example.com.", dns.TypeA, 15, "10.3.0.4"),
		recordSet(region, dns.TypeA, 15, "10.2.0.4", "10.3.0.4"), // the replica name of 10.2.0.4 was deleted externally
		recordSet(service, dns.TypeSRV, 30, "0 100 1 bank-0.euw1.bank.db.example.com.", "0 100 1 bank-0.euw2.bank.db.example.com.",
			"0 100 1 elsewhere.net."),
	}
	change := func(action dns.Action, name string, kind dns.Type, ttl int, after ...string) dns.Change {
		i := slices.IndexFunc(actual, func(s dns.RecordSet) bool { return s.Name == name })
		return dns.Change{Action: action, Name: name, Type: kind, TTL: ttl, Before: actual[i].Values, After: after}
	}
	tests := map[string]struct {
		change dns.Change
		want   string // action, TTL and values; empty for no change
	}{
		"an unknown address is kept": {change(dns.Update, region, dns.TypeA, 15, "10.3.0.9"), "update 15 [10.2.0.4 10.3.0.9]"},
		"partial removal":            {change(dns.Delete, region, dns.TypeA, 0), "update 15 [10.2.0.4]"},
		"different TTL":              {change(dns.Update, region, dns.TypeA, 20, "10.3.0.4"), "update 20 [10.2.0.4 10.3.0.4]"},
		"nothing else":               {change(dns.Update, region, dns.TypeA, 15, "10.3.0.4"), ""},
		"an unknown target is kept": {
			change(dns.Delete, service, dns.TypeSRV, 0), "update 30 [0 100 1 bank-0.euw1.bank.db.example.com. 0 100 1 elsewhere.net.]",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := ""
			for _, c := range dns.PreserveUnreadClusters([]dns.Change{test.change}, bankZone, dns.Names(bankTopology(), nil), actual,
				"euw1") {
				got += fmt.Sprint(c.Action, " ", c.TTL, " ", c.After)
			}
			if got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

// The cluster and region names are deleted with the last replica.
func TestReconcileDeletesNamesOfEmptyClusters(t *testing.T) {
	zone := zoneWithPublishedPods(t, allPods())
	empty := bankTopology()
	empty.Spec.Regions[0].Clusters[0].Replicas = 0
	pods := slices.DeleteFunc(allPods(), func(e dns.Endpoint) bool { return e.Replica.Cluster == "use1" })
	after := mustApplyPlan(t, zone, mustReconcile(t, dns.NewDesiredZone(empty, nil, pods, nil, sqlPort), zone, dns.Options{}))
	for _, s := range after {
		if strings.Contains(s.Name, "use1") || strings.Contains(s.Name, "us-east1") {
			t.Errorf("%s %s %v is left", s.Name, s.Type, s.Values)
		}
	}
}

// The exemption includes the cluster, region and SRV names.
func TestDeleteCapExemptsRemovedClusters(t *testing.T) {
	full, empty := bankTopology(), bankTopology()
	full.Spec.Regions[0].Clusters[0].Replicas, empty.Spec.Regions[0].Clusters[0].Replicas = 6, 0
	rest := slices.DeleteFunc(allPods(), func(e dns.Endpoint) bool { return e.Replica.Cluster == "use1" })
	ports := []dns.Port{sqlPort, {Name: "http", Number: 8080}}
	pods := rest
	var retired []regions.ReplicaID
	for i := range 6 {
		retired = append(retired, replicaID("use1", i))
		pods = append(pods, podEndpoint("use1", i, "a", fmt.Sprintf("10.1.0.%d", i+1)))
	}
	w := dns.NewDesiredZone(full, nil, pods, nil, ports...)
	zone := mustApplyPlan(t, nil, mustReconcile(t, w, nil, dns.Options{}))
	w = dns.NewDesiredZone(empty, nil, rest, nil, ports...)
	if _, err := dns.Reconcile(w, dns.Snapshot{Sets: zone}, dns.Options{}); err == nil {
		t.Error("ten names were deleted without a plan that retires them")
	}
	w.Retired = retired
	mustReconcile(t, w, zone, dns.Options{})
	empty.Spec.Regions[0].Clusters[0].IsBeingRemoved = true // its replicas are unknown
	for _, s := range mustApplyPlan(t, zone, mustReconcile(t, dns.NewDesiredZone(empty, nil, rest, nil, ports...), zone, dns.Options{})) {
		if strings.Contains(s.Name+strings.Join(s.Values, " "), "use1") || strings.Contains(s.Name, "us-east1") {
			t.Errorf("%s %s %v of a removed cluster remains", s.Name, s.Type, s.Values)
		}
	}
}
