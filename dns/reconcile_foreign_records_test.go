package dns_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
)

// Two deployments with the same name in sibling zones do not touch each other's records, unless the other zone is forgotten explicitly.
func TestReconcileIgnoresSiblingZones(t *testing.T) {
	staging := slices.Concat(
		ownedRecordSets("bank-0.use1.staging.db.example.com.", "use1", "10.7.0.1"),
		ownedRecordSets("us-east1.staging.db.example.com.", "", "10.7.0.1"),
		ownedRecordSets("bank-0.usw9.staging.db.example.com.", "usw9", "10.7.0.2"),
	)
	zone := append(zoneWithPublishedPods(t, allPods()), staging...)
	if got := mustReconcile(t, desiredBankZone(allPods()), zone, dns.Options{}); len(got.Sets)+len(got.Edited)+len(got.Kept) > 0 {
		t.Errorf("changes to another zone's names:\n%s%v", formatPlan(got), got.Kept)
	}
	plan := mustReconcile(t, desiredBankZone(allPods()), zone, dns.Options{Forget: []string{"Staging.db.example.com", "usw9"}})
	if got := formatPlan(plan); strings.Count(got, "delete ") != 3 || strings.Count(got, "staging") != 3 {
		t.Errorf("changes to an abandoned zone:\n%s", got)
	}
	if remaining := mustReconcile(t, desiredBankZone(allPods()), mustApplyPlan(t, zone, plan), dns.Options{}); len(remaining.Sets) > 0 {
		t.Errorf("changes are still pending:\n%s", formatPlan(remaining))
	}
}

// An external edit is not reverted if the ownership record is deleted after planning.
func TestRevertingAnEditRequiresOwnership(t *testing.T) {
	const host = "bank-0.use1.bank.db.example.com."
	zone := zoneWithPublishedPods(t, allPods())
	setRecordValues(zone, host, dns.TypeA, "192.0.2.66")
	plan := mustReconcile(t, desiredBankZone(allPods()), zone, dns.Options{})
	if len(plan.Sets) != 1 || plan.Sets[0].Name != host {
		t.Fatalf("unexpected plan:\n%s", formatPlan(plan))
	}
	taken := slices.DeleteFunc(slices.Clone(zone), func(s dns.RecordSet) bool { return s.Name == dns.OwnershipRecordName(host) })
	if _, err := dns.Apply(taken, plan.Sets[0].Changes); err == nil {
		t.Error("a name that is no longer owned was changed")
	}
	if _, err := dns.Apply(zone, plan.Sets[0].Changes); err != nil {
		t.Error(err)
	}
}

// The deployment in the nested zone can have the same cluster names.
func TestReconcileIgnoresNestedZones(t *testing.T) {
	for _, inner := range []string{"staging.bank.db.example.com.", "a.staging.bank.db.example.com."} {
		zone := slices.Concat(
			zoneWithPublishedPods(t, allPods()),
			ownedRecordSets("bank-0.use1."+inner, "use1", "10.7.0.1"), ownedRecordSets("use1."+inner, "use1", "10.7.0.1"),
			ownedRecordSets("us-east1."+inner, "use1", "10.7.0.1"), ownedRecordSets("europe-west1."+inner, "", "10.7.0.2", "10.7.0.3"),
			ownedRecordSets("join-0."+inner, "use1", "10.7.0.1"), ownedRecordSets("_sql._tcp."+inner, "use1"),
			ownedRecordSets("_sql._tcp.us-east1."+inner, "use1"),
			ownedRecordSets("_sql._tcp.europe-west1."+inner, ""),
		)
		for i, s := range zone { // add an SRV set for each SRV ownership record
			if service, ok := strings.CutPrefix(s.Name, "_owner._sql."); ok && strings.HasSuffix(s.Name, inner) {
				sets := []dns.RecordSet{recordSet("_sql."+service, dns.TypeSRV, 30, "0 100 26257 bank-0.use1."+inner)}
				owner, _ := dns.ParseOwnership(s.Values[0])
				owner.Hash = dns.HashSets(sets)
				zone[i].Values = []string{owner.Text()}
				zone = append(zone, sets...)
			}
		}
		if got := mustReconcile(t, desiredBankZone(allPods()), zone, dns.Options{}); len(got.Sets)+len(got.Edited) > 0 {
			t.Errorf("changes to names in %s:\n%s", inner, formatPlan(got))
		}
	}
}

