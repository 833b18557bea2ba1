package rfc2136_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/rfc2136"
)

func blind(c *rfc2136.Config) { c.Blind = true }

func namesOf(sets []dns.ChangeSet) []string {
	var names []string
	for _, s := range sets {
		names = append(names, s.Name)
	}
	return names
}

// Conflicts are still detected, and the zone can still be read.
func TestAnyIsRefused(t *testing.T) {
	for _, rcode := range []int{mdns.RcodeRefused, mdns.RcodeNotImplemented} {
		server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
			if m.Opcode == mdns.OpcodeQuery && m.Question[0].Qtype == mdns.TypeANY {
				return fault{rcode: rcode, unsigned: true}
			}
			return fault{}
		})
		server.hold("bank-1.use1.contract.example.com. 10 IN A 192.0.2.1", "bank-5.use1.contract.example.com. 10 IN AAAA 2001:db8::1")
		for i, err := range applyAll(t, server.publisher(), many(9)...) {
			var conflict *dns.ConflictError
			if taken := i == 1 || i == 5; taken != errors.As(err, &conflict) || !taken && err != nil {
				t.Errorf("%s, name %d: %v", mdns.RcodeToString[rcode], i, err)
			}
		}
		snapshot, err := server.publisher(blind).Read(t.Context(), origin, namesOf(many(9)))
		if err != nil {
			t.Fatal(err)
		}
		golden.Assert(t, snapshot.Blind+"\n", "blind-any.golden")
		held := 0
		for _, s := range snapshot.Sets {
			if s.Type == dns.TypeA || s.Type == dns.TypeAAAA {
				held++
			}
		}
		if held != 9 {
			t.Errorf("%s: %d names were read, want 9", mdns.RcodeToString[rcode], held)
		}
	}
}

// The hints must be about queries, not updates.
func TestQuestionsAreRefused(t *testing.T) {
	var said strings.Builder
	for _, rcode := range []int{mdns.RcodeRefused, mdns.RcodeNotImplemented, mdns.RcodeServerFailure} {
		server := newPrimary(t, func(int, *mdns.Msg) fault { return fault{rcode: rcode} })
		_, err := server.publisher(server.inMemory, blind).Read(t.Context(), origin, nil)
		if refused, ok := errors.AsType[*rfc2136.RcodeError](err); !ok || refused.Rcode != rcode || refused.Verb != "query" {
			t.Errorf("got %v, want %s", err, mdns.RcodeToString[rcode])
		}
		fmt.Fprintln(&said, err)
	}
	golden.Assert(t, said.String(), "errors-query.golden")
}

func TestConnectionsForSoManyQuestions(t *testing.T) {
	asked := 0
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		if m.Opcode == mdns.OpcodeQuery {
			asked++
		}
		return fault{cut: m.Opcode == mdns.OpcodeQuery && asked%40 == 0}
	})
	mustApply(t, server.publisher(), many(60)...)
	snapshot, err := server.publisher(blind).Read(t.Context(), origin, namesOf(many(60)))
	if err != nil || len(snapshot.Sets) < 2*60 {
		t.Errorf("read %d sets, %v", len(snapshot.Sets), err)
	}
}

func TestConnectionsWithoutAnswers(t *testing.T) {
	server := startPrimary(t, func(int, *mdns.Msg) fault { return fault{cut: true} })
	if _, err := server.publisher(blind).Read(t.Context(), origin, namesOf(many(60))); err == nil ||
		!strings.Contains(err.Error(), server.address) {
		t.Errorf("got %v", err)
	}
	if n := server.count(mdns.OpcodeQuery); n != 3 {
		t.Errorf("%d connections, want 3", n)
	}
}
