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
		zone := genOthers(t)
		before := genPods(t, "before")
		first, err := dns.Reconcile(wanted(before), dns.Snapshot{Sets: zone}, dns.Options{})
		if err != nil {
			t.Fatal(err)
		}
		zone = made(t, zone, first)
		var unread []string
		for _, cluster := range []string{"use1", "euw1", "euw2"} {
			if rapid.Bool().Draw(t, "unread "+cluster) {
				unread = append(unread, cluster)
			}
		}
		pods := slices.DeleteFunc(genPods(t, "after"), func(e dns.Endpoint) bool { return slices.Contains(unread, e.Replica.Cluster) })
		w := wanted(pods, unread...)
		plan, err := dns.Reconcile(w, dns.Snapshot{Sets: zone}, dns.Options{})
		if err != nil {
			t.Fatal(err)
		}
		after := made(t, zone, plan)
		checkOthers(t, zone, after, unread)
		checkWanted(t, w, after, plan)
		if again, err := dns.Reconcile(w, dns.Snapshot{Sets: after}, dns.Options{}); err != nil || len(again.Sets) > 0 {
			t.Fatalf("one pass was not enough: %v, %v", again.Sets, err)
		}
	})
}

// genOthers puts some records at desired names.
func genOthers(t *rapid.T) []dns.RecordSet {
	var zone []dns.RecordSet
	for _, n := range append(dns.Names(bank(), bankSlots()), dns.Name{Name: "www.bank.db.example.com."}) {
		switch rapid.IntRange(0, 9).Draw(t, n.Name) {
		case 0:
			zone = append(zone, set(n.Name, dns.TypeA, 60, "192.0.2.7"))
		case 1:
			zone = append(zone, set(n.Name, dns.TypeCNAME, 60, "elsewhere.net."))
		case 2:
			zone = append(zone, set(n.Name, dns.TypeTXT, 60, `"theirs"`))
		case 3:
			zone = append(zone, set(dns.OwnerName(n.Name), dns.TypeTXT, 60, dns.Ownership{Deployment: "other", Hash: "1"}.Text()))
		}
	}
	return zone
}

func genPods(t *rapid.T, label string) []dns.Endpoint {
	var pods []dns.Endpoint
	for i, id := range []regions.ReplicaID{id("use1", 0), id("use1", 1), id("euw1", 0), id("euw2", 0)} {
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

func checkOthers(t *rapid.T, before, after []dns.RecordSet, unread []string) {
	for _, s := range before {
		name, isOwner := strings.CutPrefix(s.Name, "_owner.")
		theirs := s.Type == dns.TypeCNAME || slices.Contains(s.Values, "192.0.2.7") || slices.Contains(s.Values, `"theirs"`) ||
			strings.Contains(s.Values[0], "deployment=other")
		ofUnread := slices.ContainsFunc(unread, func(c string) bool { return strings.HasSuffix(name, "."+c+".bank.db.example.com.") })
		if !theirs && !ofUnread || isOwner && !theirs && !ofUnread {
			continue
		}
		if !slices.ContainsFunc(after, func(a dns.RecordSet) bool {
			return a.Name == s.Name && a.Type == s.Type && slices.Equal(a.Values, s.Values)
		}) {
			t.Fatalf("%s %s %v is gone or changed", s.Name, s.Type, s.Values)
		}
	}
}

// checkWanted skips blocked names and sets that can involve unread clusters.
func checkWanted(t *rapid.T, w dns.Wanted, after []dns.RecordSet, plan dns.Reconciliation) {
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
