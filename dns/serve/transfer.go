package serve

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/go-multierror"
	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// Transfers configures zone transfers. The zero value denies all of them.
type Transfers struct {
	// AllowPrefixes are the source addresses that may transfer the zone without a key.
	AllowPrefixes []netip.Prefix
	// Keys are the TSIG keys for signed messages. Each allows transfers from any address.
	Keys []Key
	// NotifyTo lists the secondaries that receive a NOTIFY for every change (RFC 1996).
	NotifyTo []NotifyTarget
}

// NotifyTarget is a secondary that receives NOTIFY messages.
type NotifyTarget struct {
	Address string // host:port
	Key     string // name of one of Transfers.Keys; empty for unsigned
}

// transferHandler serves AXFR (RFC 5936) and IXFR (RFC 1995).
type transferHandler struct {
	zone            *Zone
	allowedPrefixes []netip.Prefix
	inFlight        chan struct{} // semaphore for concurrent transfers
	counters        *transferCounters
	secondaries     secondarySerials
	aheadWarnings   serialAheadWarnings
}

func newTransferHandler(zone *Zone, t Transfers, limit int) *transferHandler {
	return &transferHandler{
		zone: zone, allowedPrefixes: t.AllowPrefixes, inFlight: make(chan struct{}, limit), counters: &transferCounters{},
		secondaries: newSecondarySerials(t.NotifyTo),
	}
}

// isTransferQuery reports whether a message is an AXFR or IXFR query, without unpacking it.
func isTransferQuery(wire []byte) bool {
	qtype := peekQueryType(wire)
	return qtype == mdns.TypeAXFR || qtype == mdns.TypeIXFR
}

// peekQueryType returns the query type without unpacking the message, or 0 if it cannot be determined.
func peekQueryType(wire []byte) uint16 {
	if len(wire) < messageHeaderSize || wire[2]&^bitRecursionDesired != 0 {
		return 0
	}
	i := messageHeaderSize
	for i < len(wire) && wire[i] != 0 {
		if wire[i] > 63 {
			return 0
		}
		i += 1 + int(wire[i])
	}
	if i+3 > len(wire) {
		return 0
	}
	return binary.BigEndian.Uint16(wire[i+1:])
}

// isAuthorized accepts a valid signature, or an unsigned query from an allowed address.
func (t *transferHandler) isAuthorized(query parsedQuery, from netip.Addr) bool {
	return query.signature.isValid() ||
		query.signature.tsig == nil && slices.ContainsFunc(t.allowedPrefixes,
			func(p netip.Prefix) bool { return p.Contains(canonicalAddr(from)) })
}

// appendUDPIXFRReply answers IXFR over UDP with only the current SOA, so that an outdated secondary retries over TCP (RFC 1995 §2). The
// same access rules apply as over TCP.
func (t *transferHandler) appendUDPIXFRReply(dst []byte, a *responder, query parsedQuery, from netip.Addr) []byte {
	s := t.zone.current.Load()
	reply := t.rejectionReply(s, query, from)
	if reply != nil {
		t.counters.refused.Add(1)
	} else {
		reply = s.soaOnlyReply(query.Msg)
		secondarySerial, _ := ixfrClientSerial(query) // rejectionReply checked that it is present
		t.warnIfSerialAhead(a.log, from, secondarySerial)
	}
	return a.appendPackedReply(dst, query, reply, UDP)
}

func (s *zoneSnapshot) soaOnlyReply(query *mdns.Msg) *mdns.Msg {
	reply := new(mdns.Msg).SetReply(query)
	reply.Authoritative, reply.Compress, reply.Answer = true, true, []mdns.RR{s.soaRecord(apexTTL)}
	return reply
}

// serveTransfer sends the zone or an error reply. If it returns an error, the connection is unusable.
func (t *transferHandler) serveTransfer(a *responder, query parsedQuery, from netip.Addr, write func([]byte) error) error {
	s := t.zone.current.Load()
	if reply := t.rejectionReply(s, query, from); reply != nil {
		t.counters.refused.Add(1)
		return write(a.appendPackedReply(nil, query, reply, TCP))
	}
	secondarySerial, isIXFR := ixfrClientSerial(query)
	if isIXFR && !serialLess(secondarySerial, s.serial) { // up to date; some secondaries refresh with IXFR
		t.recordSecondarySerial(a, from, secondarySerial)
		return write(a.appendPackedReply(nil, query, s.soaOnlyReply(query.Msg), TCP))
	}
	select {
	case t.inFlight <- struct{}{}:
		defer func() { <-t.inFlight }()
	default:
		t.counters.refused.Add(1)
		return write(a.appendPackedReply(nil, query, new(mdns.Msg).SetRcode(query.Msg, mdns.RcodeServerFailure), TCP))
	}
	records, incremental := s.axfrRecords(), false
	if isIXFR {
		records, incremental = s.ixfrRecords(secondarySerial)
	}
	err := sendTransferRecords(query, records, write)
	if err == nil {
		a.counters.countAnswer(TCP, query.qtype(), mdns.RcodeSuccess)
		t.counters.countTransfer(incremental)
		t.recordSecondarySerial(a, from, s.serial)
		a.log.Info("zone transferred", "to", from, "serial", s.serial, "incremental", incremental)
	}
	return err
}

// recordSecondarySerial records a secondary's serial, and warns if it is ahead.
func (t *transferHandler) recordSecondarySerial(a *responder, from netip.Addr, serial uint32) {
	t.secondaries.recordSerial(from, serial)
	t.warnIfSerialAhead(a.log, from, serial)
}

