package serve

import mdns "github.com/miekg/dns"

// udpSize is the largest UDP response, and the advertised EDNS size. It avoids IP fragmentation (DNS Flag Day 2020).
const udpSize = 1232

// Transport is the protocol of a query, which limits the size of its response.
type Transport int

// The supported transports.
const (
	UDP Transport = iota
	TCP
)

// Answer returns the response to a query, never nil. It does no I/O and is safe for concurrent use.
func (z *Zone) Answer(query *mdns.Msg, transport Transport) *mdns.Msg {
	reply := new(mdns.Msg).SetReply(query)
	if acceptEDNS(query, reply) && acceptQuestion(query, reply) {
		z.current.Load().resolve(reply, reply.Question[0], sizeLimit(query, transport))
	}
	limit(query, reply, transport)
	return reply
}

// acceptEDNS adds an OPT record to the reply if the query has one (RFC 6891 §6.1.1). It sets an error rcode and returns false for
// multiple OPT records or an unsupported EDNS version.
func acceptEDNS(query, reply *mdns.Msg) bool {
	var asked []*mdns.OPT
	for _, rr := range query.Extra {
		if opt, ok := rr.(*mdns.OPT); ok {
			asked = append(asked, opt)
		}
	}
	if len(asked) == 0 {
		return true
	}
	opt := &mdns.OPT{Hdr: mdns.RR_Header{Name: ".", Rrtype: mdns.TypeOPT}}
	opt.SetUDPSize(udpSize)
	if asked[0].Do() {
		opt.SetDo() // RFC 3225 §3: echo DO, although the zone is unsigned
	}
	reply.Extra = append(reply.Extra, opt)
	switch {
	case len(asked) > 1:
		reply.Rcode = mdns.RcodeFormatError
	case asked[0].Version() != 0:
		reply.Rcode = mdns.RcodeBadVers
	}
	return reply.Rcode == mdns.RcodeSuccess
}

// acceptQuestion sets an error rcode and returns false for anything but one ordinary query: other opcodes or classes, zone transfers and
// meta types.
func acceptQuestion(query, reply *mdns.Msg) bool {
	switch {
	case query.Opcode != mdns.OpcodeQuery:
		reply.Rcode = mdns.RcodeNotImplemented
	case len(query.Question) != 1: // RFC 9619
		reply.Rcode = mdns.RcodeFormatError
	case query.Question[0].Qclass != mdns.ClassINET:
		reply.Rcode = mdns.RcodeRefused
	default:
		reply.Rcode = typeRcode(query.Question[0].Qtype)
	}
	return reply.Rcode == mdns.RcodeSuccess
}

func typeRcode(qtype uint16) int {
	switch {
	case qtype == mdns.TypeAXFR || qtype == mdns.TypeIXFR:
		return mdns.RcodeRefused
	case qtype == mdns.TypeNone || qtype == mdns.TypeOPT, qtype >= 128 && qtype < mdns.TypeANY: // RFC 6895 §3.1: meta types
		return mdns.RcodeFormatError
	default:
		return mdns.RcodeSuccess
	}
}

// resolve fills in the reply to q. It unpacks an RRset only far enough to exceed maxSize, which triggers truncation.
func (s *snapshot) resolve(reply *mdns.Msg, q mdns.Question, most int) {
	name, ok := appendName(nil, q.Name)
	if !ok || !isBelow(lower(name), s.apex) {
		reply.Rcode = mdns.RcodeRefused
		return
	}
	found, exists := s.find(name)
	if found.unknown() || !exists && s.isUnreadName(name) {
		reply.Rcode = mdns.RcodeServerFailure
		return
	}
	reply.Authoritative = true
	if !exists {
		reply.Rcode = mdns.RcodeNameError
	}
	asked, ok := found.lookup(q.Qtype)
	if !ok {
		reply.Ns = append(reply.Ns, s.soa(NegativeTTL))
		return
	}
	// Echo the question's letter case, which resolvers check to detect spoofing (DNS 0x20).
	reply.Answer = asked.rrs(q.Name, most)
	if q.Qtype == mdns.TypeNS {
		reply.Extra = append(s.glue(), reply.Extra...)
	}
}

// lookup returns the RRset of a type, or the first RRset for ANY (RFC 8482 §4.1).
func (e entry) lookup(qtype uint16) (set, bool) {
	if qtype == mdns.TypeANY {
		for s := range e.each() {
			return s, true
		}
	}
	return e.of(qtype)
}

// glue returns the address records of the zone's DNS server.
func (s *snapshot) glue() []mdns.RR {
	name, _ := appendName(nil, s.server())
	server, _ := s.find(name)
	var out []mdns.RR
	for _, family := range []uint16{mdns.TypeA, mdns.TypeAAAA} {
		if addresses, ok := server.of(family); ok {
			out = append(out, addresses.rrs(s.server(), mdns.MaxMsgSize)...)
		}
	}
	return out
}

// limit cuts a reply to the client's size limit, and sets TC if it dropped records (RFC 2181 §9, RFC 6891 §6.2.5).
func limit(query, reply *mdns.Msg, transport Transport) {
	reply.Truncate(sizeLimit(query, transport))
	reply.Compress = true
}

func sizeLimit(query *mdns.Msg, transport Transport) int {
	if transport == TCP {
		return mdns.MaxMsgSize
	}
	opt := query.IsEdns0()
	if opt == nil {
		return mdns.MinMsgSize
	}
	return min(udpSize, max(mdns.MinMsgSize, int(opt.UDPSize())))
}
