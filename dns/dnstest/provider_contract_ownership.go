package dnstest

import (
	"slices"
	"testing"

	"quorate.dev/quorate/dns"
)

func mustReadZone(t *testing.T, p dns.Provider) dns.Snapshot {
	t.Helper()
	snapshot, err := p.Read(t.Context(), Origin, contractNames())
	if err != nil {
		t.Fatal(err)
	}
	return snapshot
}

func assertRecordValues(t *testing.T, p dns.Provider, name string, rrtype dns.Type, want ...string) {
	t.Helper()
	var got []string
	for _, s := range mustReadZone(t, p).Sets {
		if s.Name == name+"."+Origin && s.Type == rrtype {
			got = s.Values
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s %s holds %q, want %q", name, rrtype, got, want)
	}
}

func testSRVAndPTRRoundTrip(t *testing.T, p dns.Provider) {
	if caps := p.Caps(); caps.SRV {
		first, second := "0 100 26257 a."+Origin, "0 100 26257 b."+Origin
		srv := dns.Change{Action: dns.Create, Name: "_sql._tcp." + Origin, Type: dns.TypeSRV, After: []string{first, second}, TTL: 30}
		mustApply(t, p, srv)
		assertRecordValues(t, p, "_sql._tcp", dns.TypeSRV, first, second)
		srv.Action, srv.Before, srv.After = dns.Update, srv.After, srv.After[:1]
		mustApply(t, p, srv)
		assertRecordValues(t, p, "_sql._tcp", dns.TypeSRV, first)
	}
	if caps := p.Caps(); caps.PTR {
		mustApply(t, p, dns.Change{
			Action: dns.Create, Name: "4.1.10." + Origin, Type: dns.TypePTR, After: []string{"a." + Origin}, TTL: 10,
		})
		assertRecordValues(t, p, "4.1.10", dns.TypePTR, "a."+Origin)
	}
}

// changesWithOwnership returns a change to an A record and the matching change to its ownership record.
func changesWithOwnership(action dns.Action, before, after string) []dns.Change {
	text := func(address string) []string {
		if address == "" {
			return nil
		}
		return []string{dns.Ownership{
			Deployment: "bank", Zone: dns.ZoneHash(Origin), Cluster: "use1", Hash: dns.HashSets([]dns.RecordSet{aRecordSet("a", address)}),
		}.Text()}
	}
	value := func(address string) []string {
		if address == "" {
			return nil
		}
		return []string{address}
	}
	ttl := 10
	if action == dns.Delete {
		ttl = 0
	}
	return []dns.Change{
		{Action: action, Name: "a." + Origin, Type: dns.TypeA, Before: value(before), After: value(after), TTL: ttl},
		{
			Action: action, Name: dns.OwnershipRecordName("a." + Origin), Type: dns.TypeTXT, Before: text(before), After: text(after),
			TTL: ttl,
		},
	}
}

func testOwnershipChangesAtomically(t *testing.T, p dns.Provider) {
	mustApply(t, p, changesWithOwnership(dns.Create, "", "10.0.0.1")...)
	mustApply(t, p, changesWithOwnership(dns.Update, "10.0.0.1", "10.0.0.2")...)
	assertAddressSets(t, p, aRecordSet("a", "10.0.0.2"))
	if p.Caps().Prerequisites {
		// The address matches the plan, but another writer has changed the ownership.
		stale := changesWithOwnership(dns.Update, "10.0.0.2", "10.0.0.3")
		stale[1].Before = changesWithOwnership(dns.Create, "", "10.0.0.9")[1].After
		if r := applyChanges(t, p, stale...); !isConflict(r[0].Err) {
			t.Errorf("an update under another's ownership: got %v, want a ConflictError", r[0].Err)
		}
		assertAddressSets(t, p, aRecordSet("a", "10.0.0.2"))
	}
	testUnchangedOwnershipIsPrerequisite(t, p)
	mustApply(t, p, changesWithOwnership(dns.Delete, "10.0.0.2", "")...)
	assertAddressSets(t, p)
	assertRecordValues(t, p, "_owner.a", dns.TypeTXT)
}

func testUnchangedOwnershipIsPrerequisite(t *testing.T, p dns.Provider) {
	t.Helper()
	same := changesWithOwnership(dns.Update, "10.0.0.2", "10.0.0.2")[1]
	for _, step := range [][2]string{{"10.0.0.2", "10.0.0.9"}, {"10.0.0.9", "10.0.0.2"}} {
		mustApply(t, p, changesWithOwnership(dns.Update, step[0], step[1])[0], same)
		assertAddressSets(t, p, aRecordSet("a", step[1]))
		assertRecordValues(t, p, "_owner.a", dns.TypeTXT, same.After...)
	}
	if p.Caps().Prerequisites {
		same.Before = changesWithOwnership(dns.Update, "10.0.0.8", "10.0.0.8")[1].Before
		same.After = same.Before
		if r := applyChanges(t, p, changesWithOwnership(dns.Update, "10.0.0.2", "10.0.0.3")[0], same); !isConflict(r[0].Err) {
			t.Errorf("a change of a name whose ownership is another by now: got %v, want a ConflictError", r[0].Err)
		}
		assertAddressSets(t, p, aRecordSet("a", "10.0.0.2"))
	}
}

// testFreshNameMustBeUnused checks that a record of any type causes a conflict.
func testFreshNameMustBeUnused(t *testing.T, p dns.Provider) {
	if !p.Caps().Prerequisites {
		return
	}
	mustApply(t, p, dns.Change{Action: dns.Create, Name: "a." + Origin, Type: dns.TypeAAAA, After: []string{"fd00::1"}, TTL: 10})
	sets := dns.ChangeSets([]dns.Change{createARecord("a", "10.0.0.1")})
	sets[0].Fresh = true
	results, err := p.Apply(t.Context(), Origin, sets)
	if err != nil {
		t.Fatal(err)
	}
	if !isConflict(results[0].Err) {
		t.Errorf("creating a name that is taken: got %v, want a ConflictError", results[0].Err)
	}
	assertAddressSets(t, p, dns.RecordSet{Name: "a." + Origin, Type: dns.TypeAAAA, TTL: 10, Values: []string{"fd00::1"}})
}

func testReconcileConverges(t *testing.T, p dns.Provider) {
	wanted := dns.DesiredZone{Deployment: "bank", Zone: Origin, Places: []string{"a", "b", "use1"}}
	for _, sets := range [][]dns.RecordSet{
		{aRecordSet("a", "10.0.0.1"), aRecordSet("b", "10.0.0.2", "10.0.0.3")},
		{aRecordSet("a", "10.0.0.9"), aRecordSet("b", "10.0.0.2")},
		{aRecordSet("b", "10.0.0.2")},
	} {
		for i := range sets {
			sets[i].Cluster = "use1"
		}
		wanted.Sets = sets
		plan, err := dns.Reconcile(wanted, mustReadZone(t, p), dns.Options{})
		if err != nil {
			t.Fatal(err)
		}
		results, err := p.Apply(t.Context(), Origin, plan.Sets)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range results {
			if r.Err != nil {
				t.Errorf("%s: %v", r.Name, r.Err)
			}
		}
		assertAddressSets(t, p, sets...)
		if again, err := dns.Reconcile(wanted, mustReadZone(t, p), dns.Options{}); err != nil || len(again.Sets) > 0 ||
			len(again.Edited) > 0 {
			t.Errorf("after the changes were made there are more: %v, %v, %v", again.Sets, again.Edited, err)
		}
	}
}
