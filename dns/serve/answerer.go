package serve

import (
	"encoding/binary"
	"log/slog"
	"slices"

	mdns "github.com/miekg/dns"
)

// answerer turns wire-format queries into wire-format replies. Each goroutine that reads queries has its own.
type answerer struct {
	zone     *Zone
	keys     keyring
	counters *counters
	log      *slog.Logger
	q        fastQuery
}

// reply appends the reply to a query, or nothing if the message must be ignored.
func (a *answerer) reply(dst, query []byte, transport Transport) []byte {
	if a.q.parse(query, transport) {
		if out, rcode, ok := a.zone.current.Load().answerFast(dst, query, &a.q); ok {
			a.counters.answered(transport, a.q.qtype, rcode)
			return out
		}
	}
	asked, ok := a.read(query)
	if !ok {
		return a.unreadable(dst, query)
	}
	return a.answerSlowly(dst, asked, transport)
}

// asked is a query unpacked for the slow path, with the result of its TSIG check.
type asked struct {
	*mdns.Msg
	signed signature
}

// qtype returns the query type, or 0 if there is no question.
func (q asked) qtype() uint16 {
	if len(q.Question) == 0 {
		return 0
	}
	return q.Question[0].Qtype
}

// read unpacks a query and verifies its signature. It returns false if the message is not a valid query.
func (a *answerer) read(wire []byte) (asked, bool) {
	if len(wire) < headerSize || wire[2]&bitResponse != 0 {
		return asked{}, false
	}
	m := new(mdns.Msg)
	if err := m.Unpack(wire); err != nil || !wellFormed(wire, m) {
		return asked{}, false
	}
	return asked{m, a.keys.check(wire, m)}, true
}

// unreadable appends FORMERR for an unparsable query (RFC 1035 §4.1.1). It ignores responses, so that two servers cannot loop.
func (a *answerer) unreadable(dst, wire []byte) []byte {
	a.counters.dropped(droppedMalformed)
	if len(wire) < headerSize || wire[2]&bitResponse != 0 {
		return dst
	}
	const opcodeAndRecursion = 0x79
	return append(dst, wire[0], wire[1], bitResponse|wire[2]&opcodeAndRecursion, mdns.RcodeFormatError, 0, 0, 0, 0, 0, 0, 0, 0)
}

func (a *answerer) answerSlowly(dst []byte, query asked, transport Transport) []byte {
	reply := query.signed.refusal(query.Msg)
	if reply == nil {
		reply = a.zone.Answer(query.Msg, transport)
	}
	return a.send(dst, query, reply, transport)
}

// send appends a reply, with TSIG and OPT records if the query had them. This includes errors (RFC 6891 §6.1.1).
func (a *answerer) send(dst []byte, query asked, reply *mdns.Msg, transport Transport) []byte {
	if query.IsEdns0() != nil && reply.IsEdns0() == nil {
		reply.SetEdns0(udpSize, false)
	}
	wire, err := query.signed.pack(reply)
	if err == nil && transport == UDP && len(wire) > sizeLimit(query.Msg, UDP) {
		// The signature made it too large (RFC 8945 §5.3).
		reply.Truncated, reply.Answer, reply.Ns = true, nil, nil
		wire, err = query.signed.pack(reply)
	}
	if err != nil {
		a.log.Debug("failed to encode DNS response", "question", query.Question, "error", err)
		reply = new(mdns.Msg).SetRcode(query.Msg, mdns.RcodeServerFailure)
		if wire, err = reply.Pack(); err != nil {
			return a.unreadable(dst, []byte{byte(query.Id >> 8), byte(query.Id), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
		}
	}
	a.counters.answered(transport, query.qtype(), reply.Rcode)
	return append(dst, wire...)
}

// truncated appends an empty reply with TC set, so that the client retries over TCP. It appends nothing if the fast path cannot parse the
// query.
func (a *answerer) truncated(dst, query []byte) []byte {
	if !a.q.parse(query, UDP) {
		return dst
	}
	start := len(dst)
	dst = append(dst, query[:a.q.end]...)
	const truncation = 0x02
	dst[start+2] = bitResponse | truncation | query[2]&bitRecursionDesired
	dst[start+3] = query[3] & bitCheckingDisabled
	dst[start+11] = 0
	if a.q.edns {
		dst[start+11] = 1
		dst = append(dst, 0, 0, byte(mdns.TypeOPT), udpSize>>8, udpSize&0xff, 0, 0, a.q.flag, 0, 0, 0)
	}
	return dst
}

// wellFormed reports whether the header counts match the unpacked message, OPT appears only in the additional section (RFC 6891 §6.1.1),
// and TSIG only as its last record (RFC 8945 §5.1). Unpack is more lenient, and would treat a query with a misplaced TSIG as unsigned.
func wellFormed(wire []byte, m *mdns.Msg) bool {
	for i, held := range []int{len(m.Question), len(m.Answer), len(m.Ns), len(m.Extra)} {
		if int(binary.BigEndian.Uint16(wire[4+2*i:])) != held {
			return false
		}
	}
	meta := func(rr mdns.RR) bool { return isType(rr, mdns.TypeOPT) || isType(rr, mdns.TypeTSIG) }
	if slices.ContainsFunc(m.Answer, meta) || slices.ContainsFunc(m.Ns, meta) {
		return false
	}
	at := slices.IndexFunc(m.Extra, func(rr mdns.RR) bool { return isType(rr, mdns.TypeTSIG) })
	return at < 0 || at == len(m.Extra)-1
}

func isType(rr mdns.RR, t uint16) bool { return rr.Header().Rrtype == t }
