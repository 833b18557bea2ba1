package rfc2136_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/rfc2136"
)

func TestPublisherPassesProviderContract(t *testing.T) {
	dnstest.Contract(t, func(t *testing.T) dns.Provider { return startFakePrimary(t, nil).newPublisher() })
}

func TestPublisherPassesProviderContractWithoutTransfers(t *testing.T) {
	dnstest.Contract(t, func(t *testing.T) dns.Provider {
		refusing := func(_ int, m *mdns.Msg) injectedFault {
			if m.Question[0].Qtype == mdns.TypeAXFR {
				return injectedFault{rcode: mdns.RcodeRefused}
			}
			return injectedFault{}
		}
		return startFakePrimary(t, refusing).newPublisher()
	})
}

const ownershipTXTValue = `"v1;tool=quorate;deployment=bank;zone=70a8c851;cluster=use1;hash=0123"`

// createOwnedName returns a change set that creates an A record and its ownership record.
func createOwnedName(label, ip string) dns.ChangeSet {
	name := label + "." + testZone
	return dns.ChangeSet{Name: name, Fresh: true, Changes: []dns.Change{
		{Action: dns.Create, Name: dns.OwnershipRecordName(name), Type: "TXT", After: []string{ownershipTXTValue}, TTL: 10},
		{Action: dns.Create, Name: name, Type: dns.TypeA, After: []string{ip}, TTL: 10},
	}}
}

// deleteOwnedName undoes createOwnedName.
func deleteOwnedName(label, ip string) dns.ChangeSet {
	set := createOwnedName(label, ip)
	set.Fresh = false
	for i := range set.Changes {
		c := &set.Changes[i]
		c.Action, c.Before, c.After, c.TTL = dns.Delete, c.After, nil, 0
	}
	return set
}

func createOwnedNames(n int) []dns.ChangeSet {
	sets := make([]dns.ChangeSet, n)
	for i := range sets {
		sets[i] = createOwnedName(fmt.Sprintf("bank-%d.use1", i), fmt.Sprintf("10.0.%d.%d", i/250, i%250))
	}
	return sets
}

func applyAndCollectErrors(t *testing.T, p dns.Provider, sets ...dns.ChangeSet) []error {
	t.Helper()
	results, err := p.Apply(t.Context(), testZone, sets)
	if err != nil {
		t.Fatal(err)
	}
	errs := make([]error, len(sets))
	for i, r := range results {
		if r.Name != sets[i].Name {
			t.Fatalf("result %d is of %s, want %s", i, r.Name, sets[i].Name)
		}
		errs[i] = r.Err
	}
	return errs
}

func mustApply(t *testing.T, p dns.Provider, sets ...dns.ChangeSet) {
	t.Helper()
	if err := errors.Join(applyAndCollectErrors(t, p, sets...)...); err != nil {
		t.Fatal(err)
	}
}

// Planned values become prerequisites, and deletions precede additions.
func TestUpdateMessageLayout(t *testing.T) {
	server := startFakePrimary(t, nil)
	p := server.newPublisher()
	mustApply(t, p, createOwnedName("a", "10.0.0.1"))
	name := "a." + testZone
	mustApply(t, p, dns.ChangeSet{Name: name, Changes: []dns.Change{
		{
			Action: dns.Update, Name: dns.OwnershipRecordName(name), Type: "TXT", Before: []string{ownershipTXTValue},
			After: []string{`"v1;hash=2"`}, TTL: 10,
		},
		{Action: dns.Update, Name: name, Type: dns.TypeA, Before: []string{"10.0.0.1"}, After: []string{"10.0.0.2"}, TTL: 10},
		{Action: dns.Create, Name: name, Type: dns.TypeAAAA, After: []string{"fd00::1"}, TTL: 10},
	}})
	for i, want := range [][2][]string{
		{{
			"a.contract.example.com. 0 NONE ANY",
			"_owner.a.contract.example.com. 0 NONE TXT",
			"_owner.a.contract.example.com. 0 NONE CNAME",
		}, {
			`_owner.a.contract.example.com. 10 IN TXT ` + ownershipTXTValue,
			"a.contract.example.com. 10 IN A 10.0.0.1",
		}},
		{{
			`_owner.a.contract.example.com. 0 IN TXT ` + ownershipTXTValue,
			"a.contract.example.com. 0 IN A 10.0.0.1",
			"a.contract.example.com. 0 NONE AAAA",
			"a.contract.example.com. 0 NONE CNAME",
		}, {
			"_owner.a.contract.example.com. 0 CLASS255 TXT",
			"a.contract.example.com. 0 CLASS255 A",
			`_owner.a.contract.example.com. 10 IN TXT "v1;hash=2"`,
			"a.contract.example.com. 10 IN A 10.0.0.2",
			"a.contract.example.com. 10 IN AAAA fd00::1",
		}},
	} {
		m := server.receivedUpdates()[i]
		if got := formatRecords(m.Answer); !slices.Equal(got, want[0]) {
			t.Errorf("prerequisites of message %d:\n%s", i, strings.Join(got, "\n"))
		}
		if got := formatRecords(m.Ns); !slices.Equal(got, want[1]) {
			t.Errorf("updates of message %d:\n%s", i, strings.Join(got, "\n"))
		}
		if m.Question[0].Name != testZone || m.Question[0].Qtype != mdns.TypeSOA || m.IsTsig() == nil {
			t.Errorf("message %d is of %v, signed: %v", i, m.Question, m.IsTsig() != nil)
		}
	}
}

