package rfc2136_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns/rfc2136"
)

// stream builds the messages of a transfer, with an independent implementation of RFC 8945 §5.3.1.
type stream struct {
	t        *testing.T
	id       uint16
	mac      []byte
	later    bool
	unsigned []byte
	out      [][]byte
}

func newStream(t *testing.T, q *mdns.Msg, mac string) *stream {
	raw, err := hex.DecodeString(mac)
	if err != nil {
		t.Error(err)
	}
	return &stream{t: t, id: q.Id, mac: raw}
}

func (s *stream) message(rrs []string, change ...func(*mdns.Msg)) []byte {
	m := &mdns.Msg{MsgHdr: mdns.MsgHdr{Id: s.id, Response: true, Authoritative: true}, Compress: true}
	for _, line := range rrs {
		m.Answer = append(m.Answer, s.record(line))
	}
	for _, c := range change {
		c(m)
	}
	wire, err := m.Pack()
	if err != nil {
		s.t.Error(err)
	}
	return wire
}

// record has a fast path for A records, because the library's parser is slow.
func (s *stream) record(line string) mdns.RR {
	if name, ip, ok := strings.Cut(line, " 10 IN A "); ok {
		header := mdns.RR_Header{Name: name, Rrtype: mdns.TypeA, Class: mdns.ClassINET, Ttl: 10}
		return &mdns.A{Hdr: header, A: netip.MustParseAddr(ip).AsSlice()}
	}
	rr, err := mdns.NewRR(line)
	if err != nil {
		s.t.Error(err)
	}
	return rr
}

func (s *stream) plain(rrs []string, change ...func(*mdns.Msg)) *stream {
	wire := s.message(rrs, change...)
	s.unsigned = append(s.unsigned, wire...)
	s.out = append(s.out, wire)
	return s
}

func (s *stream) signed(rrs []string, change ...func(*mdns.Msg)) *stream {
	return s.signedAt(time.Now(), rrs, change...)
}

func (s *stream) signedAt(at time.Time, rrs []string, change ...func(*mdns.Msg)) *stream {
	wire := s.message(rrs, change...)
	raw, _ := base64.StdEncoding.DecodeString(secret)
	h := hmac.New(sha256.New, raw)
	h.Write(binary.BigEndian.AppendUint16(nil, uint16(len(s.mac))))
	h.Write(s.mac)
	h.Write(s.unsigned)
	h.Write(wire)
	now := binary.BigEndian.AppendUint64(nil, uint64(at.Unix()))[2:]
	times := append(slices.Clone(now), 300>>8, 300&255)
	name := make([]byte, 64)
	n, _ := mdns.PackDomainName(keyName, name, 0, nil, false)
	algorithm := make([]byte, 64)
	a, _ := mdns.PackDomainName(mdns.HmacSHA256, algorithm, 0, nil, false)
	if !s.later {
		h.Write(slices.Concat(name[:n], []byte{0, 255, 0, 0, 0, 0}, algorithm[:a], times, []byte{0, 0, 0, 0}))
	} else {
		h.Write(times)
	}
	s.mac, s.later, s.unsigned = h.Sum(nil), true, nil
	data := slices.Concat(algorithm[:a], times, []byte{0, 32}, s.mac, binary.BigEndian.AppendUint16(nil, s.id), []byte{0, 0, 0, 0})
	record := slices.Concat(name[:n], []byte{0, 250, 0, 255, 0, 0, 0, 0}, binary.BigEndian.AppendUint16(nil, uint16(len(data))), data)
	wire = append(wire, record...)
	binary.BigEndian.PutUint16(wire[10:], binary.BigEndian.Uint16(wire[10:])+1)
	s.out = append(s.out, wire)
	return s
}

const soa = "contract.example.com. 300 IN SOA ns.example.net. h.example.net. 7 1 1 1 5"

