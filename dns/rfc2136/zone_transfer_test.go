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
)

// transferStream builds the messages of a transfer, with an independent implementation of RFC 8945 §5.3.1.
type transferStream struct {
	t           *testing.T
	id          uint16
	mac         []byte
	signedFirst bool
	unsigned    []byte
	out         [][]byte
}

func newTransferStream(t *testing.T, q *mdns.Msg, mac string) *transferStream {
	raw, err := hex.DecodeString(mac)
	if err != nil {
		t.Error(err)
	}
	return &transferStream{t: t, id: q.Id, mac: raw}
}

func (s *transferStream) packMessage(rrs []string, change ...func(*mdns.Msg)) []byte {
	m := &mdns.Msg{MsgHdr: mdns.MsgHdr{Id: s.id, Response: true, Authoritative: true}, Compress: true}
	for _, line := range rrs {
		m.Answer = append(m.Answer, s.parseRecord(line))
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

// parseRecord has a fast path for A records, because the library's parser is slow.
func (s *transferStream) parseRecord(line string) mdns.RR {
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

func (s *transferStream) addUnsigned(rrs []string, change ...func(*mdns.Msg)) *transferStream {
	wire := s.packMessage(rrs, change...)
	s.unsigned = append(s.unsigned, wire...)
	s.out = append(s.out, wire)
	return s
}

func (s *transferStream) addSigned(rrs []string, change ...func(*mdns.Msg)) *transferStream {
	return s.addSignedAt(time.Now(), rrs, change...)
}

func (s *transferStream) addSignedAt(at time.Time, rrs []string, change ...func(*mdns.Msg)) *transferStream {
	wire := s.packMessage(rrs, change...)
	raw, _ := base64.StdEncoding.DecodeString(testSecret)
	h := hmac.New(sha256.New, raw)
	h.Write(binary.BigEndian.AppendUint16(nil, uint16(len(s.mac))))
	h.Write(s.mac)
	h.Write(s.unsigned)
	h.Write(wire)
	now := binary.BigEndian.AppendUint64(nil, uint64(at.Unix()))[2:]
	times := append(slices.Clone(now), 300>>8, 300&255)
	name := make([]byte, 64)
	n, _ := mdns.PackDomainName(testKeyName, name, 0, nil, false)
	algorithm := make([]byte, 64)
	a, _ := mdns.PackDomainName(mdns.HmacSHA256, algorithm, 0, nil, false)
	if !s.signedFirst {
		h.Write(slices.Concat(name[:n], []byte{0, 255, 0, 0, 0, 0}, algorithm[:a], times, []byte{0, 0, 0, 0}))
	} else {
		h.Write(times)
	}
	s.mac, s.signedFirst, s.unsigned = h.Sum(nil), true, nil
	data := slices.Concat(algorithm[:a], times, []byte{0, 32}, s.mac, binary.BigEndian.AppendUint16(nil, s.id), []byte{0, 0, 0, 0})
	record := slices.Concat(name[:n], []byte{0, 250, 0, 255, 0, 0, 0, 0}, binary.BigEndian.AppendUint16(nil, uint16(len(data))), data)
	wire = append(wire, record...)
	binary.BigEndian.PutUint16(wire[10:], binary.BigEndian.Uint16(wire[10:])+1)
	s.out = append(s.out, wire)
	return s
}

const soaLine = "contract.example.com. 300 IN SOA ns.example.net. h.example.net. 7 1 1 1 5"

func aRecordLines(from, n int) []string {
	lines := make([]string, n)
	for i := range lines {
		lines[i] = fmt.Sprintf("bank-%d.use1.contract.example.com. 10 IN A 10.%d.%d.%d", from+i, (from+i)>>16, (from+i)>>8&255,
			(from+i)&255)
	}
	return lines
}

func startTransferServer(t *testing.T, build func(s *transferStream) *transferStream) *fakePrimary {
	t.Helper()
	return startFakePrimary(t, transferScript(t, build))
}

func transferScript(t *testing.T, build func(s *transferStream) *transferStream) func(int, *mdns.Msg) injectedFault {
	return func(int, *mdns.Msg) injectedFault {
		return injectedFault{transferMessages: func(q *mdns.Msg, mac string) [][]byte { return build(newTransferStream(t, q, mac)).out }}
	}
}

func TestTransferWithUnsignedIntermediateMessages(t *testing.T) {
	for _, gap := range []int{0, 1, 99} {
		server := startTransferServer(t, func(s *transferStream) *transferStream {
			s.addSigned([]string{soaLine})
			for i := range 3 {
				for j := range gap {
					s.addUnsigned(aRecordLines(1000*i+10*j, 10))
				}
				s.addSigned(aRecordLines(1000*i+990, 10))
			}
			return s.addSigned([]string{soaLine})
		})
		snapshot, err := server.newPublisher().Read(t.Context(), testZone, nil)
		if want := 1 + 30 + 30*gap; err != nil || len(snapshot.Sets) != want || snapshot.Serial != 7 || snapshot.Unread != "" {
			t.Errorf("%d unsigned messages in a row: %d sets, serial %d, %q, %v; want %d sets", gap, len(snapshot.Sets), snapshot.Serial,
				snapshot.Unread, err, want)
		}
	}
}

func TestInvalidTransfersAreDiscarded(t *testing.T) {
	end := []string{soaLine}
	var output strings.Builder
	for _, test := range []struct {
		name  string
		build func(s *transferStream) *transferStream
	}{
		{"the connection ends early", func(s *transferStream) *transferStream { return s.addSigned(end).addSigned(aRecordLines(0, 10)) }},
		{"the last message is not signed", func(s *transferStream) *transferStream {
			return s.addSigned(end).addUnsigned(append(aRecordLines(0, 10), soaLine))
		}},
		{"the first message is not signed", func(s *transferStream) *transferStream { return s.addUnsigned(end).addSigned(end) }},
		{"a hundred messages in a row are not signed", func(s *transferStream) *transferStream {
			s.addSigned(end)
			for i := range 100 {
				s.addUnsigned(aRecordLines(i, 1))
			}
			return s.addSigned(end)
		}},
		{"an unsigned message was changed", func(s *transferStream) *transferStream {
			s.addSigned(end).addUnsigned(aRecordLines(0, 10)).addSigned(end)
			s.out[1][len(s.out[1])-1]++ // corrupt an address in the unsigned message
			return s
		}},
		{"a message is missing", func(s *transferStream) *transferStream {
			s.addSigned(end).addUnsigned(aRecordLines(0, 10)).addUnsigned(aRecordLines(10, 10)).addSigned(end)
			s.out = slices.Delete(s.out, 1, 2)
			return s
		}},
		{"SERVFAIL amid it", func(s *transferStream) *transferStream {
			return s.addSigned(end).addSigned(nil, func(m *mdns.Msg) { m.Rcode = mdns.RcodeServerFailure })
		}},
		{"a message with another ID", func(s *transferStream) *transferStream {
			return s.addSigned(end).addSigned(end, func(m *mdns.Msg) { m.Id++ })
		}},
		{"a truncated message", func(s *transferStream) *transferStream {
			return s.addSigned(end, func(m *mdns.Msg) { m.Truncated = true })
		}},
		{"the zone changes meanwhile", func(s *transferStream) *transferStream {
			return s.addSigned(end).addSigned([]string{strings.Replace(soaLine, " 7 ", " 8 ", 1)})
		}},
		{"no SOA", func(s *transferStream) *transferStream { return s.addSigned(aRecordLines(0, 1)) }},
		{"more after the end", func(s *transferStream) *transferStream {
			return s.addSigned(append([]string{soaLine, soaLine}, aRecordLines(0, 1)...))
		}},
		{"a name of another zone", func(s *transferStream) *transferStream {
			return s.addSigned([]string{soaLine, "a.xcontract.example.com. 10 IN A 10.0.0.1", soaLine})
		}},
		{"another class", func(s *transferStream) *transferStream {
			return s.addSigned([]string{soaLine, "a.contract.example.com. 10 CH TXT a", soaLine})
		}},
		{"another zone", func(s *transferStream) *transferStream {
			return s.addSigned(end, func(m *mdns.Msg) { m.SetQuestion("example.net.", mdns.TypeAXFR); m.Id, m.Response = s.id, true })
		}},
		{"a message that is cut off", func(s *transferStream) *transferStream {
			s.addSigned(end)
			s.out[0] = s.out[0][:30]
			return s
		}},
		{"clocks differ", func(s *transferStream) *transferStream {
			return s.addSigned(end).addSignedAt(time.Now().Add(400*time.Second), end)
		}},
		{"no message", func(s *transferStream) *transferStream { return s }},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // virtual time makes the clock skew exact
				server := newFakePrimary(t, transferScript(t, test.build))
				snapshot, err := server.newPublisher(server.useInMemoryConn).Read(t.Context(), testZone, []string{"a." + testZone})
				if err == nil || len(snapshot.Sets) != 0 {
					t.Errorf("%d sets of a bad transfer are used: %v", len(snapshot.Sets), err)
				}
				fmt.Fprintf(&output, "%s: %v\n", test.name, err)
			})
		})
	}
	golden.Assert(t, output.String(), "errors-transfer.golden")
}

func TestTransferLargeZone(t *testing.T) {
	const messages, each = 50, 2000
	server := startTransferServer(t, func(s *transferStream) *transferStream {
		s.addSigned([]string{soaLine})
		for i := range messages {
			s.addUnsigned(aRecordLines(i*each, each))
			if i%20 == 19 {
				s.addSigned(nil)
			}
		}
		return s.addSigned([]string{soaLine})
	})
	snapshot, err := server.newPublisher().Read(t.Context(), testZone, nil)
	if err != nil || len(snapshot.Sets) != messages*each+1 {
		t.Errorf("%d sets, %v; want %d", len(snapshot.Sets), err, messages*each+1)
	}
}

// DNSSEC records are dropped, names are lower-cased, and unknown types are kept.
func TestTransferNormalisesRecords(t *testing.T) {
	server := startTransferServer(t, func(s *transferStream) *transferStream {
		return s.addSigned([]string{
			soaLine,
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
			soaLine,
		})
	})
	snapshot, err := server.newPublisher().Read(t.Context(), testZone, nil)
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
