package dns_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

func TestReconcilePublishesAllRecords(t *testing.T) {
	zone := zoneWithPublishedPods(t, allPods())
	text := formatRecordSets(zone)
	for _, line := range []string{
		`bank-0.use1.bank.db.example.com. 15 A 10.1.0.4`,
		`_sql._tcp.bank.db.example.com. 30 SRV 0 100 26257 bank-0.euw1.bank.db.example.com.,0 100 26257 bank-0.euw2`,
		`_sql._tcp.us-east1.bank.db.example.com. 30 SRV 0 100 26257 bank-0.use1.bank.db.example.com.,0 100 26257 bank-1.use1.bank.db.example.com.`,
		`_owner.bank-0.use1.bank.db.example.com. 60 TXT "v1;tool=quorate;deployment=bank;zone=70a8c851;cluster=use1;hash=`,
		`_owner.join-0.bank.db.example.com. 60 TXT "v1;tool=quorate;deployment=bank;zone=70a8c851;cluster=use1;hash=`,
		`_owner._sql._tcp.bank.db.example.com. 60 TXT "v1;tool=quorate;deployment=bank;zone=70a8c851;cluster=;hash=`,
		`www.db.example.com. 60 A 192.0.2.1`,
	} {
		if !strings.Contains(text, line) {
			t.Errorf("the zone lacks %q:\n%s", line, text)
		}
	}
	if again := formatPlan(mustReconcile(t, desiredBankZone(allPods()), zone, dns.Options{})); again != "" {
		t.Errorf("published names change again:\n%s", again)
	}
}

