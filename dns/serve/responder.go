package serve

import (
	"encoding/binary"
	"log/slog"
	"slices"

	mdns "github.com/miekg/dns"
)

// responder turns wire-format queries into wire-format replies. Each goroutine that reads queries has its own.
type responder struct {
	zone     *Zone
	keys     tsigKeyring
	counters *queryCounters
	log      *slog.Logger
	q        fastQuery
}

// appendReply appends the reply to a query, or nothing if the message must be ignored.
func (a *responder) appendReply(dst, query []byte, transport Transport) []byte {
	if a.q.parse(query, transport) {
		if out, rcode, ok := a.zone.current.Load().appendFastPathReply(dst, query, &a.q); ok {
			a.counters.countAnswer(transport, a.q.qtype, rcode)
			return out
		}
	}
	parsed, ok := a.parseQuery(query)
	if !ok {
		return a.appendFormatError(dst, query)
	}
	return a.appendSlowPathReply(dst, parsed, transport)
}

// parsedQuery is a query unpacked for the slow path, with the result of its TSIG check.
type parsedQuery struct {
	*mdns.Msg
	signature tsigVerification
}

// qtype returns the query type, or 0 if there is no question.
func (q parsedQuery) qtype() uint16 {
	if len(q.Question) == 0 {
		return 0
	}
	return q.Question[0].Qtype
}

// parseQuery unpacks a query and verifies its signature. It returns false if the message is not a valid query.
func (a *responder) parseQuery(wire []byte) (parsedQuery, bool) {
	if len(wire) < messageHeaderSize || wire[2]&bitResponse != 0 {
		return parsedQuery{}, false
	}
	m := new(mdns.Msg)
	if err := m.Unpack(wire); err != nil || !isWellFormed(wire, m) {
		return parsedQuery{}, false
	}
	return parsedQuery{m, a.keys.verifySignature(wire, m)}, true
}

// appendFormatError appends FORMERR for an unparsable query (RFC 1035 §4.1.1). It ignores responses, so that two servers cannot loop.
func (a *responder) appendFormatError(dst, wire []byte) []byte {
	a.counters.countDrop(droppedMalformed)
	if len(wire) < messageHeaderSize || wire[2]&bitResponse != 0 {
		return dst
	}
	const opcodeAndRecursion = 0x79
	return append(dst, wire[0], wire[1], bitResponse|wire[2]&opcodeAndRecursion, mdns.RcodeFormatError, 0, 0, 0, 0, 0, 0, 0, 0)
}

func (a *responder) appendSlowPathReply(dst []byte, query parsedQuery, transport Transport) []byte {
	reply := query.signature.notAuthReply(query.Msg)
	if reply == nil {
		reply = a.zone.Answer(query.Msg, transport)
	}
	return a.appendPackedReply(dst, query, reply, transport)
}

// appendPackedReply appends a reply, with TSIG and OPT records if the query had them. This includes errors (RFC 6891 §6.1.1).
func (a *responder) appendPackedReply(dst []byte, query parsedQuery, reply *mdns.Msg, transport Transport) []byte {
	if query.IsEdns0() != nil && reply.IsEdns0() == nil {
		reply.SetEdns0(maxUDPSize, false)
	}
	wire, err := query.signature.packReply(reply)
	if err == nil && transport == UDP && len(wire) > maxReplySize(query.Msg, UDP) {
		// The signature made it too large (RFC 8945 §5.3).
		reply.Truncated, reply.Answer, reply.Ns = true, nil, nil
		wire, err = query.signature.packReply(reply)
	}
	if err != nil {
		a.log.Debug("failed to encode DNS response", "question", query.Question, "error", err)
		reply = new(mdns.Msg).SetRcode(query.Msg, mdns.RcodeServerFailure)
		if wire, err = reply.Pack(); err != nil {
			return a.appendFormatError(dst, []byte{byte(query.Id >> 8), byte(query.Id), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
		}
	}
	a.counters.countAnswer(transport, query.qtype(), reply.Rcode)
	return append(dst, wire...)
}

// appendTruncatedReply appends an empty reply with TC set, so that the client retries over TCP. It appends nothing if the fast path
// cannot parse the query.
func (a *responder) appendTruncatedReply(dst, query []byte) []byte {
	if !a.q.parse(query, UDP) {
		return dst
	}
	start := len(dst)
	dst = append(dst, query[:a.q.questionEnd]...)
	const truncation = 0x02
	dst[start+2] = bitResponse | truncation | query[2]&bitRecursionDesired
	dst[start+3] = query[3] & bitCheckingDisabled
	dst[start+11] = 0
	if a.q.edns {
		dst[start+11] = 1
		dst = append(dst, 0, 0, byte(mdns.TypeOPT), maxUDPSize>>8, maxUDPSize&0xff, 0, 0, a.q.doBit, 0, 0, 0)
	}
	return dst
}

// isWellFormed reports whether the header counts match the unpacked message, OPT appears only in the additional section (RFC 6891 §6.1.1),
// and TSIG only as its last record (RFC 8945 §5.1). Unpack is more lenient, and would treat a query with a misplaced TSIG as unsigned.
func isWellFormed(wire []byte, m *mdns.Msg) bool {
	for i, count := range []int{len(m.Question), len(m.Answer), len(m.Ns), len(m.Extra)} {
		if int(binary.BigEndian.Uint16(wire[4+2*i:])) != count {
			return false
		}
	}
	isMeta := func(rr mdns.RR) bool { return hasRRType(rr, mdns.TypeOPT) || hasRRType(rr, mdns.TypeTSIG) }
	if slices.ContainsFunc(m.Answer, isMeta) || slices.ContainsFunc(m.Ns, isMeta) {
		return false
	}
	at := slices.IndexFunc(m.Extra, func(rr mdns.RR) bool { return hasRRType(rr, mdns.TypeTSIG) })
	return at < 0 || at == len(m.Extra)-1
}

func hasRRType(rr mdns.RR, t uint16) bool { return rr.Header().Rrtype == t }