func addresses(from, n int) []string {
	lines := make([]string, n)
	for i := range lines {
		lines[i] = fmt.Sprintf("bank-%d.use1.contract.example.com. 10 IN A 10.%d.%d.%d", from+i, (from+i)>>16, (from+i)>>8&255,
			(from+i)&255)
	}
	return lines
}

func transferring(t *testing.T, make func(s *stream) *stream) *primary {
	t.Helper()
	return startPrimary(t, answering(t, make))
}

func answering(t *testing.T, make func(s *stream) *stream) func(int, *mdns.Msg) fault {
	return func(int, *mdns.Msg) fault {
		return fault{transfers: func(q *mdns.Msg, mac string) [][]byte { return make(newStream(t, q, mac)).out }}
	}
}

func TestTransferOfSparselySignedMessages(t *testing.T) {
	for _, gap := range []int{0, 1, 99} {
		server := transferring(t, func(s *stream) *stream {
			s.signed([]string{soa})
			for i := range 3 {
				for j := range gap {
					s.plain(addresses(1000*i+10*j, 10))
				}
				s.signed(addresses(1000*i+990, 10))
			}
			return s.signed([]string{soa})
		})
		snapshot, err := server.publisher().Read(t.Context(), origin, nil)
		if want := 1 + 30 + 30*gap; err != nil || len(snapshot.Sets) != want || snapshot.Serial != 7 || snapshot.Blind != "" {
			t.Errorf("%d unsigned messages in a row: %d sets, serial %d, %q, %v; want %d sets", gap, len(snapshot.Sets), snapshot.Serial,
				snapshot.Blind, err, want)
		}
	}
}

func TestBadTransfers(t *testing.T) {
	end := []string{soa}
	var said strings.Builder
	for _, test := range []struct {
		name string
		make func(s *stream) *stream
	}{
		{"the connection ends early", func(s *stream) *stream { return s.signed(end).signed(addresses(0, 10)) }},
		{"the last message is not signed", func(s *stream) *stream {
			return s.signed(end).plain(append(addresses(0, 10), soa))
		}},
		{"the first message is not signed", func(s *stream) *stream { return s.plain(end).signed(end) }},
		{"a hundred messages in a row are not signed", func(s *stream) *stream {
			s.signed(end)
			for i := range 100 {
				s.plain(addresses(i, 1))
			}
			return s.signed(end)
		}},
		{"an unsigned message was changed", func(s *stream) *stream {
			s.signed(end).plain(addresses(0, 10)).signed(end)
			s.out[1][len(s.out[1])-1]++ // corrupt an address in the unsigned message
			return s
		}},
		{"a message is missing", func(s *stream) *stream {
			s.signed(end).plain(addresses(0, 10)).plain(addresses(10, 10)).signed(end)
			s.out = slices.Delete(s.out, 1, 2)
			return s
		}},
		{"SERVFAIL amid it", func(s *stream) *stream {
			return s.signed(end).signed(nil, func(m *mdns.Msg) { m.Rcode = mdns.RcodeServerFailure })
		}},
		{"a message with another ID", func(s *stream) *stream {
			return s.signed(end).signed(end, func(m *mdns.Msg) { m.Id++ })
		}},
		{"a truncated message", func(s *stream) *stream {
			return s.signed(end, func(m *mdns.Msg) { m.Truncated = true })
		}},
		{"the zone changes meanwhile", func(s *stream) *stream {
			return s.signed(end).signed([]string{strings.Replace(soa, " 7 ", " 8 ", 1)})
		}},
		{"no SOA", func(s *stream) *stream { return s.signed(addresses(0, 1)) }},
		{"more after the end", func(s *stream) *stream { return s.signed(append([]string{soa, soa}, addresses(0, 1)...)) }},
		{"a name of another zone", func(s *stream) *stream {
			return s.signed([]string{soa, "a.xcontract.example.com. 10 IN A 10.0.0.1", soa})
		}},
		{"another class", func(s *stream) *stream {
			return s.signed([]string{soa, "a.contract.example.com. 10 CH TXT a", soa})
		}},
		{"another zone", func(s *stream) *stream {
			return s.signed(end, func(m *mdns.Msg) { m.SetQuestion("example.net.", mdns.TypeAXFR); m.Id, m.Response = s.id, true })
		}},
		{"a message that is cut off", func(s *stream) *stream {
			s.signed(end)
			s.out[0] = s.out[0][:30]
			return s
		}},
		{"clocks differ", func(s *stream) *stream {
			return s.signed(end).signedAt(time.Now().Add(400*time.Second), end)
		}},
		{"no message", func(s *stream) *stream { return s }},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // virtual time makes the clock skew exact
				server := newPrimary(t, answering(t, test.make))
				snapshot, err := server.publisher(server.inMemory).Read(t.Context(), origin, []string{"a." + origin})
				if err == nil || len(snapshot.Sets) != 0 {
					t.Errorf("%d sets of a bad transfer are used: %v", len(snapshot.Sets), err)
				}
				fmt.Fprintf(&said, "%s: %v\n", test.name, err)
			})
		})
	}
	golden.Assert(t, said.String(), "errors-transfer.golden")
}