func TestReconcileWithExternalEditsAndUnreadClusters(t *testing.T) {
	const host = "bank-0.use1.bank.db.example.com."
	without := func(sets []dns.RecordSet, name string, types ...dns.Type) []dns.RecordSet {
		return slices.DeleteFunc(slices.Clone(sets), func(s dns.RecordSet) bool { return s.Name == name && slices.Contains(types, s.Type) })
	}
	moved := slices.Replace(allPods(), 0, 1, podEndpoint("use1", 0, "a2", "10.1.0.9"))
	type test struct {
		name    string
		zone    func([]dns.RecordSet) []dns.RecordSet
		wanted  dns.DesiredZone
		options dns.Options
		want    string // expected substrings of the formatted plan, one per line; a leading ! forbids one
	}
	add := func(more ...dns.RecordSet) func([]dns.RecordSet) []dns.RecordSet {
		return func(sets []dns.RecordSet) []dns.RecordSet { return append(slices.Clone(sets), more...) }
	}
	tests := []test{
		{
			name: "a pod moved", wanted: desiredBankZone(moved), want: "update " + host +
				" 10.1.0.4 → 10.1.0.9\nupdate join-0.bank.db.example.com. 10.1.0.4 → 10.1.0.9\n!edited",
		},
		{
			name:   "a pod is away",
			wanted: desiredBankZone(allPods()[1:]),
			want:   "!update " + host + "\nupdate us-east1.bank.db.example.com. 10.1.0.4,10.1.0.5 → 10.1.0.5\n!join-0",
		},
		{name: "a cluster is unread", wanted: desiredBankZone(allPods()[2:], "use1"), want: "!use1\n!us-east1\n!_sql\n!join"},
		{name: "edited by hand", zone: func(s []dns.RecordSet) []dns.RecordSet {
			return append(without(s, host, dns.TypeA), recordSet(host, dns.TypeA, 15, "10.9.9.9"))
		}, wanted: desiredBankZone(allPods()), want: "update " + host + " 10.9.9.9 → 10.1.0.4\nedited " + host},
		{name: "deleted by hand", zone: func(s []dns.RecordSet) []dns.RecordSet {
			return without(s, host, dns.TypeA)
		}, wanted: desiredBankZone(allPods()), want: "create " + host + "  → 10.1.0.4\nedited " + host},
		{name: "ownership deleted", zone: func(s []dns.RecordSet) []dns.RecordSet {
			return without(s, dns.OwnershipRecordName(host), dns.TypeTXT)
		}, wanted: desiredBankZone(moved), want: "obstacle " + host + "\n!update " + host},
		{name: "another deployment's", zone: func(s []dns.RecordSet) []dns.RecordSet {
			return append(without(s, dns.OwnershipRecordName(host), dns.TypeTXT),
				recordSet(dns.OwnershipRecordName(host), dns.TypeTXT, 60, dns.Ownership{Deployment: "other", Hash: "0"}.Text()))
		}, wanted: desiredBankZone(moved), want: "obstacle " + host},
		{
			name: "taken over", zone: func(s []dns.RecordSet) []dns.RecordSet {
				return without(s, dns.OwnershipRecordName(host), dns.TypeTXT)
			}, wanted: desiredBankZone(moved), options: dns.Options{TakeOver: []string{"BANK-0.use1.bank.db.example.com"}},
			want: "update " + host + " 10.1.0.4 → 10.1.0.9\n!obstacle",
		},
		{
			name: "unrelated TXT record", zone: add(recordSet(host, dns.TypeTXT, 60, `"hello"`)), wanted: desiredBankZone(moved),
			want: "update " + host + " 10.1.0.4 → 10.1.0.9\n!delete\n!hello\n!obstacle",
		},
		{name: "an alias in the way", zone: func(s []dns.RecordSet) []dns.RecordSet {
			return append(without(without(s, host, dns.TypeA), dns.OwnershipRecordName(host), dns.TypeTXT),
				recordSet(host, dns.TypeCNAME, 60, "www.db.example.com."))
		}, wanted: desiredBankZone(allPods()), want: "obstacle " + host},
		{
			name: "a wildcard, nothing new", zone: add(recordSet("*.db.example.com.", dns.TypeA, 60, "192.0.2.9")),
			wanted: desiredBankZone(moved),
			want:   "update " + host + " 10.1.0.4 → 10.1.0.9\n!obstacle",
		},
		{name: "a wildcard, a new name", zone: func(s []dns.RecordSet) []dns.RecordSet {
			return append(without(without(s, host, dns.TypeA), dns.OwnershipRecordName(host), dns.TypeTXT),
				recordSet("*.use1.bank.db.example.com.", dns.TypeA, 60, "192.0.2.9"))
		}, wanted: desiredBankZone(allPods()), want: "obstacle " + host},
		{name: "a wildcard above the closest encloser", zone: func(s []dns.RecordSet) []dns.RecordSet {
			return append(without(without(s, host, dns.TypeA), dns.OwnershipRecordName(host), dns.TypeTXT),
				recordSet("*.db.example.com.", dns.TypeA, 60, "192.0.2.9"))
		}, wanted: desiredBankZone(allPods()), want: "create " + host + "  → 10.1.0.4\n!obstacle"},
		{name: "a wildcard, nothing there yet", zone: func([]dns.RecordSet) []dns.RecordSet {
			return []dns.RecordSet{
				recordSet("db.example.com.", dns.TypeSOA, 60, "ns1.db.example.com. hostmaster.db.example.com. 1 2 3 4 5"),
				recordSet("*.db.example.com.", dns.TypeA, 60, "192.0.2.9"),
			}
		}, wanted: desiredBankZone(allPods()), want: "create " + host + "  → 10.1.0.4\n!obstacle"},
		{
			name: "stale view of an unread cluster",
			zone: func([]dns.RecordSet) []dns.RecordSet {
				return zoneWithPublishedPods(t, slices.Replace(allPods(), 2, 3, podEndpoint("euw1", 0, "c2", "10.2.0.9")))
			},
			wanted: desiredBankZone(allPods(), "euw1"), want: "!10.2.0.4",
		},
		{
			name: "a cluster of a newer topology",
			zone: func(s []dns.RecordSet) []dns.RecordSet {
				s = append(without(s, "us-east1.bank.db.example.com.", dns.TypeA),
					recordSet("us-east1.bank.db.example.com.", dns.TypeA, 15, "10.1.0.4", "10.1.0.5", "10.7.0.1"))
				return append(s, ownedRecordSets("bank-0.usw9.bank.db.example.com.", "usw9", "10.7.0.1")...)
			},
			wanted: desiredBankZone(moved), want: "update us-east1.bank.db.example.com. 10.1.0.4,10.1.0.5,10.7.0.1 → " +
				"10.1.0.5,10.1.0.9,10.7.0.1",
		},
		{ // its targets are not written yet
			name: "a service of a newer topology",
			zone: func(s []dns.RecordSet) []dns.RecordSet {
				for i, service := range s {
					if service.Name == "_sql._tcp.bank.db.example.com." {
						s[i].Values = append(slices.Clone(service.Values), "0 100 26257 bank-0.usw9.bank.db.example.com.")
					}
				}
				return s
			},
			wanted: desiredBankZone(moved), want: "!usw9",
		},
		{
			name: "a seed that another cluster had",
			zone: func(s []dns.RecordSet) []dns.RecordSet {
				s = append(without(s, "join-0.bank.db.example.com.", dns.TypeA),
					recordSet("join-0.bank.db.example.com.", dns.TypeA, 15, "10.7.0.1"))
				return append(s, ownedRecordSets("bank-0.usw9.bank.db.example.com.", "usw9", "10.7.0.1")...)
			},
			wanted: desiredBankZone(allPods()), want: "update join-0.bank.db.example.com. 10.7.0.1 → 10.1.0.4",
		},
		{
			name: "a delegation above", zone: add(recordSet("use1.bank.db.example.com.", dns.TypeNS, 60, "ns.elsewhere.net.")),
			wanted: desiredBankZone(moved), want: "obstacle " + host,
		},
		{
			name: "a DNAME above", zone: add(recordSet("use1.bank.db.example.com.", dns.TypeDNAME, 60, "elsewhere.net.")),
			wanted: desiredBankZone(moved),
			want:   "obstacle " + host,
		},
		{
			name: "unknown cluster", zone: add(ownedRecordSets("bank-0.usw9.bank.db.example.com.", "usw9", "10.7.0.1")...),
			wanted: desiredBankZone(moved), want: "update " + host + " 10.1.0.4 → 10.1.0.9\n!usw9",
		},
		{
			name: "a cluster that is gone", zone: add(ownedRecordSets("bank-0.usw9.bank.db.example.com.", "usw9", "10.7.0.1")...),
			wanted: desiredBankZone(moved), options: dns.Options{Forget: []string{"usw9"}},
			want: "delete bank-0.usw9.bank.db.example.com. 10.7.0.1 → ",
		},
		{
			name: "unknown region", zone: add(ownedRecordSets("asia1.bank.db.example.com.", "", "10.7.0.1")...),
			wanted: desiredBankZone(moved),
			want:   "!asia1",
		},
		{
			name: "a region that is gone", zone: add(ownedRecordSets("asia1.bank.db.example.com.", "", "10.7.0.1")...),
			wanted:  desiredBankZone(moved),
			options: dns.Options{Forget: []string{"asia1"}}, want: "delete asia1.bank.db.example.com. 10.7.0.1 → ",
		},
		{
			name: "a replica that is gone", zone: add(ownedRecordSets("bank-7.use1.bank.db.example.com.", "use1", "10.7.0.1")...),
			wanted: desiredBankZone(moved), want: "delete bank-7.use1.bank.db.example.com. 10.7.0.1 → ",
		},
		{
			name: "ownership without a name", zone: add(ownedRecordSets("bank-7.use1.bank.db.example.com.", "use1")...),
			wanted: desiredBankZone(allPods()),
			want:   "edited bank-7.use1.bank.db.example.com.",
		},
	}
	var output strings.Builder
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			zone := zoneWithPublishedPods(t, allPods())
			if test.zone != nil {
				zone = test.zone(zone)
			}
			plan := mustReconcile(t, test.wanted, zone, test.options)
			output.WriteString(formatObstaclesAt(host, test.name, plan))
			got := formatPlan(plan)
			for line := range strings.SplitSeq(test.want, "\n") {
				if forbidden, not := strings.CutPrefix(line, "!"); not == strings.Contains(got, strings.TrimPrefix(line, "!")) {
					t.Errorf("want %q (forbidden: %v, %q) in:\n%s", line, not, forbidden, got)
				}
			}
			after := mustApplyPlan(t, zone, plan)
			again := mustReconcile(t, test.wanted, after, test.options)
			if len(again.Sets) > 0 {
				t.Errorf("the second pass still has changes:\n%s%v", formatPlan(again), again.Sets)
			}
		})
	}
	golden.Assert(t, output.String(), "obstacles.golden")
}

