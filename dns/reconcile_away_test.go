package dns_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
)

// A region without pods keeps its names and SRV records, because negative answers can be cached for a long time.
func TestReconcileKeepsServicesOfAwayPods(t *testing.T) {
	zone := published(t, allPods())
	if got := summary(reconcile(t, wanted(allPods()[2:]), zone, dns.Options{})); strings.Contains(got, "delete") {
		t.Errorf("records while a region's pods are down:\n%s", got)
	}
	if got := summary(reconcile(t, wanted(nil), zone, dns.Options{})); got != "" {
		t.Errorf("records while all pods are down:\n%s", got)
	}
	noPorts := dns.WantedOf(bank(), bankSlots(), allPods(), nil)
	if got := summary(reconcile(t, noPorts, zone, dns.Options{})); strings.Count(got, "delete _sql._tcp.") < 3 {
		t.Errorf("records of a removed port were kept:\n%s", got)
	}
}

// Updating the ownership record of an unread cluster would make an external edit look like ours.
func TestReconcileLeavesOwnershipOfUnread(t *testing.T) {
	zone := published(t, allPods())
	edit(zone, "bank-0.use1.bank.db.example.com.", dns.TypeA, "192.0.2.66")
	plan := reconcile(t, wanted(allPods(), "use1"), zone, dns.Options{})
	if len(plan.Sets) != 0 || len(plan.Edited) != 1 || !plan.Edited[0].Stays {
		t.Errorf("unread cluster: changes %+v, edited %+v", plan.Sets, plan.Edited)
	}
	plan = reconcile(t, wanted(allPods()), zone, dns.Options{})
	if len(plan.Sets) != 1 || len(plan.Edited) != 1 || plan.Edited[0].Stays {
		t.Errorf("after reading the cluster: changes %+v, edited %+v", plan.Sets, plan.Edited)
	}
}

// Making no change is better than writing a set that servers reject.
func TestReconcileCountsWhatStays(t *testing.T) {
	topology := bank()
	topology.Spec.Regions[1].Clusters[0].Replicas = 60
	topology.Spec.Regions[1].Clusters[1].Replicas = 60
	first := reconcile(t, dns.WantedOf(topology, nil, podsOf("euw1", 60, 2), nil), nil, dns.Options{})
	zone := made(t, nil, first)
	w := dns.WantedOf(topology, nil, podsOf("euw2", 60, 3), []string{"euw1"})
	plan := reconcile(t, w, zone, dns.Options{})
	if len(plan.Obstacles) != 1 || plan.Obstacles[0].Name != "europe-west1.bank.db.example.com." ||
		!strings.Contains(plan.Obstacles[0].Why, " 120 ") {
		t.Errorf("60 that stay and 60 more:\n%s", summary(plan))
	}
	for _, s := range made(t, zone, plan) {
		if len(s.Values) > dns.MaxSet {
			t.Errorf("%s %s holds %d records", s.Name, s.Type, len(s.Values))
		}
	}
}

// A PTR record shared by two clusters is deleted once no pod has the address, but not while a cluster is unread.
func TestReconcileDeletesSharedReverseNames(t *testing.T) {
	both := []dns.Endpoint{pod("use1", 0, "a", "10.1.0.4"), pod("euw1", 0, "c", "10.1.0.4")}
	sets := made(t, nil, reconcile(t, in10(wanted(both)), nil, dns.Options{}))
	if got := table(sets); strings.Count("\n"+got, "\n4.0.1.10.in-addr.arpa. 15 PTR bank-0.euw1.bank.db.example.com.,bank-0.use1") != 1 {
		t.Fatalf("of one address in two clusters:\n%s", got)
	}
	if got := summary(reconcile(t, in10(wanted(nil, "euw1")), sets, dns.Options{})); got != "" {
		t.Errorf("while a cluster is not read:\n%s", got)
	}
	if left := made(t, sets, reconcile(t, in10(wanted(nil)), sets, dns.Options{})); len(left) != 0 {
		t.Errorf("records remain for an unused address:\n%s", table(left))
	}
}
