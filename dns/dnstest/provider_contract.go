package dnstest

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
)

// Origin is the zone that the contract tests use.
const Origin = "contract.example.com."

// Contract runs the tests that every dns.Provider must pass. Each call of open must return a new provider with an empty zone named
// Origin, and register its cleanup. Capabilities missing from dns.Caps are not tested.
func Contract(t *testing.T, open func(t *testing.T) dns.Provider) {
	t.Helper()
	tests := map[string]func(*testing.T, dns.Provider){
		"converges in one pass":            testConvergesInOnePass,
		"letter case makes no difference":  testNamesAreCaseInsensitive,
		"refuses what moved":               testRejectsStaleChanges,
		"a name changes whole or not":      testChangeSetIsAtomic,
		"a conflict stops nothing else":    testConflictDoesNotBlockOtherNames,
		"other zones are errors":           testRejectsOtherZones,
		"an ended context changes nothing": testCancelledContextChangesNothing,
		"the serial moves with changes":    testSerialIncreasesOnChange,
		"services and pointers":            testSRVAndPTRRoundTrip,
		"ownership goes with its name":     testOwnershipChangesAtomically,
		"a name that is taken stays":       testFreshNameMustBeUnused,
		"what was reconciled is true":      testReconcileConverges,
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { test(t, open(t)) })
	}
}

func aRecordSet(name string, values ...string) dns.RecordSet {
	return dns.RecordSet{Name: name + "." + Origin, Type: dns.TypeA, TTL: 10, Values: values}
}

func createARecord(name string, values ...string) dns.Change {
	return dns.Change{Action: dns.Create, Name: name + "." + Origin, Type: dns.TypeA, After: values, TTL: 10}
}

// contractNames returns the names that the tests write, for providers that cannot read a whole zone.
func contractNames() []string {
	out := []string{Origin}
	for _, label := range []string{"a", "b", "c", "_sql._tcp", "4.1.10"} {
		out = append(out, label+"."+Origin)
	}
	return out
}

// readAddressSets returns a snapshot with only the A and AAAA sets.
func readAddressSets(t *testing.T, p dns.Provider) dns.Snapshot {
	t.Helper()
	snapshot := mustReadZone(t, p)
	var sets []dns.RecordSet
	for _, s := range snapshot.Sets {
		if s.Type == dns.TypeA || s.Type == dns.TypeAAAA {
			s.Cluster = "" // zones do not store it
			sets = append(sets, s)
		}
	}
	snapshot.Sets = sets
	return snapshot
}

func applyChanges(t *testing.T, p dns.Provider, changes ...dns.Change) []dns.Result {
	t.Helper()
	sets := dns.ChangeSets(changes)
	results, err := p.Apply(t.Context(), Origin, sets)
	if err != nil {
		t.Fatal(err)
	}
	if len(results) != len(sets) {
		t.Fatalf("%d results for %d change sets", len(results), len(sets))
	}
	for i, r := range results {
		if r.Name != sets[i].Name {
			t.Fatalf("result %d is of %s, want %s", i, r.Name, sets[i].Name)
		}
	}
	return results
}

func mustApply(t *testing.T, p dns.Provider, changes ...dns.Change) {
	t.Helper()
	for _, r := range applyChanges(t, p, changes...) {
		if r.Err != nil {
			t.Fatalf("%s: %v", r.Name, r.Err)
		}
	}
}

func assertAddressSets(t *testing.T, p dns.Provider, want ...dns.RecordSet) {
	t.Helper()
	got := readAddressSets(t, p).Sets
	if changes := dns.Diff(want, got); len(changes) > 0 {
		t.Errorf("the zone holds %v, want %v: it differs by %v", got, want, changes)
	}
}

func isConflict(err error) bool {
	_, conflict := errors.AsType[*dns.ConflictError](err)
	return conflict
}

func testConvergesInOnePass(t *testing.T, p dns.Provider) {
	ipv6 := dns.RecordSet{Name: "b." + Origin, Type: dns.TypeAAAA, TTL: 10, Values: []string{"fd00::1"}}
	for _, desired := range [][]dns.RecordSet{
		{aRecordSet("a", "10.0.0.1", "10.0.0.2"), aRecordSet("b", "10.0.0.3"), ipv6},
		{aRecordSet("a", "10.0.0.2"), ipv6, aRecordSet("c", "10.0.0.4")},
		{},
	} {
		mustApply(t, p, dns.Diff(desired, readAddressSets(t, p).Sets)...)
		assertAddressSets(t, p, desired...)
	}
}

