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

func TestReadFallsBackToQueries(t *testing.T) {
	var output strings.Builder
	for _, test := range []struct {
		name    string
		refusal injectedFault
	}{
		{"REFUSED", injectedFault{rcode: mdns.RcodeRefused}},
		{"NOTAUTH", injectedFault{rcode: mdns.RcodeNotAuth}},
		{"NOTIMP", injectedFault{rcode: mdns.RcodeNotImplemented}},
		{"REFUSED, unsigned", injectedFault{rcode: mdns.RcodeRefused, unsigned: true}},
		{"as configured", injectedFault{}},
	} {
		t.Run(test.name, func(t *testing.T) {
			refusal := test.refusal
			server := newFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
				switch {
				case m.Question[0].Qtype != mdns.TypeAXFR:
				case refusal.rcode == 0:
					t.Error("a transfer was asked for")
				default:
					return refusal
				}
				return injectedFault{}
			})
			server.addZoneLines(
				"bank-0.use1.contract.example.com. 10 IN A 10.0.0.1",
				"_owner.bank-0.use1.contract.example.com. 10 IN TXT "+ownershipTXTValue,
				"bank-1.use1.contract.example.com. 10 IN CNAME else.example.net.",
				"bank-2.use1.contract.example.com. 10 IN MX 10 mail.example.net.",
				"*.usw1.contract.example.com. 10 IN A 10.9.9.9",
				"*.contract.example.com. 10 IN MX 10 mail.example.net.",
				"euw1.contract.example.com. 300 IN NS ns.elsewhere.example.net.",
				"orphan.use1.contract.example.com. 10 IN A 10.0.0.9",
			)
			var names []string
			for _, label := range []string{"bank-0.use1", "bank-1.use1", "bank-2.use1", "bank-0.usw1", "bank-0.euw1"} {
				names = append(names, label+"."+testZone)
			}
			p := server.newPublisher(server.useInMemoryConn, func(c *rfc2136.Config) { c.QueriesOnly = refusal.rcode == 0 })
			snapshot, err := p.Read(t.Context(), testZone, names)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, s := range snapshot.Sets {
				got = append(got, s.Name+" "+string(s.Type))
			}
			want := []string{
				"*.contract.example.com. MX", "*.usw1.contract.example.com. A", "_owner.bank-0.use1.contract.example.com. TXT",
				"bank-0.use1.contract.example.com. A",
				"bank-1.use1.contract.example.com. CNAME",
				"bank-2.use1.contract.example.com. MX",
				"contract.example.com. SOA", // distinguishes the zone's NS records from delegations
				"euw1.contract.example.com. NS",
			}
			if !slices.Equal(got, want) || snapshot.Serial != 1 {
				t.Errorf("got serial %d and\n%s", snapshot.Serial, strings.Join(got, "\n"))
			}
			fmt.Fprintf(&output, "%s: %s\n", test.name, snapshot.Unread)
		})
	}
	golden.Assert(t, output.String(), "blind-transfer.golden")
}

// Otherwise unused names would appear to belong to another owner.
func TestReadByQueriesOmitsWildcardAnswers(t *testing.T) {
	names := []string{"bank-0.use1.bank." + testZone, "bank-1.use1.bank." + testZone, "bank-0.usw1.bank." + testZone}
	for _, test := range []struct {
		name   string
		stored []string
		want   string
	}{
		{"nothing there yet", []string{"*.contract.example.com. 10 IN A 10.9.9.9", "*.contract.example.com. 10 IN TXT plain"}, "* A,* TXT"},
		{"an alias", []string{"*.contract.example.com. 10 IN CNAME web.example.net."}, "* CNAME"},
		{
			"a name with the same address", []string{
				"*.contract.example.com. 10 IN A 10.9.9.9", names[0] + " 10 IN A 10.9.9.9",
			}, "* A,bank-0.use1.bank A",
		},
		{
			"a wildcard nearer by", []string{
				"*.contract.example.com. 10 IN A 10.9.9.9", "*.use1.bank.contract.example.com. 10 IN A 10.9.9.9",
			}, "* A,*.use1.bank A",
		},
	} {
		server := newFakePrimary(t, nil)
		server.addZoneLines(test.stored...)
		snapshot, err := server.newPublisher(server.useInMemoryConn, withoutTransfer).Read(t.Context(), testZone, names)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, s := range snapshot.Sets {
			if s.Type != dns.TypeSOA {
				got = append(got, strings.TrimSuffix(s.Name, "."+testZone)+" "+string(s.Type))
			}
		}
		if strings.Join(got, ",") != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

// The error must not suggest allowing transfers.
func TestReadUnknownZoneReportsRefusedQuery(t *testing.T) {
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		if m.Question[0].Qtype == mdns.TypeAXFR {
			return injectedFault{rcode: mdns.RcodeNotAuth}
		}
		return injectedFault{rcode: mdns.RcodeRefused}
	})
	_, err := server.newPublisher(func(*rfc2136.Config) {}).Read(t.Context(), testZone, []string{"bank-0.use1." + testZone})
	if refused, ok := errors.AsType[*rfc2136.RcodeError](err); !ok || refused.Rcode != mdns.RcodeRefused || refused.Verb != "query" {
		t.Errorf("got %v, want that the query is refused", err)
	}
}