func formatRecords(rrs []mdns.RR) []string {
	var lines []string
	for _, rr := range rrs {
		lines = append(lines, strings.Join(strings.Fields(strings.TrimPrefix(rr.String(), ";")), " "))
	}
	return lines
}

func TestChangeSetsForSameNameAreSequential(t *testing.T) {
	server := startFakePrimary(t, nil)
	mustApply(t, server.newPublisher(), createOwnedName("a", "10.0.0.1"), createOwnedName("b", "10.0.0.2"), deleteOwnedName("a",
		"10.0.0.1"))
	if got := server.zoneLinesAt("a." + testZone); got != nil {
		t.Errorf("the zone still holds %v", got)
	}
	if len(server.receivedUpdates()) != 2 {
		t.Errorf("%d messages, want 2", len(server.receivedUpdates()))
	}
}

func TestBatchingNeverSplitsAName(t *testing.T) {
	server := startFakePrimary(t, nil)
	mustApply(t, server.newPublisher(), createOwnedNames(500)...)
	if n := len(server.receivedUpdates()); n < 5 || n > 9 {
		t.Errorf("500 names went in %d messages", n)
	}
	for i, m := range server.receivedUpdates() {
		m.Compress = true
		wire, err := m.Pack()
		if err != nil || len(wire) > rfc2136.MaxBatchBytes {
			t.Errorf("message %d has %d bytes (%v)", i, len(wire), err)
		}
		seen := map[string]int{}
		for _, rr := range m.Ns {
			seen[strings.TrimPrefix(rr.Header().Name, "_owner.")]++
		}
		for name, n := range seen {
			if n != 2 {
				t.Errorf("message %d holds %d records of %s: the name was split", i, n, name)
			}
		}
	}
}

// A large change set gets its own message. One that exceeds any message fails without blocking others.
func TestOversizedChangeSetFailsAlone(t *testing.T) {
	set := func(label string, n int) dns.ChangeSet {
		s := createOwnedName(label, "10.0.0.1")
		for i := range n {
			s.Changes[1].After = append(s.Changes[1].After, fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255))
		}
		return s
	}
	server := startFakePrimary(t, nil)
	errs := applyAndCollectErrors(t, server.newPublisher(), createOwnedName("a", "10.0.0.1"), set("large", 2000), set("huge", 5000),
		createOwnedName("b", "10.0.0.2"))
	if errs[0] != nil || errs[1] != nil || errs[3] != nil {
		t.Errorf("got %v", errs)
	}
	if errs[2] == nil || !strings.Contains(errs[2].Error(), "huge."+testZone) {
		t.Errorf("got %v, want an error of huge", errs[2])
	}
}

