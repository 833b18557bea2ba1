package dns_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"quorate.dev/quorate/dns"
)

const bankZone = "bank.db.example.com"

func TestPreserveUnreadClusters(t *testing.T) {
	known := []dns.Endpoint{podEndpoint("use1", 0, "a", "10.1.0.4"), podEndpoint("euw1", 0, "c", "10.2.0.4"), podEndpoint("euw2", 0,
		"d", "10.3.0.4")}
	actual := dns.Desired(bankTopology(), bankSeeds(), known)
	moved := []dns.Endpoint{podEndpoint("use1", 0, "a2", "10.1.0.9"), podEndpoint("euw2", 0, "d2", "10.3.0.9")}
	changes := dns.Diff(dns.Desired(bankTopology(), bankSeeds(), moved), actual)
	kept := dns.PreserveUnreadClusters(changes, bankZone, dns.Names(bankTopology(), bankSeeds()), actual, "euw1")
	after, err := dns.Apply(actual, kept)
	if err != nil {
		t.Fatal(err)
	}
	want := dns.Desired(bankTopology(), bankSeeds(), append(moved, known[1]))
	if formatRecordSets(after) != formatRecordSets(want) {
		t.Errorf("the zone became\n%s\nwant\n%s", formatRecordSets(after), formatRecordSets(want))
	}
}

func TestPreserveUnreadClusterNotInTopology(t *testing.T) {
	changes := []dns.Change{
		{Action: dns.Delete, Name: "bank-0.old1.bank.db.example.com.", Type: dns.TypeA, Before: []string{"10.0.0.1"}},
		{Action: dns.Delete, Name: "bank-0.old2.bank.db.example.com.", Type: dns.TypeA, Before: []string{"10.0.0.2"}},
	}
	kept := dns.PreserveUnreadClusters(changes, bankZone, dns.Names(bankTopology(), nil), nil, "old1")
	if len(kept) != 1 || kept[0].Name != "bank-0.old2.bank.db.example.com." {
		t.Errorf("kept %v, want the change of old2 alone", kept)
	}
}

// This includes names that span clusters.
func TestUnreadClusterNeverLosesAddresses(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		desired, actual := genRecordSets(t, "desired"), genRecordSets(t, "actual")
		unread := rapid.SampledFrom([]string{"use1", "euw1", "euw2"}).Draw(t, "unread")
		names := dns.Names(bankTopology(), bankSeeds())
		kept := dns.PreserveUnreadClusters(dns.Diff(desired, actual), bankZone, names, actual, unread)
		after, err := dns.Apply(actual, kept)
		if err != nil {
			t.Fatal(err)
		}
		clusters := map[string][]string{}
		for _, n := range names {
			clusters[n.Name] = n.Clusters()
		}
		lost := map[string][]string{} // address of the unread cluster → its names
		for _, s := range actual {
			if c := clusters[dns.Canonical(s.Name)]; len(c) == 1 && c[0] == unread {
				for _, v := range s.Values {
					lost[v] = append(lost[v], dns.Canonical(s.Name))
				}
			}
		}
		for _, s := range actual {
			c := clusters[dns.Canonical(s.Name)]
			if !slices.Contains(c, unread) {
				continue
			}
			for _, v := range s.Values {
				if len(lost[v]) > 0 && !containsValue(after, s, v) {
					t.Fatalf("%s lost %s, which cluster %s holds at %v", s.Name, v, unread, lost[v])
				}
			}
		}
	})
}

func containsValue(sets []dns.RecordSet, like dns.RecordSet, value string) bool {
	return slices.ContainsFunc(sets, func(s dns.RecordSet) bool {
		return s.Name == dns.Canonical(like.Name) && s.Type == like.Type && slices.Contains(s.Values, value)
	})
}

func TestCheckDeletesEnforcesCap(t *testing.T) {
	tests := map[string]struct {
		names, deleted int
		refused        bool
	}{
		"at the cap":                 {10, 3, false},
		"above the cap":              {10, 4, true},
		"too few names for a cap":    {9, 9, false},
		"everything of many":         {50, 50, true},
		"nothing":                    {50, 0, false},
		"just below a third of many": {50, 15, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var actual, desired []dns.RecordSet
			for i := range test.names {
				owner := fmt.Sprintf("bank-%d.use1.%s.", i, bankZone)
				actual = append(actual, recordSet(owner, dns.TypeA, 10, "10.0.0.1"), recordSet(owner, dns.TypeAAAA, 10, "fd00::1"))
				if i >= test.deleted {
					// Losing an IP family or changing an address does not count as deleting the name.
					desired = append(desired, recordSet(owner, dns.TypeA, 10, "10.0.0.2"))
				}
			}
			err := dns.CheckDeletes(dns.Diff(desired, actual), bankZone, actual)
			refused, ok := errors.AsType[*dns.DeleteCapError](err)
			if (err != nil) != test.refused || ok != test.refused {
				t.Fatalf("got %v, refused: %v", err, test.refused)
			}
			if want := (dns.DeleteCapError{Cluster: "use1", Deleted: test.deleted, Total: test.names}); ok && *refused != want {
				t.Errorf("got %+v, want %+v", *refused, want)
			}
		})
	}
}

// The error is embedded in other messages and in tables.
func TestDeleteCapErrorsFitOnOneLine(t *testing.T) {
	var actual []dns.RecordSet
	var changes []dns.Change
	for _, cluster := range []string{"use1", "usw1"} {
		for i := range dns.DeleteCapFloor {
			name := fmt.Sprintf("bank-%d.%s.bank.example.com.", i, cluster)
			actual = append(actual, dns.RecordSet{Name: name, Type: dns.TypeA, TTL: 5, Values: []string{"10.0.0.1"}})
			changes = append(changes, dns.Change{Action: dns.Delete, Name: name, Type: dns.TypeA, Before: []string{"10.0.0.1"}})
		}
	}
	err := dns.CheckDeletes(changes, "bank.example.com", actual)
	if err == nil || strings.Contains(err.Error(), "\n") || !strings.Contains(err.Error(), "cluster use1") ||
		!strings.Contains(err.Error(), "cluster usw1") {
		t.Errorf("%v", err)
	}
}
