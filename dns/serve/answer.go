package serve

import mdns "github.com/miekg/dns"

// maxUDPSize is the largest UDP response, and the advertised EDNS size. It avoids IP fragmentation (DNS Flag Day 2020).
const maxUDPSize = 1232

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
		z.current.Load().resolveQuestion(reply, reply.Question[0], maxReplySize(query, transport))
	}
	truncateReply(query, reply, transport)
	return reply
}

// acceptEDNS adds an OPT record to the reply if the query has one (RFC 6891 §6.1.1). It sets an error rcode and returns false for
// multiple OPT records or an unsupported EDNS version.
func acceptEDNS(query, reply *mdns.Msg) bool {
	var opts []*mdns.OPT
	for _, rr := range query.Extra {
		if opt, ok := rr.(*mdns.OPT); ok {
			opts = append(opts, opt)
		}
	}
	if len(opts) == 0 {
		return true
	}
	opt := &mdns.OPT{Hdr: mdns.RR_Header{Name: ".", Rrtype: mdns.TypeOPT}}
	opt.SetUDPSize(maxUDPSize)
	if opts[0].Do() {
		opt.SetDo() // RFC 3225 §3: echo DO, although the zone is unsigned
	}
	reply.Extra = append(reply.Extra, opt)
	switch {
	case len(opts) > 1:
		reply.Rcode = mdns.RcodeFormatError
	case opts[0].Version() != 0:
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
		reply.Rcode = rcodeForQueryType(query.Question[0].Qtype)
	}
	return reply.Rcode == mdns.RcodeSuccess
}

func rcodeForQueryType(qtype uint16) int {
	switch {
	case qtype == mdns.TypeAXFR || qtype == mdns.TypeIXFR:
		return mdns.RcodeRefused
	case qtype == mdns.TypeNone || qtype == mdns.TypeOPT, qtype >= 128 && qtype < mdns.TypeANY: // RFC 6895 §3.1: meta types
		return mdns.RcodeFormatError
	default:
		return mdns.RcodeSuccess
	}
}

// resolveQuestion fills in the reply to q. It unpacks an RRset only far enough to exceed maxSize, which triggers truncation.
func (s *zoneSnapshot) resolveQuestion(reply *mdns.Msg, q mdns.Question, maxSize int) {
	name, ok := appendWireName(nil, q.Name)
	if !ok || !isEqualOrSubdomain(lowercaseWireName(name), s.apex) {
		reply.Rcode = mdns.RcodeRefused
		return
	}
	found, exists := s.findNode(name)
	if found.hasUnknownRecords() || !exists && s.isInUnknownSubtree(name) {
		reply.Rcode = mdns.RcodeServerFailure
		return
	}
	reply.Authoritative = true
	if !exists {
		reply.Rcode = mdns.RcodeNameError
	}
	rrset, ok := found.rrsetForQueryType(q.Qtype)
	if !ok {
		reply.Ns = append(reply.Ns, s.soaRecord(NegativeTTL))
		return
	}
	// Echo the question's letter case, which resolvers check to detect spoofing (DNS 0x20).
	reply.Answer = rrset.unpackRecords(q.Name, maxSize)
	if q.Qtype == mdns.TypeNS {
		reply.Extra = append(s.glueRecords(), reply.Extra...)
	}
}

// rrsetForQueryType returns the RRset of a type, or the first RRset for ANY (RFC 8482 §4.1).
func (e tableNode) rrsetForQueryType(qtype uint16) (packedRRSet, bool) {
	if qtype == mdns.TypeANY {
		for s := range e.allRRSets() {
			return s, true
		}
	}
	return e.rrsetOfType(qtype)
}

// glueRecords returns the address records of the zone's DNS server.
func (s *zoneSnapshot) glueRecords() []mdns.RR {
	name, _ := appendWireName(nil, s.nameServerName())
	server, _ := s.findNode(name)
	var out []mdns.RR
	for _, family := range []uint16{mdns.TypeA, mdns.TypeAAAA} {
		if addresses, ok := server.rrsetOfType(family); ok {
			out = append(out, addresses.unpackRecords(s.nameServerName(), mdns.MaxMsgSize)...)
		}
	}
	return out
}

// truncateReply cuts a reply to the client's size limit, and sets TC if it dropped records (RFC 2181 §9, RFC 6891 §6.2.5).
func truncateReply(query, reply *mdns.Msg, transport Transport) {
	reply.Truncate(maxReplySize(query, transport))
	reply.Compress = true
}

func maxReplySize(query *mdns.Msg, transport Transport) int {
	if transport == TCP {
		return mdns.MaxMsgSize
	}
	opt := query.IsEdns0()
	if opt == nil {
		return mdns.MinMsgSize
	}
	return min(maxUDPSize, max(mdns.MinMsgSize, int(opt.UDPSize())))
}