func formatObstaclesAt(name, test string, plan dns.Reconciliation) string {
	var b strings.Builder
	for _, o := range plan.Obstacles {
		if o.Name == name {
			fmt.Fprintf(&b, "%s: %s\n", test, o.Why)
		}
	}
	return b.String()
}

func TestReconcileMarksOnlyNewNamesFresh(t *testing.T) {
	zone := []dns.RecordSet{recordSet("bank-1.use1.bank.db.example.com.", dns.TypeTXT, 60, `"kept"`)}
	plan := mustReconcile(t, desiredBankZone(allPods()), zone, dns.Options{})
	for _, s := range plan.Sets {
		if !s.Fresh {
			t.Errorf("%s is not fresh", s.Name)
		}
	}
	if len(plan.Obstacles) != 1 || plan.Obstacles[0].Name != "bank-1.use1.bank.db.example.com." {
		t.Errorf("obstacles are %v, want bank-1.use1 alone", plan.Obstacles)
	}
	zone = zoneWithPublishedPods(t, allPods())
	plan = mustReconcile(t, desiredBankZone(slices.Replace(allPods(), 0, 1, podEndpoint("use1", 0, "a2", "10.1.0.9"))), zone, dns.Options{})
	for _, s := range plan.Sets {
		if s.Fresh {
			t.Errorf("%s is marked fresh although it exists", s.Name)
		}
	}
}

