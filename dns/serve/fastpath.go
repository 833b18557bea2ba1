package serve

import (
	"encoding/binary"

	mdns "github.com/miekg/dns"
)

// The fast path answers the common query (one question of class IN, with or without EDNS) directly in wire format, without allocating.
// Other queries and oversized answers take the slow path, Zone.Answer. Both give the same answers.

// fastQuery holds the fields of a query that the fast path needs. It is reused across queries.
type fastQuery struct {
	nameBuffer  [256]byte
	name        []byte // lowercased, backed by nameBuffer
	qtype       uint16
	questionEnd int
	maxSize     int // of the reply, in bytes
	edns        bool
	doBit       byte // the DO bit of the OPT record, to echo
}

// Flags in header bytes 2 and 3, and in the OPT record (RFC 1035 §4.1.1, RFC 4035 §3.1.6, RFC 3225).
const (
	bitResponse, bitAuthoritative, bitRecursionDesired = 0x80, 0x04, 0x01
	bitAuthenticData, bitCheckingDisabled              = 0x20, 0x10
	bitDNSSECOK                                        = 0x80
)

// parse returns false if the query needs the slow path.
func (q *fastQuery) parse(b []byte, transport Transport) bool {
	const oneQuestion = 1 << 48 // and no records, except one additional record
	return len(b) >= messageHeaderSize &&
		b[2]&^bitRecursionDesired == 0 && b[3]&^(bitAuthenticData|bitCheckingDisabled) == 0 &&
		binary.BigEndian.Uint64(b[4:])&^1 == oneQuestion &&
		q.parseQuestion(b) && q.parseEDNS(b, transport)
}

func (q *fastQuery) parseQuestion(b []byte) bool {
	i := messageHeaderSize
	for {
		if i >= len(b) || b[i] > 63 {
			return false // truncated, or a compression pointer
		}
		n := int(b[i])
		i += 1 + n
		if n == 0 {
			break
		}
	}
	q.questionEnd = i + 4
	if i-messageHeaderSize > 255 || q.questionEnd > len(b) {
		return false
	}
	q.name = lowercaseWireName(append(q.nameBuffer[:0], b[messageHeaderSize:i]...))
	q.qtype = binary.BigEndian.Uint16(b[i:])
	return binary.BigEndian.Uint16(b[i+2:]) == mdns.ClassINET && isFastPathType(q.qtype)
}

// isFastPathType excludes meta types, and NS because its answer needs glue records.
func isFastPathType(t uint16) bool {
	return t != mdns.TypeNone && t != mdns.TypeOPT && t != mdns.TypeNS && (t < 128 || t > mdns.TypeANY)
}

// parseEDNS accepts either nothing after the question, or an OPT record whose options can be ignored.
func (q *fastQuery) parseEDNS(b []byte, transport Transport) bool {
	q.edns, q.doBit, q.maxSize = b[11] == 1, 0, mdns.MinMsgSize
	rest := b[q.questionEnd:]
	size := 0
	if q.edns {
		if len(rest) < optRecordSize || rest[0] != 0 || binary.BigEndian.Uint16(rest[1:]) != mdns.TypeOPT ||
			rest[6] != 0 || !hasOnlyCookieOptions(rest[9:]) {
			return false
		}
		size = int(binary.BigEndian.Uint16(rest[3:]))
		q.doBit = rest[7] & bitDNSSECOK
		q.maxSize = min(maxUDPSize, max(q.maxSize, size))
	} else if len(rest) != 0 {
		return false
	}
	if transport == TCP {
		q.maxSize = mdns.MaxMsgSize
	}
	return true
}

// hasOnlyCookieOptions reports whether the rest of the message consists of EDNS cookies, which a server may ignore (RFC 7873 §5.2).
func hasOnlyCookieOptions(b []byte) bool {
	if int(binary.BigEndian.Uint16(b))+2 != len(b) {
		return false
	}
	for b = b[2:]; len(b) > 0; {
		if len(b) < 4 || binary.BigEndian.Uint16(b) != mdns.EDNS0COOKIE {
			return false
		}
		size := 4 + int(binary.BigEndian.Uint16(b[2:]))
		if size > len(b) {
			return false
		}
		b = b[size:]
	}
	return true
}