func TestReconcileIgnoresPTRRecordsOfOtherZones(t *testing.T) {
	foreign := []dns.RecordSet{recordSet("1.0.7.10.in-addr.arpa.", dns.TypePTR, 15, "bank-0.use1.staging.db.example.com.")}
	owner := dns.Ownership{Deployment: "bank", Zone: dns.ZoneHash("staging.db.example.com"), Cluster: "use1", Hash: dns.HashSets(foreign)}
	foreign = append(foreign, recordSet("_owner.1.0.7.10.in-addr.arpa.", dns.TypeTXT, 60, owner.Text()))
	zone := append(mustApplyPlan(t, nil, mustReconcile(t, desiredReverseZone(desiredBankZone(allPods())), nil, dns.Options{})), foreign...)
	if got := mustReconcile(t, desiredReverseZone(desiredBankZone(allPods())), zone, dns.Options{}); len(got.Sets) > 0 {
		t.Errorf("changes to PTR records into another zone:\n%s", formatPlan(got))
	}
	if got := formatPlan(mustReconcile(t, desiredReverseZone(desiredBankZone(nil)), zone, dns.Options{})); strings.Contains(got,
		"1.0.7.10") ||
		strings.Count(got, "delete ") != 4 {
		t.Errorf("without any pod:\n%s", got)
	}
	setRecordValues(zone, "4.0.1.10.in-addr.arpa.", dns.TypePTR, "elsewhere.net.")
	if got := formatPlan(mustReconcile(t, desiredReverseZone(desiredBankZone(allPods())), zone,
		dns.Options{})); got != "update 4.0.1.10.in-addr.arpa. elsewhere.net. "+
		"→ bank-0.use1.bank.db.example.com.\nedited 4.0.1.10.in-addr.arpa.\n" {
		t.Errorf("an edit by hand:\n%s", got)
	}
	moved := append(allPods(), podEndpoint("euw1", 1, "x", "10.7.0.1"))
	if got := formatPlan(mustReconcile(t, desiredReverseZone(desiredBankZone(moved)), zone, dns.Options{})); !strings.Contains(got,
		"obstacle 1.0.7.10.in-addr.arpa.") {
		t.Errorf("address with another deployment's PTR record:\n%s", got)
	}
}

// The record is kept even if a pod in another cluster now has the address.
func TestReconcileKeepsPTRRecordsOfUnreadCluster(t *testing.T) {
	tests := map[string]struct{ before, after []dns.Endpoint }{
		"its own": {
			[]dns.Endpoint{podEndpoint("use1", 0, "a", "10.1.0.4")},
			[]dns.Endpoint{podEndpoint("euw1", 0, "c", "10.1.0.4")},
		},
		"one that it shares": {
			[]dns.Endpoint{podEndpoint("use1", 0, "a", "10.1.0.4"), podEndpoint("euw1", 0, "c", "10.1.0.4")},
			[]dns.Endpoint{podEndpoint("euw2", 0, "d", "10.1.0.4")},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			zone := mustApplyPlan(t, nil, mustReconcile(t, desiredReverseZone(desiredBankZone(test.before)), nil, dns.Options{}))
			after := mustApplyPlan(t, zone, mustReconcile(t, desiredReverseZone(desiredBankZone(test.after, "use1")), zone, dns.Options{}))
			if !strings.Contains(formatRecordSets(after), "bank-0.use1.bank.db.example.com.") {
				t.Errorf("records while use1 is unread:\n%s", formatRecordSets(after))
			}
			after = mustApplyPlan(t, zone, mustReconcile(t, desiredReverseZone(desiredBankZone(test.after)), zone, dns.Options{}))
			if strings.Contains(formatRecordSets(after), "bank-0.use1.bank.db.example.com.") {
				t.Errorf("records after use1 was read:\n%s", formatRecordSets(after))
			}
		})
	}
}