// testNamesAreCaseInsensitive checks RFC 4343.
func testNamesAreCaseInsensitive(t *testing.T, p dns.Provider) {
	c := createARecord("a", "10.0.0.1")
	c.Name = "A." + strings.ToUpper(Origin)
	mustApply(t, p, c)
	assertAddressSets(t, p, aRecordSet("a", "10.0.0.1"))
	for _, s := range readAddressSets(t, p).Sets {
		if s.Name != dns.Canonical(s.Name) {
			t.Errorf("%s is not in lower case with a final dot", s.Name)
		}
	}
}

func testRejectsStaleChanges(t *testing.T, p dns.Provider) {
	if !p.Caps().Prerequisites {
		return
	}
	mustApply(t, p, createARecord("a", "10.0.0.1"))
	stale := dns.Change{Name: "a." + Origin, Type: dns.TypeA, Before: []string{"10.0.0.9"}, After: []string{"10.0.0.2"}, TTL: 10}
	for _, action := range []dns.Action{dns.Create, dns.Update, dns.Delete} {
		c := stale
		c.Action = action
		if action == dns.Create {
			c.Before = nil
		}
		if action == dns.Delete {
			c.After, c.TTL = nil, 0
		}
		if r := applyChanges(t, p, c); !isConflict(r[0].Err) {
			t.Errorf("%s of a set that moved: got %v, want a ConflictError", action, r[0].Err)
		}
	}
	assertAddressSets(t, p, aRecordSet("a", "10.0.0.1"))
}

func testChangeSetIsAtomic(t *testing.T, p dns.Provider) {
	if caps := p.Caps(); !caps.Atomic || !caps.Prerequisites {
		return
	}
	mustApply(t, p, createARecord("a", "10.0.0.1"))
	ipv6 := dns.Change{Action: dns.Create, Name: "a." + Origin, Type: dns.TypeAAAA, After: []string{"fd00::1"}, TTL: 10}
	if r := applyChanges(t, p, createARecord("a", "10.0.0.2"), ipv6); !isConflict(r[0].Err) {
		t.Errorf("got %v, want a ConflictError", r[0].Err)
	}
	assertAddressSets(t, p, aRecordSet("a", "10.0.0.1"))
}

func testConflictDoesNotBlockOtherNames(t *testing.T, p dns.Provider) {
	if !p.Caps().Prerequisites {
		return
	}
	mustApply(t, p, createARecord("b", "10.0.0.1"))
	results := applyChanges(t, p, createARecord("a", "10.0.0.2"), createARecord("b", "10.0.0.3"), createARecord("c", "10.0.0.4"))
	if results[0].Err != nil || !isConflict(results[1].Err) || results[2].Err != nil {
		t.Errorf("results are %v, want a conflict of b alone", results)
	}
	assertAddressSets(t, p, aRecordSet("a", "10.0.0.2"), aRecordSet("b", "10.0.0.1"), aRecordSet("c", "10.0.0.4"))
}

func testRejectsOtherZones(t *testing.T, p dns.Provider) {
	const other = "other.example.net."
	if _, err := p.Read(t.Context(), other, nil); err == nil {
		t.Error("a zone that is not there was read")
	}
	changes := dns.ChangeSets([]dns.Change{{Action: dns.Create, Name: "a." + other, Type: dns.TypeA, After: []string{"10.0.0.1"}, TTL: 10}})
	if _, err := p.Apply(t.Context(), other, changes); err == nil {
		t.Error("a zone that is not there was changed")
	}
	results, err := p.Apply(t.Context(), Origin, changes)
	if err == nil && results[0].Err == nil {
		t.Error("a name outside the zone was accepted")
	}
	assertAddressSets(t, p)
}

func testCancelledContextChangesNothing(t *testing.T, p dns.Provider) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.Read(ctx, Origin, contractNames()); !errors.Is(err, context.Canceled) {
		t.Errorf("Read: got %v, want context.Canceled", err)
	}
	if _, err := p.Apply(ctx, Origin, dns.ChangeSets([]dns.Change{createARecord("a", "10.0.0.1")})); !errors.Is(err, context.Canceled) {
		t.Errorf("Apply: got %v, want context.Canceled", err)
	}
	assertAddressSets(t, p)
}

func testSerialIncreasesOnChange(t *testing.T, p dns.Provider) {
	before := readAddressSets(t, p)
	if again := readAddressSets(t, p); !reflect.DeepEqual(before, again) {
		t.Errorf("two readings without a change differ: %v, %v", before, again)
	}
	mustApply(t, p, createARecord("a", "10.0.0.1"))
	// Serial number arithmetic (RFC 1982); the server chooses the increment.
	if moved := readAddressSets(t, p).Serial - before.Serial; moved == 0 || moved >= 1<<31 {
		t.Errorf("the serial moved by %d from %d", moved, before.Serial)
	}
}