// appendFastPathReply appends the reply to a parsed query and returns its rcode, or returns false if the query needs the slow path. query
// and dst must not overlap.
func (s *zoneSnapshot) appendFastPathReply(dst, query []byte, q *fastQuery) ([]byte, int, bool) {
	found, exists := s.findNode(q.name)
	size := q.questionEnd
	if q.edns {
		size += optRecordSize
	}
	rcode, negative := mdns.RcodeSuccess, false
	var answer packedRRSet
	switch {
	case exists && !found.hasUnknownRecords():
		var ok bool
		answer, ok = found.rrsetOfType(q.qtype)
		negative = !ok
	case exists || len(s.unknownSubtrees) > 0 || !isEqualOrSubdomain(q.name, s.apex):
		return dst, 0, false
	default:
		rcode, negative = mdns.RcodeNameError, true
	}
	if size += len(answer.records); negative {
		size += soaRecordSize
	}
	if size > q.maxSize || answer.count > 0xffff {
		return dst, 0, false
	}
	start := len(dst)
	dst = append(dst, query[:q.questionEnd]...)
	head := dst[start:]
	head[2] = bitResponse | bitAuthoritative | query[2]&bitRecursionDesired
	head[3] = query[3]&bitCheckingDisabled | byte(rcode)
	binary.BigEndian.PutUint16(head[6:], uint16(answer.count)) //nolint:gosec // the range was checked
	head[9], head[11] = 0, 0
	dst = append(dst, answer.records...)
	if negative {
		head[9] = 1
		dst = s.appendNegativeSOA(dst, q)
	}
	if q.edns {
		dst[start+11] = 1
		dst = append(dst, 0, 0, byte(mdns.TypeOPT), maxUDPSize>>8, maxUDPSize&0xff, 0, 0, q.doBit, 0, 0, 0)
	}
	return dst, rcode, true
}

// The SOA record of a negative answer. Its owner, MNAME and RNAME end in compression pointers to the zone name in the question.
const (
	soaServerLabel, soaMailboxLabel = "\x03ns1", "\x0ahostmaster"
	soaRDataSize                    = len(soaServerLabel) + 2 + len(soaMailboxLabel) + 2 + 20
	soaRecordSize                   = recordHeaderSize + soaRDataSize
)

// appendNegativeSOA appends the SOA record of a negative answer. The queried name must be in the zone.
func (s *zoneSnapshot) appendNegativeSOA(dst []byte, q *fastQuery) []byte {
	zone := uint16(0xc000 + messageHeaderSize + len(q.name) - len(s.apex)) //nolint:gosec // a name is 255 octets at most
	dst = binary.BigEndian.AppendUint16(dst, zone)
	dst = append(dst, 0, byte(mdns.TypeSOA), 0, mdns.ClassINET, 0, 0, 0, NegativeTTL, 0, byte(soaRDataSize))
	dst = append(dst, soaServerLabel...)
	dst = binary.BigEndian.AppendUint16(dst, zone)
	dst = append(dst, soaMailboxLabel...)
	dst = binary.BigEndian.AppendUint16(dst, zone)
	return s.appendSOATimers(dst)
}

// appendSOATimers appends the SOA serial and timers (RFC 1035 §3.3.13).
func (s *zoneSnapshot) appendSOATimers(dst []byte) []byte {
	for _, n := range [...]uint32{s.serial, soaRefresh, soaRetry, soaExpire, NegativeTTL} {
		dst = binary.BigEndian.AppendUint32(dst, n)
	}
	return dst
}

// appendSOARData appends the RDATA of the apex SOA record, without name compression.
func (s *zoneSnapshot) appendSOARData(dst []byte) ([]byte, bool) {
	dst = append(append(dst, soaServerLabel...), s.apex...)
	dst = append(append(dst, soaMailboxLabel...), s.apex...)
	return s.appendSOATimers(dst), true
}
