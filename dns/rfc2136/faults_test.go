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
func TestKeyNotAllowedForAName(t *testing.T) {
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		denied := func(rr mdns.RR) bool { return strings.HasPrefix(rr.Header().Name, "bank-3.") }
		return fault{denied: m.Opcode == mdns.OpcodeUpdate && slices.ContainsFunc(m.Ns, denied)}
	})
	for i, err := range applyAll(t, server.publisher(), many(10)...) {
		var sig *rfc2136.TSIGError
		if (err != nil) != (i == 3) || i == 3 && (!errors.As(err, &sig) || !sig.Known) {
			t.Errorf("%d: got %v", i, err)
		}
	}
}

func TestServerFaults(t *testing.T) {
	first := func(f fault) func(int, *mdns.Msg) fault {
		return func(n int, m *mdns.Msg) fault {
			if m.Opcode == mdns.OpcodeUpdate && n == 1 {
				return f
			}
			return fault{}
		}
	}
	large := func(_ int, m *mdns.Msg) fault { // like Knot DNS when one update in a batch fails
		if m.Opcode == mdns.OpcodeUpdate && len(m.Ns) > 2 {
			return fault{rcode: mdns.RcodeServerFailure}
		}
		return fault{}
	}
	for name, script := range map[string]func(int, *mdns.Msg) fault{
		"reply lost after the update":     first(fault{swallow: true}),
		"connection lost before":          first(fault{cut: true}),
		"SERVFAIL once":                   first(fault{rcode: mdns.RcodeServerFailure}),
		"SERVFAIL although applied":       first(fault{rcode: mdns.RcodeServerFailure, after: true}),
		"SERVFAIL for more than one name": large,
		"a query lost": func(n int, m *mdns.Msg) fault {
			return fault{cut: m.Opcode == mdns.OpcodeQuery && n == 1}
		},
		"a query fails": func(n int, m *mdns.Msg) fault {
			if m.Opcode == mdns.OpcodeQuery && n == 1 {
				return fault{rcode: mdns.RcodeServerFailure}
			}
			return fault{}
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := startPrimary(t, script)
			mustApply(t, server.publisher(), many(5)...)
			for _, set := range many(5) {
				if got := server.holds(set.Name); len(got) != 1 {
					t.Errorf("%s holds %v", set.Name, got)
				}
			}
		})
	}
}

// If the unanswered attempt is applied just before the retry, the retry succeeds. The same records from another writer are a conflict.
func TestRetryMeetsOwnSuccess(t *testing.T) {
	var server *primary
	late := []string{"_owner.a.contract.example.com. 10 IN TXT " + ownership, "a.contract.example.com. 10 IN A 10.0.0.1"}
	server = startPrimary(t, func(n int, m *mdns.Msg) fault {
		switch {
		case m.Opcode == mdns.OpcodeUpdate && n == 1:
			return fault{cut: true}
		case m.Opcode == mdns.OpcodeUpdate && n == 2: // the first update is applied only now
			for _, line := range late {
				rr, _ := mdns.NewRR(line)
				server.put(rr)
			}
		}
		return fault{}
	})
	mustApply(t, server.publisher(), owned("a", "10.0.0.1"))
	var conflict *dns.ConflictError
	if errs := applyAll(t, server.publisher(), owned("a", "10.0.0.1")); !errors.As(errs[0], &conflict) {
		t.Errorf("got %v, want a conflict", errs[0])
	}
}

func TestOutcomeUnknown(t *testing.T) {
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault { return fault{cut: m.Opcode == mdns.OpcodeUpdate} })
	var outcome *rfc2136.OutcomeError
	if errs := applyAll(t, server.publisher(), owned("a", "10.0.0.1")); !errors.As(errs[0], &outcome) {
		t.Errorf("got %v, want an OutcomeError", errs[0])
	}
	if n := server.count(mdns.OpcodeUpdate); n != 3 {
		t.Errorf("%d attempts, want 3", n)
	}
}