func TestTransferOfALargeZone(t *testing.T) {
	const messages, each = 50, 2000
	server := transferring(t, func(s *stream) *stream {
		s.signed([]string{soa})
		for i := range messages {
			s.plain(addresses(i*each, each))
			if i%20 == 19 {
				s.signed(nil)
			}
		}
		return s.signed([]string{soa})
	})
	snapshot, err := server.publisher(func(c *rfc2136.Config) { c.Timeout = time.Minute }).Read(t.Context(), origin, nil)
	if err != nil || len(snapshot.Sets) != messages*each+1 {
		t.Errorf("%d sets, %v; want %d", len(snapshot.Sets), err, messages*each+1)
	}
}

// DNSSEC records are dropped, names are lower-cased, and unknown types are kept.
func TestWhatATransferHolds(t *testing.T) {
	server := transferring(t, func(s *stream) *stream {
		return s.signed([]string{
			soa,
			"contract.example.com. 300 IN NS NS.example.net.",
			"contract.example.com. 300 IN DNSKEY 257 3 13 " +
				"mdsswUyr3DPW132mOi8V9xESWE8jTo0dxCjjnopKl+GqJxpVXckHAeF+KkxLbxILfDLUT0rAK9iUzy1L53eKGQ==",
			"contract.example.com. 0 IN NSEC3PARAM 1 0 0 -",
			"contract.example.com. 0 IN TYPE65534 \\# 5 0801020304",
			"A.Contract.Example.com. 20 IN A 10.0.0.2",
			"a.contract.example.com. 10 IN A 10.0.0.1",
			"a.contract.example.com. 10 IN NSEC b.contract.example.com. A RRSIG NSEC",
			"_sql._tcp.contract.example.com. 30 IN SRV 0 100 26257 A.Contract.Example.com.",
			"x.contract.example.com. 10 IN TYPE4711 \\# 2 abcd",
			`_owner.a.contract.example.com. 10 IN TXT "v1;A=B" "two"`,
			soa,
		})
	})
	snapshot, err := server.publisher().Read(t.Context(), origin, nil)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range snapshot.Sets {
		got = append(got, fmt.Sprintf("%s %d %s %s", s.Name, s.TTL, s.Type, strings.Join(s.Values, " | ")))
	}
	want := []string{
		`_owner.a.contract.example.com. 10 TXT "v1;A=B" "two"`,
		"_sql._tcp.contract.example.com. 30 SRV 0 100 26257 a.contract.example.com.",
		"a.contract.example.com. 10 A 10.0.0.1 | 10.0.0.2",
		"contract.example.com. 300 NS ns.example.net.",
		"contract.example.com. 300 SOA ns.example.net. h.example.net. 7 1 1 1 5",
		`x.contract.example.com. 10 TYPE4711 \# 2 abcd`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
