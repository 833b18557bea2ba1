package dns_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// For any zone, records of other owners and of unread clusters survive, and one pass publishes the desired records of the other clusters.
func TestReconcileProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zone := genForeignRecords(t)
		before := genPodEndpoints(t, "before")
		first, err := dns.Reconcile(desiredBankZone(before), dns.Snapshot{Sets: zone}, dns.Options{})
		if err != nil {
			t.Fatal(err)
		}
		zone = mustApplyPlan(t, zone, first)
		var unread []string
		for _, cluster := range []string{"use1", "euw1", "euw2"} {
			if rapid.Bool().Draw(t, "unread "+cluster) {
				unread = append(unread, cluster)
			}
		}
		pods := slices.DeleteFunc(genPodEndpoints(t, "after"), func(e dns.Endpoint) bool {
			return slices.Contains(unread,
				e.Replica.Cluster)
		})
		w := desiredBankZone(pods, unread...)
		plan, err := dns.Reconcile(w, dns.Snapshot{Sets: zone}, dns.Options{})
		if err != nil {
			t.Fatal(err)
		}
		after := mustApplyPlan(t, zone, plan)
		assertForeignAndUnreadUnchanged(t, zone, after, unread)
		assertDesiredSetsPublished(t, w, after, plan)
		if again, err := dns.Reconcile(w, dns.Snapshot{Sets: after}, dns.Options{}); err != nil || len(again.Sets) > 0 {
			t.Fatalf("one pass was not enough: %v, %v", again.Sets, err)
		}
	})
}

// genForeignRecords puts some records at desired names.
func genForeignRecords(t *rapid.T) []dns.RecordSet {
	var zone []dns.RecordSet
	for _, n := range append(dns.Names(bankTopology(), bankSeeds()), dns.Name{Name: "www.bank.db.example.com."}) {
		switch rapid.IntRange(0, 9).Draw(t, n.Name) {
		case 0:
			zone = append(zone, recordSet(n.Name, dns.TypeA, 60, "192.0.2.7"))
		case 1:
			zone = append(zone, recordSet(n.Name, dns.TypeCNAME, 60, "elsewhere.net."))
		case 2:
			zone = append(zone, recordSet(n.Name, dns.TypeTXT, 60, `"theirs"`))
		case 3:
			zone = append(zone, recordSet(dns.OwnershipRecordName(n.Name), dns.TypeTXT, 60, dns.Ownership{
				Deployment: "other",
				Hash:       "1",
			}.Text()))
		}
	}
	return zone
}

func genPodEndpoints(t *rapid.T, label string) []dns.Endpoint {
	var pods []dns.Endpoint
	for i, id := range []regions.ReplicaID{replicaID("use1", 0), replicaID("use1", 1), replicaID("euw1", 0), replicaID("euw2", 0)} {
		if n := rapid.IntRange(0, 3).Draw(t, fmt.Sprint(label, id)); n > 0 {
			ips := []string{fmt.Sprintf("10.%d.0.%d", i, n)}
			if n == 3 {
				ips = append(ips, fmt.Sprintf("fd00::%d", i))
			}
			pods = append(pods, dns.Endpoint{Replica: id, PodUID: fmt.Sprint(n), IPs: ips})
		}
	}
	return pods
}

func assertForeignAndUnreadUnchanged(t *rapid.T, before, after []dns.RecordSet, unread []string) {
	for _, s := range before {
		name, isOwner := strings.CutPrefix(s.Name, "_owner.")
		foreign := s.Type == dns.TypeCNAME || slices.Contains(s.Values, "192.0.2.7") || slices.Contains(s.Values, `"theirs"`) ||
			strings.Contains(s.Values[0], "deployment=other")
		ofUnread := slices.ContainsFunc(unread, func(c string) bool { return strings.HasSuffix(name, "."+c+".bank.db.example.com.") })
		if !foreign && !ofUnread || isOwner && !foreign && !ofUnread {
			continue
		}
		if !slices.ContainsFunc(after, func(a dns.RecordSet) bool {
			return a.Name == s.Name && a.Type == s.Type && slices.Equal(a.Values, s.Values)
		}) {
			t.Fatalf("%s %s %v is gone or changed", s.Name, s.Type, s.Values)
		}
	}
}

// assertDesiredSetsPublished skips blocked names and sets that can involve unread clusters.
func assertDesiredSetsPublished(t *rapid.T, w dns.DesiredZone, after []dns.RecordSet, plan dns.Reconciliation) {
	blocked := map[string]bool{}
	for _, o := range plan.Obstacles {
		blocked[o.Name] = true
	}
	for _, s := range w.Sets {
		if blocked[s.Name] || s.Cluster == "" && len(w.Unread) > 0 {
			continue
		}
		if name := dns.Canonical(s.Name); s.Cluster != "" && !strings.Contains(name, s.Cluster) && len(w.Unread) > 0 {
			continue // a region or seed name can include an unread cluster
		}
		if !slices.ContainsFunc(after, func(a dns.RecordSet) bool {
			return a.Name == dns.Canonical(s.Name) && a.Type == s.Type && slices.Equal(a.Values, s.Values)
		}) {
			t.Fatalf("%s %s %v is wanted and missing", s.Name, s.Type, s.Values)
		}
	}
}
