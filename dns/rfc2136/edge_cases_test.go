package rfc2136_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/rfc2136"
)

func TestRejectsTruncatedOrWrongKeySignatures(t *testing.T) {
	truncated := func(wire []byte) []byte {
		m := new(mdns.Msg)
		if err := m.Unpack(wire); err != nil {
			t.Error(err)
			return wire
		}
		sig := m.IsTsig()
		sig.MAC, sig.MACSize = sig.MAC[:32], 16
		short, err := m.Pack()
		if err != nil {
			t.Error(err)
		}
		return short
	}
	for want, f := range map[string]injectedFault{
		"BADTRUNC": {mutateWire: truncated},
		"another.": {signer: "another."},
	} {
		t.Run(want, func(t *testing.T) {
			server := startFakePrimary(t, func(int, *mdns.Msg) injectedFault { return f })
			if _, err := server.newPublisher().Apply(t.Context(), testZone, createOwnedNames(1)); err == nil ||
				!strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestDroppedUpdateBelowWildcardIsDetected(t *testing.T) {
	server := startFakePrimary(t, nil)
	p := server.newPublisher()
	mustApply(t, p, createOwnedName("a.usw1", "10.0.0.1"))
	server.addZoneLines("*.usw1.contract.example.com. 10 IN A 10.9.9.9")
	server.script = func(_ int, m *mdns.Msg) injectedFault {
		m.Ns = slices.DeleteFunc(m.Ns, func(rr mdns.RR) bool {
			return rr.Header().Class == mdns.ClassINET && m.Opcode == mdns.OpcodeUpdate
		})
		if m.Opcode == mdns.OpcodeUpdate { // a policy that allows deletions and drops additions
			m.Ns = append(m.Ns, &mdns.ANY{Hdr: mdns.RR_Header{
				Name: "_owner.a.usw1." + testZone, Rrtype: mdns.TypeTXT,
				Class: mdns.ClassANY,
			}})
		}
		return injectedFault{}
	}
	name := "a.usw1." + testZone
	moved := dns.ChangeSet{Name: name, Changes: []dns.Change{
		{Action: dns.Update, Name: name, Type: dns.TypeA, Before: []string{"10.0.0.1"}, After: []string{"10.0.0.2"}, TTL: 10},
	}}
	var missing *rfc2136.NotStoredError
	if errs := applyAndCollectErrors(t, p, moved); !errors.As(errs[0], &missing) || !slices.Equal(missing.Found, []string{"10.9.9.9"}) {
		t.Errorf("got %v", errs)
	}
}

func TestBatchingOfLargeChangeSets(t *testing.T) {
	var sets []dns.ChangeSet
	for i := range 8 {
		s := createOwnedName(fmt.Sprintf("large-%d", i), "10.0.0.1")
		for j := range 350 {
			s.Changes[1].After = append(s.Changes[1].After, fmt.Sprintf("10.%d.%d.%d", i, j>>8, j&255))
		}
		sets = append(sets, s)
	}
	server := startFakePrimary(t, nil)
	mustApply(t, server.newPublisher(), sets...)
	if n := len(server.receivedUpdates()); n != 4 {
		t.Errorf("eight sets of some 7 KB went in %d messages, want 4", n)
	}
}

// Whichever messages or replies are lost, a name and its ownership record stay consistent, and the next plan has exactly the remaining
// changes.
func TestReplanningCompletesPartialApply(t *testing.T) {
	w := dns.DesiredZone{Deployment: "bank", Zone: testZone, Places: []string{"bank", "use1"}}
	for i := range 400 {
		name := fmt.Sprintf("bank-%d.use1.%s", i, testZone)
		w.Sets = append(w.Sets, dns.RecordSet{
			Name: name, Type: dns.TypeA, TTL: 10, Values: []string{fmt.Sprintf("10.1.%d.%d", i>>8, i&255)}, Cluster: "use1",
		})
	}
	faults := []injectedFault{
		{dropReply: true},
		{dropRequest: true},
		{rcode: mdns.RcodeServerFailure, stillApply: true},
		{},
		{rcode: mdns.RcodeRefused},
		{dropReply: true},
		{rcode: mdns.RcodeServerFailure},
		{dropRequest: true},
	}
	server := startFakePrimary(t, func(n int, m *mdns.Msg) injectedFault {
		if m.Opcode != mdns.OpcodeUpdate || n > len(faults) {
			return injectedFault{}
		}
		return faults[n-1]
	})
	server.addZoneLines("bank-7.use1.contract.example.com. 10 IN A 192.0.2.7")
	p := server.newPublisher(func(c *rfc2136.Config) { c.Attempts = 1 })
	for round := 1; ; round++ {
		plan := mustPlanCreatesWithOwnership(t, p, w)
		if len(plan.Obstacles) != 1 {
			t.Fatalf("round %d: obstacles %v", round, plan.Obstacles)
		}
		if len(plan.Sets) == 0 {
			break
		}
		if round > len(faults) {
			t.Fatalf("after %d rounds %d names are left", round, len(plan.Sets))
		}
		_, _ = p.Apply(t.Context(), testZone, plan.Sets) // only the zone's final state matters
	}
	if got := server.zoneLinesAt("bank-7.use1." + testZone); len(got) != 1 || !strings.HasSuffix(got[0], "192.0.2.7") {
		t.Errorf("an unowned record changed to %v", got)
	}
}

// mustPlanCreatesWithOwnership plans the remaining changes, and checks that each creates both a name and its ownership record.
func mustPlanCreatesWithOwnership(t *testing.T, p *rfc2136.Publisher, w dns.DesiredZone) dns.Reconciliation {
	t.Helper()
	actual, err := p.Read(t.Context(), testZone, w.OwnerNames())
	if err != nil {
		t.Fatal(err)
	}
	plan, err := dns.Reconcile(w, actual, dns.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range plan.Sets {
		if len(s.Changes) != 2 || s.Changes[0].Action != dns.Create || s.Changes[1].Action != dns.Create {
			t.Errorf("%s was partially applied: %+v", s.Name, s.Changes)
		}
	}
	return plan
}

func TestKeyFileEncodingsAndLineEndings(t *testing.T) {
	const bind, knot = "key \"quorate-key\" { algorithm hmac-sha256; secret \"" + testSecret +
		"\"; };", "key:\n  - id: quorate-key\n    algorithm: hmac-sha256\n    secret: " + testSecret + "\n"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(bind, ""), "\x00") + "\x00"
	var output strings.Builder
	for _, test := range []struct {
		name, text string
		good       bool
	}{
		{"a line, CRLF", "# mine\r\nquorate-key:" + testSecret + "\r\n", true},
		{"a line with a BOM", "\ufeffquorate-key:" + testSecret, true},
		{"BIND format with BOM and CRLF", "\ufeff// mine\r\n" + bind + " # mine\r\n", true},
		{"Knot format with BOM and CRLF", "\ufeff" + strings.ReplaceAll(knot, "\n", "\r\n"), true},
		{"UTF-16", utf16, true},
		{"nothing but a comment", "# mine\r\n", false},
		{"name and secret changed", testSecret + ":bank", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			files := fstest.MapFS{"a.key": {Data: []byte(test.text), Mode: 0o600}}
			key, warnings, err := rfc2136.ReadKeyFile(files, "a.key", "quorate-key")
			if (err == nil) != test.good || test.good && (key.Name != testKeyName || len(warnings) > 0) {
				t.Errorf("got %v, %v, %v", key, warnings, err)
			}
			if err != nil {
				fmt.Fprintf(&output, "%s: %v\n", test.name, err)
			}
		})
	}
	if strings.Contains(strings.ToLower(output.String()), strings.ToLower(testSecret[:8])) {
		t.Errorf("the secret leaks in\n%s", output.String())
	}
	golden.Assert(t, output.String(), "errors-key-files-of-others.golden")
}
