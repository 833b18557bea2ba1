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

func withoutTransfer(c *rfc2136.Config) { c.QueriesOnly = true }

func changeSetNames(sets []dns.ChangeSet) []string {
	var names []string
	for _, s := range sets {
		names = append(names, s.Name)
	}
	return names
}

// Conflicts are still detected, and the zone can still be read.
func TestServerRefusesANYQueries(t *testing.T) {
	for _, rcode := range []int{mdns.RcodeRefused, mdns.RcodeNotImplemented} {
		server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
			if m.Opcode == mdns.OpcodeQuery && m.Question[0].Qtype == mdns.TypeANY {
				return injectedFault{rcode: rcode, unsigned: true}
			}
			return injectedFault{}
		})
		server.addZoneLines("bank-1.use1.contract.example.com. 10 IN A 192.0.2.1", "bank-5.use1.contract.example.com. 10 IN AAAA "+
			"2001:db8::1")
		for i, err := range applyAndCollectErrors(t, server.newPublisher(), createOwnedNames(9)...) {
			var conflict *dns.ConflictError
			if taken := i == 1 || i == 5; taken != errors.As(err, &conflict) || !taken && err != nil {
				t.Errorf("%s, name %d: %v", mdns.RcodeToString[rcode], i, err)
			}
		}
		snapshot, err := server.newPublisher(withoutTransfer).Read(t.Context(), testZone, changeSetNames(createOwnedNames(9)))
		if err != nil {
			t.Fatal(err)
		}
		golden.Assert(t, snapshot.Unread+"\n", "blind-any.golden")
		count := 0
		for _, s := range snapshot.Sets {
			if s.Type == dns.TypeA || s.Type == dns.TypeAAAA {
				count++
			}
		}
		if count != 9 {
			t.Errorf("%s: %d names were read, want 9", mdns.RcodeToString[rcode], count)
		}
	}
}

// The hints must be about queries, not updates.
func TestRefusedQueryErrors(t *testing.T) {
	var output strings.Builder
	for _, rcode := range []int{mdns.RcodeRefused, mdns.RcodeNotImplemented, mdns.RcodeServerFailure} {
		server := newFakePrimary(t, func(int, *mdns.Msg) injectedFault { return injectedFault{rcode: rcode} })
		_, err := server.newPublisher(server.useInMemoryConn, withoutTransfer).Read(t.Context(), testZone, nil)
		if refused, ok := errors.AsType[*rfc2136.RcodeError](err); !ok || refused.Rcode != rcode || refused.Verb != "query" {
			t.Errorf("got %v, want %s", err, mdns.RcodeToString[rcode])
		}
		fmt.Fprintln(&output, err)
	}
	golden.Assert(t, output.String(), "errors-query.golden")
}

func TestReconnectsAfterPerConnectionLimit(t *testing.T) {
	queries := 0
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		if m.Opcode == mdns.OpcodeQuery {
			queries++
		}
		return injectedFault{dropRequest: m.Opcode == mdns.OpcodeQuery && queries%40 == 0}
	})
	mustApply(t, server.newPublisher(), createOwnedNames(60)...)
	snapshot, err := server.newPublisher(withoutTransfer).Read(t.Context(), testZone, changeSetNames(createOwnedNames(60)))
	if err != nil || len(snapshot.Sets) < 2*60 {
		t.Errorf("read %d sets, %v", len(snapshot.Sets), err)
	}
}

func TestGivesUpWhenReconnectsMakeNoProgress(t *testing.T) {
	server := startFakePrimary(t, func(int, *mdns.Msg) injectedFault { return injectedFault{dropRequest: true} })
	if _, err := server.newPublisher(withoutTransfer).Read(t.Context(), testZone, changeSetNames(createOwnedNames(60))); err == nil ||
		!strings.Contains(err.Error(), server.address) {
		t.Errorf("got %v", err)
	}
	if n := server.messageCount(mdns.OpcodeQuery); n != 3 {
		t.Errorf("%d connections, want 3", n)
	}
}
