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
	"quorate.dev/quorate/dns/rfc2136"
)

// Knot DNS rejects a whole message with BADKEY if its ACL denies one name. Only that name must fail.
func TestKeyDeniedForOneName(t *testing.T) {
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		denied := func(rr mdns.RR) bool { return strings.HasPrefix(rr.Header().Name, "bank-3.") }
		return injectedFault{badKey: m.Opcode == mdns.OpcodeUpdate && slices.ContainsFunc(m.Ns, denied)}
	})
	for i, err := range applyAndCollectErrors(t, server.newPublisher(), createOwnedNames(10)...) {
		var sig *rfc2136.TSIGError
		if (err != nil) != (i == 3) || i == 3 && (!errors.As(err, &sig) || !sig.Known) {
			t.Errorf("%d: got %v", i, err)
		}
	}
}

func TestApplyRecoversFromTransientFaults(t *testing.T) {
	first := func(f injectedFault) func(int, *mdns.Msg) injectedFault {
		return func(n int, m *mdns.Msg) injectedFault {
			if m.Opcode == mdns.OpcodeUpdate && n == 1 {
				return f
			}
			return injectedFault{}
		}
	}
	large := func(_ int, m *mdns.Msg) injectedFault { // like Knot DNS when one update in a batch fails
		if m.Opcode == mdns.OpcodeUpdate && len(m.Ns) > 2 {
			return injectedFault{rcode: mdns.RcodeServerFailure}
		}
		return injectedFault{}
	}
	for name, script := range map[string]func(int, *mdns.Msg) injectedFault{
		"reply lost after the update":     first(injectedFault{dropReply: true}),
		"connection lost before":          first(injectedFault{dropRequest: true}),
		"SERVFAIL once":                   first(injectedFault{rcode: mdns.RcodeServerFailure}),
		"SERVFAIL although applied":       first(injectedFault{rcode: mdns.RcodeServerFailure, stillApply: true}),
		"SERVFAIL for more than one name": large,
		"a query lost": func(n int, m *mdns.Msg) injectedFault {
			return injectedFault{dropRequest: m.Opcode == mdns.OpcodeQuery && n == 1}
		},
		"a query fails": func(n int, m *mdns.Msg) injectedFault {
			if m.Opcode == mdns.OpcodeQuery && n == 1 {
				return injectedFault{rcode: mdns.RcodeServerFailure}
			}
			return injectedFault{}
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := startFakePrimary(t, script)
			mustApply(t, server.newPublisher(), createOwnedNames(5)...)
			for _, set := range createOwnedNames(5) {
				if got := server.zoneLinesAt(set.Name); len(got) != 1 {
					t.Errorf("%s holds %v", set.Name, got)
				}
			}
		})
	}
}

// If the unanswered attempt is applied just before the retry, the retry succeeds. The same records from another writer are a conflict.
func TestRetryRecognisesOwnEarlierWrite(t *testing.T) {
	var server *fakePrimary
	late := []string{"_owner.a.contract.example.com. 10 IN TXT " + ownershipTXTValue, "a.contract.example.com. 10 IN A 10.0.0.1"}
	server = startFakePrimary(t, func(n int, m *mdns.Msg) injectedFault {
		switch {
		case m.Opcode == mdns.OpcodeUpdate && n == 1:
			return injectedFault{dropRequest: true}
		case m.Opcode == mdns.OpcodeUpdate && n == 2: // the first update is applied only now
			for _, line := range late {
				rr, _ := mdns.NewRR(line)
				server.storeRecord(rr)
			}
		}
		return injectedFault{}
	})
	mustApply(t, server.newPublisher(), createOwnedName("a", "10.0.0.1"))
	var conflict *dns.ConflictError
	if errs := applyAndCollectErrors(t, server.newPublisher(), createOwnedName("a", "10.0.0.1")); !errors.As(errs[0], &conflict) {
		t.Errorf("got %v, want a conflict", errs[0])
	}
}

func TestLostRepliesGiveUnknownOutcome(t *testing.T) {
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		return injectedFault{dropRequest: m.Opcode == mdns.OpcodeUpdate}
	})
	var outcome *rfc2136.UnknownOutcomeError
	if errs := applyAndCollectErrors(t, server.newPublisher(), createOwnedName("a", "10.0.0.1")); !errors.As(errs[0], &outcome) {
		t.Errorf("got %v, want an OutcomeError", errs[0])
	}
	if n := server.messageCount(mdns.OpcodeUpdate); n != 3 {
		t.Errorf("%d attempts, want 3", n)
	}
}

func TestAcceptedButNotStored(t *testing.T) {
	var output strings.Builder
	for _, test := range []struct {
		name   string
		change func(server *fakePrimary, m *mdns.Msg)
	}{
		{"nothing is held", func(_ *fakePrimary, m *mdns.Msg) { m.Ns = nil }},
		{"an alias is held", func(server *fakePrimary, m *mdns.Msg) {
			m.Answer = nil
			rr, _ := mdns.NewRR("a.contract.example.com. 10 IN CNAME b.example.net.")
			server.storeRecord(rr)
		}},
		{"another TTL", func(_ *fakePrimary, m *mdns.Msg) {
			for _, rr := range m.Ns {
				rr.Header().Ttl = 60
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			var server *fakePrimary
			server = startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
				if m.Opcode == mdns.OpcodeUpdate {
					test.change(server, m)
				}
				return injectedFault{}
			})
			errs := applyAndCollectErrors(t, server.newPublisher(), dns.ChangeSet{Name: "a." + testZone, Changes: createOwnedName("a",
				"10.0.0.1").Changes[1:]})
			if errs[0] == nil {
				t.Error("no error")
			}
			fmt.Fprintf(&output, "%s: %v\n", test.name, errs[0])
		})
	}
	golden.Assert(t, output.String(), "errors-not-held.golden")
}

