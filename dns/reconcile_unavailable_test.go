package dns_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
)

// A region without pods keeps its names and SRV records, because negative answers can be cached for a long time.
func TestReconcileKeepsSRVRecordsOfMissingPods(t *testing.T) {
	zone := zoneWithPublishedPods(t, allPods())
	if got := formatPlan(mustReconcile(t, desiredBankZone(allPods()[2:]), zone, dns.Options{})); strings.Contains(got, "delete") {
		t.Errorf("records while a region's pods are down:\n%s", got)
	}
	if got := formatPlan(mustReconcile(t, desiredBankZone(nil), zone, dns.Options{})); got != "" {
		t.Errorf("records while all pods are down:\n%s", got)
	}
	noPorts := dns.NewDesiredZone(bankTopology(), bankSeeds(), allPods(), nil)
	if got := formatPlan(mustReconcile(t, noPorts, zone, dns.Options{})); strings.Count(got, "delete _sql._tcp.") < 3 {
		t.Errorf("records of a removed port were kept:\n%s", got)
	}
}

// Updating the ownership record of an unread cluster would make an external edit look like ours.
func TestReconcileKeepsOwnershipOfUnreadCluster(t *testing.T) {
	zone := zoneWithPublishedPods(t, allPods())
	setRecordValues(zone, "bank-0.use1.bank.db.example.com.", dns.TypeA, "192.0.2.66")
	plan := mustReconcile(t, desiredBankZone(allPods(), "use1"), zone, dns.Options{})
	if len(plan.Sets) != 0 || len(plan.Edited) != 1 || !plan.Edited[0].Stays {
		t.Errorf("unread cluster: changes %+v, edited %+v", plan.Sets, plan.Edited)
	}
	plan = mustReconcile(t, desiredBankZone(allPods()), zone, dns.Options{})
	if len(plan.Sets) != 1 || len(plan.Edited) != 1 || plan.Edited[0].Stays {
		t.Errorf("after reading the cluster: changes %+v, edited %+v", plan.Sets, plan.Edited)
	}
}

// Making no change is better than writing a set that servers reject.
func TestSetSizeLimitCountsPreservedRecords(t *testing.T) {
	topology := bankTopology()
	topology.Spec.Regions[1].Clusters[0].Replicas = 60
	topology.Spec.Regions[1].Clusters[1].Replicas = 60
	first := mustReconcile(t, dns.NewDesiredZone(topology, nil, podsInCluster("euw1", 60, 2), nil), nil, dns.Options{})
	zone := mustApplyPlan(t, nil, first)
	w := dns.NewDesiredZone(topology, nil, podsInCluster("euw2", 60, 3), []string{"euw1"})
	plan := mustReconcile(t, w, zone, dns.Options{})
	if len(plan.Obstacles) != 1 || plan.Obstacles[0].Name != "europe-west1.bank.db.example.com." ||
		!strings.Contains(plan.Obstacles[0].Why, " 120 ") {
		t.Errorf("60 that stay and 60 more:\n%s", formatPlan(plan))
	}
	for _, s := range mustApplyPlan(t, zone, plan) {
		if len(s.Values) > dns.MaxRecordsPerSet {
			t.Errorf("%s %s holds %d records", s.Name, s.Type, len(s.Values))
		}
	}
}

// A PTR record shared by two clusters is deleted once no pod has the address, but not while a cluster is unread.
func TestReconcileDeletesSharedPTRRecords(t *testing.T) {
	both := []dns.Endpoint{podEndpoint("use1", 0, "a", "10.1.0.4"), podEndpoint("euw1", 0, "c", "10.1.0.4")}
	sets := mustApplyPlan(t, nil, mustReconcile(t, desiredReverseZone(desiredBankZone(both)), nil, dns.Options{}))
	if got := formatRecordSets(sets); strings.Count("\n"+got, "\n"+
		"4.0.1.10.in-addr.arpa. 15 PTR bank-0.euw1.bank.db.example.com.,bank-0.use1") != 1 {
		t.Fatalf("of one address in two clusters:\n%s", got)
	}
	if got := formatPlan(mustReconcile(t, desiredReverseZone(desiredBankZone(nil, "euw1")), sets, dns.Options{})); got != "" {
		t.Errorf("while a cluster is not read:\n%s", got)
	}
	if remaining := mustApplyPlan(t, sets, mustReconcile(t, desiredReverseZone(desiredBankZone(nil)), sets,
		dns.Options{})); len(remaining) != 0 {
		t.Errorf("records remain for an unused address:\n%s", formatRecordSets(remaining))
	}
}