// A referral reveals a delegation. Any other non-authoritative reply is an error.
func TestReadHandlesNonAuthoritativeReplies(t *testing.T) {
	referral := ""
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		if !strings.HasPrefix(m.Question[0].Name, "bank-0.") {
			return injectedFault{}
		}
		return injectedFault{mutateReply: func(reply *mdns.Msg) {
			reply.Authoritative, reply.Rcode = false, mdns.RcodeSuccess
			if referral != "" {
				rr, _ := mdns.NewRR(referral)
				reply.Ns = []mdns.RR{rr}
			}
		}}
	})
	p := server.newPublisher(withoutTransfer)
	names := []string{"bank-0.use1." + testZone}
	if _, err := p.Read(t.Context(), testZone, names); err == nil || !strings.Contains(err.Error(), names[0]) {
		t.Errorf("got %v", err)
	}
	referral = "use1.contract.example.com. 300 IN NS ns.elsewhere.example.net."
	snapshot, err := p.Read(t.Context(), testZone, names)
	if err != nil || len(snapshot.Sets) != 2 || snapshot.Sets[1].Type != dns.TypeNS || snapshot.Sets[1].Name != "use1."+testZone {
		t.Errorf("got %v, %v", snapshot.Sets, err)
	}
}

// If the zone keeps changing, the snapshot reports it.
func TestReadRetriesWhenZoneChanges(t *testing.T) {
	var output strings.Builder
	for _, changes := range []int{1, 100} {
		remaining := changes
		var server *fakePrimary
		server = startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
			if m.Question[0].Qtype == mdns.TypeSOA && remaining > 0 {
				remaining--
				server.serial++
			}
			return injectedFault{}
		})
		server.addZoneLines("a.contract.example.com. 10 IN A 10.0.0.1")
		p := server.newPublisher(withoutTransfer)
		snapshot, err := p.Read(t.Context(), testZone, []string{"a." + testZone})
		if err != nil || len(snapshot.Sets) != 2 {
			t.Errorf("%d changes: got %v, %v", changes, snapshot, err)
		}
		fmt.Fprintf(&output, "%d changes: %s\n", changes, snapshot.Unread)
	}
	golden.Assert(t, output.String(), "blind-changing.golden")
}

func TestMessagesAreUnsignedWithoutKey(t *testing.T) {
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		if m.IsTsig() != nil {
			t.Error("a message is signed")
		}
		return injectedFault{}
	})
	p := server.newPublisher(func(c *rfc2136.Config) { c.Key = rfc2136.Key{} })
	mustApply(t, p, createOwnedNames(3)...)
	if snapshot, err := p.Read(t.Context(), testZone, nil); err != nil || len(snapshot.Sets) != 2+2*3 {
		t.Errorf("got %v, %v", snapshot, err)
	}
}

func TestSeparateTransferKey(t *testing.T) {
	var signers []string
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		signers = append(signers, m.IsTsig().Hdr.Name)
		return injectedFault{}
	})
	p := server.newPublisher(func(c *rfc2136.Config) {
		c.Transfer, c.Key = c.Key, rfc2136.Key{}
	})
	if _, err := p.Read(t.Context(), testZone, nil); err != nil || !slices.Equal(signers, []string{testKeyName}) {
		t.Errorf("signed by %v: %v", signers, err)
	}
	p = server.newPublisher(func(c *rfc2136.Config) { c.Transfer, _ = rfc2136.NewKey("other.", "", testSecret) })
	snapshot, err := p.Read(t.Context(), testZone, nil) // Knot DNS replies BADKEY if its ACL denies a key
	if err != nil || !strings.Contains(snapshot.Unread, "BADKEY") {
		t.Errorf("got %v, %v", snapshot, err)
	}
}