func TestAcceptedButNotHeld(t *testing.T) {
	var said strings.Builder
	for _, test := range []struct {
		name   string
		change func(server *primary, m *mdns.Msg)
	}{
		{"nothing is held", func(_ *primary, m *mdns.Msg) { m.Ns = nil }},
		{"an alias is held", func(server *primary, m *mdns.Msg) {
			m.Answer = nil
			rr, _ := mdns.NewRR("a.contract.example.com. 10 IN CNAME b.example.net.")
			server.put(rr)
		}},
		{"another TTL", func(_ *primary, m *mdns.Msg) {
			for _, rr := range m.Ns {
				rr.Header().Ttl = 60
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			var server *primary
			server = startPrimary(t, func(_ int, m *mdns.Msg) fault {
				if m.Opcode == mdns.OpcodeUpdate {
					test.change(server, m)
				}
				return fault{}
			})
			errs := applyAll(t, server.publisher(), dns.ChangeSet{Name: "a." + origin, Changes: owned("a", "10.0.0.1").Changes[1:]})
			if errs[0] == nil {
				t.Error("no error")
			}
			fmt.Fprintf(&said, "%s: %v\n", test.name, errs[0])
		})
	}
	golden.Assert(t, said.String(), "errors-not-held.golden")
}

// A wildcard answer for a deleted name does not mean that the deletion failed.
func TestDeleteBelowAWildcard(t *testing.T) {
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		if m.Opcode == mdns.OpcodeUpdate { // b is not deleted
			m.Ns = slices.DeleteFunc(m.Ns, func(rr mdns.RR) bool { return rr.Header().Name == "b.usw1."+origin })
		}
		return fault{}
	})
	p := server.publisher()
	mustApply(t, p, owned("a.usw1", "10.0.0.1"))
	server.hold("*.usw1.contract.example.com. 10 IN A 10.9.9.9", "b.usw1.contract.example.com. 10 IN A 10.0.0.2",
		"_owner.b.usw1.contract.example.com. 10 IN TXT "+ownership)
	errs := applyAll(t, p, removed("a.usw1", "10.0.0.1"), removed("b.usw1", "10.0.0.2"))
	var missing *rfc2136.NotHeldError
	if errs[0] != nil || !errors.As(errs[1], &missing) {
		t.Errorf("got %v", errs)
	}
}

func TestLostDeleteBelowAWildcard(t *testing.T) {
	for _, ip := range []string{"10.9.9.9", "10.0.0.1"} {
		lose := false
		server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
			lost := lose && m.Opcode == mdns.OpcodeUpdate
			lose = lose && !lost
			return fault{swallow: lost}
		})
		p := server.publisher()
		mustApply(t, p, owned("a.usw1", "10.0.0.1"))
		server.hold("*.usw1.contract.example.com. 10 IN A " + ip)
		lose = true
		mustApply(t, p, removed("a.usw1", "10.0.0.1"))
		if got := server.holds("a.usw1." + origin); got != nil {
			t.Errorf("the zone still holds %v", got)
		}
	}
}

// This is neither a server fault nor a conflict, because our change was applied.
func TestOvertakenBeforeTheProof(t *testing.T) {
	var server *primary
	server = startPrimary(t, func(_ int, m *mdns.Msg) fault {
		if m.Opcode != mdns.OpcodeQuery {
			return fault{}
		}
		for _, line := range []string{
			"a.contract.example.com. 10 IN A 10.0.0.3", `_owner.a.contract.example.com. 10 IN TXT "another state"`,
		} {
			rr, err := mdns.NewRR(line)
			if err != nil {
				t.Error(err)
			}
			server.change(&mdns.ANY{Hdr: mdns.RR_Header{Name: rr.Header().Name, Rrtype: rr.Header().Rrtype, Class: mdns.ClassANY}})
			server.put(rr)
		}
		return fault{}
	})
	var overtaken *dns.OvertakenError
	if errs := applyAll(t, server.publisher(), owned("a", "10.0.0.1")); !errors.As(errs[0], &overtaken) {
		t.Errorf("got %v, want an error about a concurrent change", errs[0])
	}
}

func TestDelegatedAway(t *testing.T) {
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		if m.Opcode != mdns.OpcodeQuery || !strings.HasSuffix(m.Question[0].Name, "bank-1.use1."+origin) {
			return fault{}
		}
		return fault{change: func(reply *mdns.Msg) {
			rr, _ := mdns.NewRR("bank-1.use1.contract.example.com. 300 IN NS ns.elsewhere.example.net.")
			reply.Authoritative, reply.Rcode, reply.Ns = false, mdns.RcodeSuccess, []mdns.RR{rr}
		}}
	})
	server.hold("bank-1.use1.contract.example.com. 300 IN NS ns.elsewhere.example.net.")
	for i, err := range applyAll(t, server.publisher(), many(3)...) {
		var conflict *dns.ConflictError
		if (i == 1) != (errors.As(err, &conflict) && strings.Contains(conflict.Found[0], "ns.elsewhere.example.net.")) ||
			(i != 1 && err != nil) {
			t.Errorf("%d: got %v", i, err)
		}
	}
}

// Verification with prerequisites needs few queries, and still detects dropped or altered records.
func TestProofOfMany(t *testing.T) {
	for name, test := range map[string]struct {
		change  func(m *mdns.Msg)
		wrong   func(i int) bool
		queries int
	}{
		"all is held": {func(*mdns.Msg) {}, func(int) bool { return false }, 2},
		"one record is left out": {func(m *mdns.Msg) {
			m.Ns = slices.DeleteFunc(m.Ns, func(rr mdns.RR) bool { return rr.Header().Name == "bank-242.use1."+origin })
		}, func(i int) bool { return i == 242 }, 300},
		"TTLs are limited": {func(m *mdns.Msg) {
			for _, rr := range m.Ns {
				rr.Header().Ttl = min(rr.Header().Ttl, 5)
			}
		}, func(int) bool { return true }, 600},
	} {
		t.Run(name, func(t *testing.T) {
			queries := 0
			server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
				if test.change(m); m.Opcode == mdns.OpcodeQuery {
					queries++
				}
				return fault{}
			})
			for i, err := range applyAll(t, server.publisher(), many(300)...) {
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