// Twelve replicas of one cluster are no longer declared and have no pods.
func TestReconcileDeleteCap(t *testing.T) {
	var zone []dns.RecordSet
	var retired []regions.ReplicaID
	for i := 2; i < 14; i++ {
		zone = append(zone, ownedRecordSets(fmt.Sprintf("bank-%d.use1.bank.db.example.com.", i), "use1", fmt.Sprintf("10.1.1.%d", i))...)
		retired = append(retired, replicaID("use1", i))
	}
	w := desiredBankZone(allPods())
	var refused *dns.DeleteCapError
	if _, err := dns.Reconcile(w, dns.Snapshot{Sets: zone}, dns.Options{}); !errors.As(err, &refused) || refused.Cluster != "use1" ||
		refused.Deleted != 12 {
		t.Errorf("got %v, want a DeleteCapError of use1", err)
	}
	if plan := mustReconcile(t, w, zone, dns.Options{LiftDeleteCap: true}); strings.Count(formatPlan(plan), "delete ") != 12 {
		t.Errorf("deletions with the cap lifted:\n%s", formatPlan(plan))
	}
	w.Retired = retired
	if plan := mustReconcile(t, w, zone, dns.Options{}); strings.Count(formatPlan(plan), "delete ") != 12 {
		t.Errorf("planned deletions:\n%s", formatPlan(plan))
	}
}

func TestReconcileRejectsInvalidNames(t *testing.T) {
	w := desiredBankZone(allPods())
	w.Sets = append(w.Sets, recordSet("bank-0.elsewhere.net.", dns.TypeA, 5, "10.0.0.1"), recordSet("*.bank.db.example.com.", dns.TypeA,
		5, "10.0.0.1"))
	_, err := dns.Reconcile(w, dns.Snapshot{}, dns.Options{})
	outside, ok := errors.AsType[*dns.OutsideZoneError](err)
	if !ok || outside.Name != "bank-0.elsewhere.net." || !strings.Contains(err.Error(), "*.bank.db.example.com.") {
		t.Errorf("got %v, want both names", err)
	}
	// 247 characters are valid, but not with the "_owner." prefix.
	long := strings.Repeat(strings.Repeat("a", 56)+".", 4) + "bank.db.example.com"
	w = desiredBankZone(allPods())
	w.Sets = append(w.Sets, recordSet(long+".", dns.TypeA, 5, "10.0.0.1"))
	if _, err := dns.Reconcile(w, dns.Snapshot{}, dns.Options{}); dns.CheckName(long) != nil || err == nil ||
		!strings.Contains(err.Error(), "_owner."+long) {
		t.Errorf("got %v, want the length of the ownership record's name", err)
	}
}
