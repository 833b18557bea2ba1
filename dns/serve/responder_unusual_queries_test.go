package serve

import (
	"testing"

	mdns "github.com/miekg/dns"
)

func TestRcodesForUnusualQueries(t *testing.T) {
	const name = "bank-0.use1." + testZone + "."
	query := func(change func(*mdns.Msg)) []byte {
		m := new(mdns.Msg).SetQuestion(name, mdns.TypeA)
		m.SetEdns0(1232, true)
		change(m)
		wire, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		return wire
	}
	option := func(o mdns.EDNS0) func(*mdns.Msg) {
		return func(m *mdns.Msg) { m.IsEdns0().Option = append(m.IsEdns0().Option, o) }
	}
	const noReply = -1
	tests := map[string]struct {
		query []byte
		want  int
	}{
		"as usual":              {query(func(*mdns.Msg) {}), mdns.RcodeSuccess},
		"a reply":               {query(func(m *mdns.Msg) { m.Response = true }), noReply},
		"a reply that is cut":   {query(func(m *mdns.Msg) { m.Response = true })[:20], noReply},
		"a header cut off":      {make([]byte, messageHeaderSize-1), noReply},
		"a question cut off":    {query(func(*mdns.Msg) {})[:20], mdns.RcodeFormatError},
		"a future EDNS version": {query(func(m *mdns.Msg) { m.IsEdns0().SetVersion(7) }), mdns.RcodeBadVers},
		"an unknown option":     {query(option(&mdns.EDNS0_LOCAL{Code: 65001, Data: []byte("x")})), mdns.RcodeSuccess},
		"asked for its name":    {query(option(&mdns.EDNS0_NSID{Code: mdns.EDNS0NSID})), mdns.RcodeSuccess},
		"with a cookie": {
			query(option(&mdns.EDNS0_COOKIE{Code: mdns.EDNS0COOKIE, Cookie: "0011223344556677"})), mdns.RcodeSuccess,
		},
		"an unassigned opcode": {query(func(m *mdns.Msg) { m.Opcode = 9 }), mdns.RcodeNotImplemented},
		"two questions":        {query(func(m *mdns.Msg) { m.Question = append(m.Question, m.Question[0]) }), mdns.RcodeFormatError},
		"no question":          {query(func(m *mdns.Msg) { m.Question = nil }), mdns.RcodeFormatError},
		"class CHAOS": {query(func(m *mdns.Msg) {
			m.Question[0] = mdns.Question{Name: "version.bind.", Qtype: mdns.TypeTXT, Qclass: mdns.ClassCHAOS}
		}), mdns.RcodeRefused},
		"a compression pointer loop": {
			append(query(func(*mdns.Msg) {})[:messageHeaderSize], 0xc0, messageHeaderSize, 0, 1, 0, 1), mdns.RcodeFormatError,
		},
	}
	a := newTestResponder()
	for description, test := range tests {
		t.Run(description, func(t *testing.T) {
			for _, transport := range []Transport{UDP, TCP} {
				out := a.appendReply(nil, test.query, transport)
				if test.want == noReply {
					if len(out) > 0 {
						t.Errorf("got % x", out)
					}
					continue
				}
				reply := new(mdns.Msg)
				if err := reply.Unpack(out); err != nil {
					t.Fatalf("got % x: %v", out, err)
				}
				if reply.Rcode != test.want || !reply.Response || reply.RecursionAvailable {
					t.Errorf("got %s", reply)
				}
				opt := reply.IsEdns0()
				if test.want == mdns.RcodeSuccess && (opt == nil || !opt.Do() || len(opt.Option) > 0 || opt.Version() != 0) {
					t.Errorf("EDNS: %v", opt)
				}
			}
		})
	}
}