// A wildcard answer for a deleted name does not mean that the deletion failed.
func TestDeleteBelowWildcard(t *testing.T) {
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		if m.Opcode == mdns.OpcodeUpdate { // b is not deleted
			m.Ns = slices.DeleteFunc(m.Ns, func(rr mdns.RR) bool { return rr.Header().Name == "b.usw1."+testZone })
		}
		return injectedFault{}
	})
	p := server.newPublisher()
	mustApply(t, p, createOwnedName("a.usw1", "10.0.0.1"))
	server.addZoneLines("*.usw1.contract.example.com. 10 IN A 10.9.9.9", "b.usw1.contract.example.com. 10 IN A 10.0.0.2",
		"_owner.b.usw1.contract.example.com. 10 IN TXT "+ownershipTXTValue)
	errs := applyAndCollectErrors(t, p, deleteOwnedName("a.usw1", "10.0.0.1"), deleteOwnedName("b.usw1", "10.0.0.2"))
	var missing *rfc2136.NotStoredError
	if errs[0] != nil || !errors.As(errs[1], &missing) {
		t.Errorf("got %v", errs)
	}
}

func TestDeleteBelowWildcardWithLostReply(t *testing.T) {
	for _, ip := range []string{"10.9.9.9", "10.0.0.1"} {
		lose := false
		server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
			lost := lose && m.Opcode == mdns.OpcodeUpdate
			lose = lose && !lost
			return injectedFault{dropReply: lost}
		})
		p := server.newPublisher()
		mustApply(t, p, createOwnedName("a.usw1", "10.0.0.1"))
		server.addZoneLines("*.usw1.contract.example.com. 10 IN A " + ip)
		lose = true
		mustApply(t, p, deleteOwnedName("a.usw1", "10.0.0.1"))
		if got := server.zoneLinesAt("a.usw1." + testZone); got != nil {
			t.Errorf("the zone still holds %v", got)
		}
	}
}

// This is neither a server fault nor a conflict, because our change was applied.
func TestConcurrentUpdateBeforeVerification(t *testing.T) {
	var server *fakePrimary
	server = startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		if m.Opcode != mdns.OpcodeQuery {
			return injectedFault{}
		}
		for _, line := range []string{
			"a.contract.example.com. 10 IN A 10.0.0.3", `_owner.a.contract.example.com. 10 IN TXT "another state"`,
		} {
			rr, err := mdns.NewRR(line)
			if err != nil {
				t.Error(err)
			}
			server.applyUpdateRecord(&mdns.ANY{Hdr: mdns.RR_Header{
				Name: rr.Header().Name, Rrtype: rr.Header().Rrtype,
				Class: mdns.ClassANY,
			}})
			server.storeRecord(rr)
		}
		return injectedFault{}
	})
	var concurrent *dns.ConcurrentUpdateError
	if errs := applyAndCollectErrors(t, server.newPublisher(), createOwnedName("a", "10.0.0.1")); !errors.As(errs[0], &concurrent) {
		t.Errorf("got %v, want an error about a concurrent change", errs[0])
	}
}

func TestDelegatedNameIsConflict(t *testing.T) {
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		if m.Opcode != mdns.OpcodeQuery || !strings.HasSuffix(m.Question[0].Name, "bank-1.use1."+testZone) {
			return injectedFault{}
		}
		return injectedFault{mutateReply: func(reply *mdns.Msg) {
			rr, _ := mdns.NewRR("bank-1.use1.contract.example.com. 300 IN NS ns.elsewhere.example.net.")
			reply.Authoritative, reply.Rcode, reply.Ns = false, mdns.RcodeSuccess, []mdns.RR{rr}
		}}
	})
	server.addZoneLines("bank-1.use1.contract.example.com. 300 IN NS ns.elsewhere.example.net.")
	for i, err := range applyAndCollectErrors(t, server.newPublisher(), createOwnedNames(3)...) {
		var conflict *dns.ConflictError
		if (i == 1) != (errors.As(err, &conflict) && strings.Contains(conflict.Found[0], "ns.elsewhere.example.net.")) ||
			(i != 1 && err != nil) {
			t.Errorf("%d: got %v", i, err)
		}
	}
}

// Verification with prerequisites needs few queries, and still detects dropped or altered records.
func TestBulkVerification(t *testing.T) {
	for name, test := range map[string]struct {
		change  func(m *mdns.Msg)
		wrong   func(i int) bool
		queries int
	}{
		"all is held": {func(*mdns.Msg) {}, func(int) bool { return false }, 2},
		"one record is left out": {func(m *mdns.Msg) {
			m.Ns = slices.DeleteFunc(m.Ns, func(rr mdns.RR) bool { return rr.Header().Name == "bank-242.use1."+testZone })
		}, func(i int) bool { return i == 242 }, 300},
		"TTLs are limited": {func(m *mdns.Msg) {
			for _, rr := range m.Ns {
				rr.Header().Ttl = min(rr.Header().Ttl, 5)
			}
		}, func(int) bool { return true }, 600},
	} {
		t.Run(name, func(t *testing.T) {
			queries := 0
			server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
				if test.change(m); m.Opcode == mdns.OpcodeQuery {
					queries++
				}
				return injectedFault{}
			})
			for i, err := range applyAndCollectErrors(t, server.newPublisher(), createOwnedNames(300)...) {
				if (err != nil) != test.wrong(i) {
					t.Errorf("%d: got %v", i, err)
				}
			}
			if queries > test.queries {
				t.Errorf("%d queries, want %d at most", queries, test.queries)
			}
		})
	}
}