func TestReconcileHandlesUnusualRecords(t *testing.T) {
	const host = "bank-0.use1.bank.db.example.com."
	text := func(values ...string) dns.RecordSet {
		return recordSet(dns.OwnershipRecordName(host), dns.TypeTXT, 60, values...)
	}
	mine := dns.Ownership{Deployment: "bank", Zone: dns.ZoneHash("bank.db.example.com"), Cluster: "use1", Hash: "00"}.Text()
	tests := []struct {
		name string
		zone []dns.RecordSet
		want string // substring of the formatted plan
	}{
		{
			"a DNAME at the name hides its ownership",
			[]dns.RecordSet{recordSet(host, dns.TypeDNAME, 60, "elsewhere.net.")},
			"obstacle " + host,
		},
		{
			"an alias where the ownership goes",
			[]dns.RecordSet{recordSet(dns.OwnershipRecordName(host), dns.TypeCNAME, 60, "elsewhere.net.")},
			"obstacle " + host,
		},
		{"a delegation at the name", []dns.RecordSet{recordSet(host, dns.TypeNS, 60, "ns.elsewhere.net.")}, "obstacle " + host},
		{
			"a delegation where the ownership goes",
			[]dns.RecordSet{recordSet(dns.OwnershipRecordName(host), dns.TypeNS, 60, "ns.elsewhere.net.")},
			"obstacle " + host,
		},
		{
			"an ownership in several strings", []dns.RecordSet{
				recordSet(host, dns.TypeA, 15, "10.9.9.9"), text(strings.Replace(mine, "bank", `ba" "nk`, 1)),
			}, "obstacle " + host,
		},
		{
			"two ownerships", []dns.RecordSet{
				recordSet(host, dns.TypeA, 15, "10.9.9.9"), text(mine, dns.Ownership{Deployment: "other"}.Text()),
			}, "obstacle " + host,
		},
		{
			"capitals", []dns.RecordSet{
				recordSet(strings.ToUpper(host), dns.TypeA, 15, "10.1.0.4"), recordSet("_Owner."+strings.ToUpper(host), dns.TypeTXT, 60,
					mine),
			}, "edited " + host,
		},
	}
	var output strings.Builder
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			plan := mustReconcile(t, desiredBankZone(allPods()), test.zone, dns.Options{})
			output.WriteString(formatObstaclesAt(host, test.name, plan))
			if got := formatPlan(plan); !strings.Contains(got, test.want) || strings.Contains(got, "create "+host) {
				t.Errorf("want %q in:\n%s", test.want, got)
			}
		})
	}
	golden.Assert(t, output.String(), "obstacles-odd.golden")
}

// An ownership record at a name that quorate would never write grants no ownership.
func TestReconcileIgnoresForgedOwnership(t *testing.T) {
	var zone []dns.RecordSet
	for _, name := range []string{
		"*.use1.bank.db.example.com.", `x\.use1.bank.db.example.com.`, `y\.bank.db.example.com.`, "bank.db.example.com.", "db.example.com.",
	} {
		zone = append(zone, ownedRecordSets(name, "use1", "192.0.2.1")...)
	}
	zone = append(zone, ownedRecordSets("www.bank.db.example.com.", "", "192.0.2.1")...)
	plan := mustReconcile(t, desiredBankZone(nil), zone, dns.Options{LiftDeleteCap: true})
	if got := formatPlan(plan); got != "" {
		t.Errorf("unexpected plan:\n%s", got)
	}
}

func TestDeleteCapCountsEarlierDeletes(t *testing.T) {
	names := func(from, to int) (sets []dns.RecordSet, changes []dns.Change) {
		for i := from; i < to; i++ {
			s := recordSet(fmt.Sprintf("bank-%d.use1.bank.db.example.com.", i), dns.TypeA, 15, fmt.Sprintf("10.1.0.%d", i))
			s.Cluster = "use1"
			sets = append(sets, s)
			changes = append(changes, dns.Change{Action: dns.Delete, Name: s.Name, Type: s.Type, Before: s.Values, Cluster: s.Cluster})
		}
		return sets, changes
	}
	earlier, _ := names(0, 3)
	remaining, changes := names(3, 10)
	if err := dns.CheckDeletes(changes[:1], bankZone, remaining); err != nil {
		t.Errorf("the cap must not apply to seven names: %v", err)
	}
	var refused *dns.DeleteCapError
	err := dns.CheckDeletes(changes[:1], bankZone, remaining, earlier...)
	if !errors.As(err, &refused) || refused.Deleted != 1 || refused.Earlier != 3 || refused.Total != 10 {
		t.Errorf("the fourth of ten: %v", err)
	}
	golden.Assert(t, fmt.Sprintln(err), "errors-delete-cap.golden")
	if err := dns.CheckDeletes(nil, bankZone, remaining, earlier...); err != nil {
		t.Errorf("error without any deletion: %v", err)
	}
	if err := dns.CheckDeletes(changes[:1], bankZone, remaining, remaining[1:]...); err != nil {
		t.Errorf("a recreated name counts as deleted: %v", err)
	}
	many := append(slices.Clone(remaining), earlier...)
	if err := dns.CheckDeletes(changes[:3], bankZone, many); err != nil {
		t.Errorf("three of ten: %v", err)
	}
}
