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

func TestReadByQueries(t *testing.T) {
	var said strings.Builder
	for _, test := range []struct {
		name    string
		refusal fault
	}{
		{"REFUSED", fault{rcode: mdns.RcodeRefused}},
		{"NOTAUTH", fault{rcode: mdns.RcodeNotAuth}},
		{"NOTIMP", fault{rcode: mdns.RcodeNotImplemented}},
		{"REFUSED, unsigned", fault{rcode: mdns.RcodeRefused, unsigned: true}},
		{"as configured", fault{}},
	} {
		t.Run(test.name, func(t *testing.T) {
			refusal := test.refusal
			server := newPrimary(t, func(_ int, m *mdns.Msg) fault {
				switch {
				case m.Question[0].Qtype != mdns.TypeAXFR:
				case refusal.rcode == 0:
					t.Error("a transfer was asked for")
				default:
					return refusal
				}
				return fault{}
			})
			server.hold(
				"bank-0.use1.contract.example.com. 10 IN A 10.0.0.1",
				"_owner.bank-0.use1.contract.example.com. 10 IN TXT "+ownership,
				"bank-1.use1.contract.example.com. 10 IN CNAME else.example.net.",
				"bank-2.use1.contract.example.com. 10 IN MX 10 mail.example.net.",
				"*.usw1.contract.example.com. 10 IN A 10.9.9.9",
				"*.contract.example.com. 10 IN MX 10 mail.example.net.",
				"euw1.contract.example.com. 300 IN NS ns.elsewhere.example.net.",
				"orphan.use1.contract.example.com. 10 IN A 10.0.0.9",
			)
			var names []string
			for _, label := range []string{"bank-0.use1", "bank-1.use1", "bank-2.use1", "bank-0.usw1", "bank-0.euw1"} {
				names = append(names, label+"."+origin)
			}
			p := server.publisher(server.inMemory, func(c *rfc2136.Config) { c.Blind = refusal.rcode == 0 })
			snapshot, err := p.Read(t.Context(), origin, names)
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
			fmt.Fprintf(&said, "%s: %s\n", test.name, snapshot.Blind)
		})
	}
	golden.Assert(t, said.String(), "blind-transfer.golden")
}

// Otherwise unused names would appear to belong to another owner.
func TestReadByQueriesBesideWildcards(t *testing.T) {
	names := []string{"bank-0.use1.bank." + origin, "bank-1.use1.bank." + origin, "bank-0.usw1.bank." + origin}
	for _, test := range []struct {
		name string
		held []string
		want string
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
		server := newPrimary(t, nil)
		server.hold(test.held...)
		snapshot, err := server.publisher(server.inMemory, blind).Read(t.Context(), origin, names)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, s := range snapshot.Sets {
			if s.Type != dns.TypeSOA {
				got = append(got, strings.TrimSuffix(s.Name, "."+origin)+" "+string(s.Type))
			}
		}
		if strings.Join(got, ",") != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

// The error must not suggest allowing transfers.
func TestReadOfAnUnknownZone(t *testing.T) {
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		if m.Question[0].Qtype == mdns.TypeAXFR {
			return fault{rcode: mdns.RcodeNotAuth}
		}
		return fault{rcode: mdns.RcodeRefused}
	})
	_, err := server.publisher(func(*rfc2136.Config) {}).Read(t.Context(), origin, []string{"bank-0.use1." + origin})
	if refused, ok := errors.AsType[*rfc2136.RcodeError](err); !ok || refused.Rcode != mdns.RcodeRefused || refused.Verb != "query" {
		t.Errorf("got %v, want that the query is refused", err)
	}
}

// A referral reveals a delegation. Any other non-authoritative reply is an error.
func TestQueriesWithoutAuthority(t *testing.T) {
	referral := ""
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		if !strings.HasPrefix(m.Question[0].Name, "bank-0.") {
			return fault{}
		}
		return fault{change: func(reply *mdns.Msg) {
			reply.Authoritative, reply.Rcode = false, mdns.RcodeSuccess
			if referral != "" {
				rr, _ := mdns.NewRR(referral)
				reply.Ns = []mdns.RR{rr}
			}
		}}
	})
	p := server.publisher(blind)
	names := []string{"bank-0.use1." + origin}
	if _, err := p.Read(t.Context(), origin, names); err == nil || !strings.Contains(err.Error(), names[0]) {
		t.Errorf("got %v", err)
	}
	referral = "use1.contract.example.com. 300 IN NS ns.elsewhere.example.net."
	snapshot, err := p.Read(t.Context(), origin, names)
	if err != nil || len(snapshot.Sets) != 2 || snapshot.Sets[1].Type != dns.TypeNS || snapshot.Sets[1].Name != "use1."+origin {
		t.Errorf("got %v, %v", snapshot.Sets, err)
	}
}

// If the zone keeps changing, the snapshot reports it.
func TestQueriesOfAChangingZone(t *testing.T) {
	var said strings.Builder
	for _, changes := range []int{1, 100} {
		left := changes
		var server *primary
		server = startPrimary(t, func(_ int, m *mdns.Msg) fault {
			if m.Question[0].Qtype == mdns.TypeSOA && left > 0 {
				left--
				server.serial++
			}
			return fault{}
		})
		server.hold("a.contract.example.com. 10 IN A 10.0.0.1")
		p := server.publisher(blind)
		snapshot, err := p.Read(t.Context(), origin, []string{"a." + origin})
		if err != nil || len(snapshot.Sets) != 2 {
			t.Errorf("%d changes: got %v, %v", changes, snapshot, err)
		}
		fmt.Fprintf(&said, "%d changes: %s\n", changes, snapshot.Blind)
	}
	golden.Assert(t, said.String(), "blind-changing.golden")
}

func TestWithoutAKey(t *testing.T) {
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		if m.IsTsig() != nil {
			t.Error("a message is signed")
		}
		return fault{}
	})
	p := server.publisher(func(c *rfc2136.Config) { c.Key = rfc2136.Key{} })
	mustApply(t, p, many(3)...)
	if snapshot, err := p.Read(t.Context(), origin, nil); err != nil || len(snapshot.Sets) != 2+2*3 {
		t.Errorf("got %v, %v", snapshot, err)
	}
}

func TestTransferWithAKeyOfItsOwn(t *testing.T) {
	var signers []string
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		signers = append(signers, m.IsTsig().Hdr.Name)
		return fault{}
	})
	p := server.publisher(func(c *rfc2136.Config) {
		c.Transfer, c.Key = c.Key, rfc2136.Key{}
	})
	if _, err := p.Read(t.Context(), origin, nil); err != nil || !slices.Equal(signers, []string{keyName}) {
		t.Errorf("signed by %v: %v", signers, err)
	}
	p = server.publisher(func(c *rfc2136.Config) { c.Transfer, _ = rfc2136.NewKey("other.", "", secret) })
	snapshot, err := p.Read(t.Context(), origin, nil) // Knot DNS replies BADKEY if its ACL denies a key
	if err != nil || !strings.Contains(snapshot.Blind, "BADKEY") {
		t.Errorf("got %v, %v", snapshot, err)
	}
}