func TestInvalidChangeSetsAreNotSent(t *testing.T) {
	server := startFakePrimary(t, nil)
	name := "a." + testZone
	change := func(c dns.Change) dns.ChangeSet {
		if c.Name == "" {
			c.Name = name
		}
		return dns.ChangeSet{Name: name, Changes: []dns.Change{c}}
	}
	var output strings.Builder
	for _, test := range []struct {
		name string
		set  dns.ChangeSet
	}{
		{
			"another zone", dns.ChangeSet{
				Name: "a.xcontract.example.com.", Changes: []dns.Change{{
					Action: dns.Create, Name: "a.xcontract.example.com.", Type: dns.TypeA, After: []string{"10.0.0.1"},
				}},
			},
		},
		{"a value of another type", change(dns.Change{Action: dns.Create, Type: dns.TypeA, After: []string{"fd00::1"}})},
		{"two lines", change(dns.Change{Action: dns.Create, Type: "TXT", After: []string{"\"a\"\nb IN A 10.0.0.1"}})},
		{"another name", change(dns.Change{Action: dns.Create, Name: "b." + testZone, Type: dns.TypeA, After: []string{"10.0.0.1"}})},
		{"an unknown type", change(dns.Change{Action: dns.Create, Type: "NONE1", After: []string{"10.0.0.1"}})},
		{"an update of nothing", change(dns.Change{Action: dns.Update, Type: dns.TypeA, After: []string{"10.0.0.1"}})},
		{"a negative TTL", change(dns.Change{Action: dns.Create, Type: dns.TypeA, After: []string{"10.0.0.1"}, TTL: -1})},
		{"a delete of nothing", change(dns.Change{Action: dns.Delete, Type: dns.TypeA})},
	} {
		errs := applyAndCollectErrors(t, server.newPublisher(), test.set)
		if errs[0] == nil {
			t.Errorf("%s: no error", test.name)
		}
		fmt.Fprintf(&output, "%s: %v\n", test.name, errs[0])
	}
	golden.Assert(t, output.String(), "errors-change-sets.golden")
	if len(server.receivedUpdates()) != 0 {
		t.Errorf("%d messages were sent", len(server.receivedUpdates()))
	}
}

func TestConflictsAreIsolatedWithinBatch(t *testing.T) {
	server := startFakePrimary(t, nil)
	server.addZoneLines(
		"bank-3.use1.contract.example.com. 10 IN A 10.9.9.9",
		"bank-7.use1.contract.example.com. 10 IN CNAME elsewhere.example.net.",
		"bank-11.use1.contract.example.com. 10 IN MX 10 mail.example.net.",
	)
	sets := createOwnedNames(100)
	errs := applyAndCollectErrors(t, server.newPublisher(), sets...)
	want := map[int]string{3: "10.9.9.9", 7: "CNAME elsewhere.example.net.", 11: "MX 10 mail.example.net."}
	for i, err := range errs {
		var conflict *dns.ConflictError
		switch {
		case want[i] == "" && err != nil:
			t.Errorf("%s: %v", sets[i].Name, err)
		case want[i] != "" && (!errors.As(err, &conflict) || len(conflict.Found) != 1 || !strings.HasSuffix(conflict.Found[0], want[i])):
			t.Errorf("%s: got %v, want a conflict with %s", sets[i].Name, err, want[i])
		}
	}
	if n := len(server.receivedUpdates()); n > 6 {
		t.Errorf("it took %d messages", n)
	}
}

func TestEditAfterPlanningIsConflict(t *testing.T) {
	server := startFakePrimary(t, nil)
	p := server.newPublisher()
	mustApply(t, p, createOwnedName("a", "10.0.0.1"), createOwnedName("b", "10.0.0.2"))
	server.addZoneLines("a.contract.example.com. 10 IN A 10.9.9.9")
	errs := applyAndCollectErrors(t, p, deleteOwnedName("a", "10.0.0.1"), deleteOwnedName("b", "10.0.0.2"))
	var conflict *dns.ConflictError
	if !errors.As(errs[0], &conflict) || !slices.Equal(conflict.Found, []string{"10.0.0.1", "10.9.9.9"}) || errs[1] != nil {
		t.Errorf("got %v", errs)
	}
	if got := server.zoneLinesAt("_owner.a." + testZone); len(got) != 1 {
		t.Errorf("the ownership record is %v: the change was not atomic", got)
	}
}