// rejectionReply returns the error reply to a transfer query, or nil if the transfer may proceed. An incomplete zone is never sent,
// because the secondary would return NXDOMAIN for the unknown names.
func (t *transferHandler) rejectionReply(s *zoneSnapshot, query parsedQuery, from netip.Addr) *mdns.Msg {
	if reply := query.signature.notAuthReply(query.Msg); reply != nil {
		return reply
	}
	reply := new(mdns.Msg).SetReply(query.Msg)
	switch {
	case !acceptEDNS(query.Msg, reply): // acceptEDNS sets the rcode
	case len(query.Question) != 1, !query.hasSOAIfIXFR():
		reply.Rcode = mdns.RcodeFormatError
	case query.Question[0].Qclass != mdns.ClassINET || !t.isAuthorized(query, from):
		reply.Rcode = mdns.RcodeRefused
	case !s.isApex(query.Question[0].Name):
		reply.Rcode = mdns.RcodeNotAuth
	case !s.isComplete():
		reply.Rcode = mdns.RcodeServerFailure
	default:
		return nil
	}
	return reply
}

// isApex takes a name in presentation format.
func (s *zoneSnapshot) isApex(name string) bool {
	wire, ok := appendWireName(nil, name)
	return ok && string(lowercaseWireName(wire)) == string(s.apex)
}

// hasSOAIfIXFR returns false for an IXFR query that lacks the client's SOA (RFC 1995 §3).
func (q parsedQuery) hasSOAIfIXFR() bool {
	_, ok := ixfrClientSerial(q)
	return ok || q.qtype() != mdns.TypeIXFR
}

// ixfrClientSerial returns the secondary's serial from an IXFR query (RFC 1995 §3).
func ixfrClientSerial(query parsedQuery) (uint32, bool) {
	if query.qtype() != mdns.TypeIXFR || len(query.Ns) == 0 {
		return 0, false
	}
	soa, ok := query.Ns[0].(*mdns.SOA)
	if !ok {
		return 0, false
	}
	return soa.Serial, true
}

// maxTransferMessageSize is the uncompressed size of one message. It leaves room for a TSIG record within 64 KiB, and keeps most names
// within reach of compression pointers.
const maxTransferMessageSize = 32 << 10

// errRecordTooLarge cannot occur with valid record values.
var errRecordTooLarge = errors.New("a record exceeds the maximum DNS message size")

// sendTransferRecords splits records into messages, and signs each if the query was signed.
func sendTransferRecords(query parsedQuery, records func(yield func(mdns.RR) bool), write func([]byte) error) error {
	m := transferWriter{query: query, write: write}
	for rr := range records {
		if m.err = m.addRecord(rr); m.err != nil {
			return m.err
		}
	}
	return m.flush()
}

// transferWriter batches the records of a transfer into messages.
type transferWriter struct {
	query       parsedQuery
	write       func([]byte) error
	rrs         []mdns.RR
	size        int
	previousMAC string
	sentFirst   bool
	err         error
}

func (m *transferWriter) addRecord(rr mdns.RR) error {
	size := mdns.Len(rr)
	if size > maxTransferMessageSize {
		return errRecordTooLarge
	}
	if m.size+size > maxTransferMessageSize {
		if err := m.flush(); err != nil {
			return err
		}
	}
	m.rrs, m.size = append(m.rrs, rr), m.size+size
	return nil
}

// flush sends the pending records. Only the first message includes the question (RFC 5936 §2.2.1).
func (m *transferWriter) flush() error {
	if len(m.rrs) == 0 {
		return nil
	}
	reply := new(mdns.Msg).SetReply(m.query.Msg)
	reply.Authoritative, reply.Compress, reply.Answer = true, true, m.rrs
	if m.sentFirst {
		reply.Question = nil
	} else if m.query.IsEdns0() != nil {
		reply.SetEdns0(maxUDPSize, false)
	}
	wire, mac, err := m.query.signature.packChainedReply(reply, m.previousMAC, m.sentFirst)
	if err != nil {
		return err
	}
	m.rrs, m.size, m.previousMAC, m.sentFirst = m.rrs[:0], 0, mac, true
	return m.write(wire)
}

func (t Transfers) validate() error {
	ring, err := newTSIGKeyring(t.Keys)
	problems := multierror.Append(nil, err)
	for _, target := range t.NotifyTo {
		if _, err := netip.ParseAddrPort(target.Address); err != nil {
			problems = multierror.Append(problems, fmt.Errorf("DNS server: secondary %q: expected address:port, such as 10.0.0.53:53: "+
				"%w", target.Address, err))
		}
		if _, known := ring[dns.Canonical(target.Key)]; target.Key != "" && !known {
			problems = multierror.Append(problems, fmt.Errorf("DNS server: secondary %s: TSIG key %q not found", target.Address,
				target.Key))
		}
	}
	return problems.ErrorOrNil()
}

// minTransferBytesPerSecond is the minimum average throughput, that of a poor link. Slower transfers are aborted to free capacity for
// others.
const minTransferBytesPerSecond = 64 << 10

// transferDeadline allows each message the idle timeout, and the whole transfer the idle timeout plus its size at the minimum throughput.
// With only a per-message limit, a slow reader of a large zone could occupy a transfer for an hour.
type transferDeadline struct {
	start     time.Time
	idle      time.Duration
	bytesSent int // including the next message
}

// nextWriteDeadline counts a message of the given size, and returns its write deadline.
func (p *transferDeadline) nextWriteDeadline(now time.Time, size int) time.Time {
	p.bytesSent += size
	overall := p.start.Add(p.idle + time.Duration(p.bytesSent)*time.Second/minTransferBytesPerSecond)
	return slices.MinFunc([]time.Time{now.Add(p.idle), overall}, time.Time.Compare)
}
