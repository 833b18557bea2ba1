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

// transfers serves AXFR (RFC 5936) and IXFR (RFC 1995).
type transfers struct {
	zone      *Zone
	allow     []netip.Prefix
	running   chan struct{} // semaphore for concurrent transfers
	counters  *transferCounters
	followers followers
	ahead     ahead
}

func newTransfers(zone *Zone, t Transfers, most int) *transfers {
	return &transfers{
		zone: zone, allow: t.AllowPrefixes, running: make(chan struct{}, most), counters: &transferCounters{},
		followers: newFollowers(t.NotifyTo),
	}
}

// isTransfer reports whether a message is an AXFR or IXFR query, without unpacking it.
func isTransfer(wire []byte) bool {
	qtype := questionType(wire)
	return qtype == mdns.TypeAXFR || qtype == mdns.TypeIXFR
}

// questionType returns the query type without unpacking the message, or 0 if it cannot be determined.
func questionType(wire []byte) uint16 {
	if len(wire) < headerSize || wire[2]&^bitRecursionDesired != 0 {
		return 0
	}
	i := headerSize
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

// allowed accepts a valid signature, or an unsigned query from an allowed address.
func (t *transfers) allowed(query asked, from netip.Addr) bool {
	return query.signed.valid() ||
		query.signed.tsig == nil && slices.ContainsFunc(t.allow, func(p netip.Prefix) bool { return p.Contains(canonicalAddr(from)) })
}

// single answers IXFR over UDP with only the current SOA, so that an outdated secondary retries over TCP (RFC 1995 §2). The same access
// rules apply as over TCP.
func (t *transfers) single(dst []byte, a *answerer, query asked, from netip.Addr) []byte {
	s := t.zone.current.Load()
	reply := t.refusal(s, query, from)
	if reply != nil {
		t.counters.refused.Add(1)
	} else {
		reply = s.serialAlone(query.Msg)
		has, _ := serialOf(query) // rejectionReply checked that it is present
		t.compare(a.log, from, has)
	}
	return a.send(dst, query, reply, UDP)
}

func (s *snapshot) serialAlone(query *mdns.Msg) *mdns.Msg {
	reply := new(mdns.Msg).SetReply(query)
	reply.Authoritative, reply.Compress, reply.Answer = true, true, []mdns.RR{s.soa(apexTTL)}
	return reply
}

// answer sends the zone or an error reply. If it returns an error, the connection is unusable.
func (t *transfers) answer(a *answerer, query asked, from netip.Addr, write func([]byte) error) error {
	s := t.zone.current.Load()
	if reply := t.refusal(s, query, from); reply != nil {
		t.counters.refused.Add(1)
		return write(a.send(nil, query, reply, TCP))
	}
	has, changes := serialOf(query)
	if changes && !serialLess(has, s.serial) { // up to date; some secondaries refresh with IXFR
		t.saw(a, from, has)
		return write(a.send(nil, query, s.serialAlone(query.Msg), TCP))
	}
	select {
	case t.running <- struct{}{}:
		defer func() { <-t.running }()
	default:
		t.counters.refused.Add(1)
		return write(a.send(nil, query, new(mdns.Msg).SetRcode(query.Msg, mdns.RcodeServerFailure), TCP))
	}
	sequence, incremental := s.fullTransfer(), false
	if changes {
		sequence, incremental = s.incrementalTransfer(has)
	}
	err := sendAll(query, sequence, write)
	if err == nil {
		a.counters.answered(TCP, query.qtype(), mdns.RcodeSuccess)
		t.counters.sent(incremental)
		t.saw(a, from, s.serial)
		a.log.Info("zone transferred", "to", from, "serial", s.serial, "incremental", incremental)
	}
	return err
}

// saw records a secondary's serial, and warns if it is ahead.
func (t *transfers) saw(a *answerer, from netip.Addr, serial uint32) {
	t.followers.sent(from, serial)
	t.compare(a.log, from, serial)
}

// refusal returns the error reply to a transfer query, or nil if the transfer may proceed. An incomplete zone is never sent, because the
// secondary would return NXDOMAIN for the unknown names.
func (t *transfers) refusal(s *snapshot, query asked, from netip.Addr) *mdns.Msg {
	if reply := query.signed.refusal(query.Msg); reply != nil {
		return reply
	}
	reply := new(mdns.Msg).SetReply(query.Msg)
	switch {
	case !acceptEDNS(query.Msg, reply): // acceptEDNS sets the rcode
	case len(query.Question) != 1, !query.saysWhatItHas():
		reply.Rcode = mdns.RcodeFormatError
	case query.Question[0].Qclass != mdns.ClassINET || !t.allowed(query, from):
		reply.Rcode = mdns.RcodeRefused
	case !s.isApex(query.Question[0].Name):
		reply.Rcode = mdns.RcodeNotAuth
	case !s.complete():
		reply.Rcode = mdns.RcodeServerFailure
	default:
		return nil
	}
	return reply
}

// isApex takes a name in presentation format.
func (s *snapshot) isApex(name string) bool {
	wire, ok := appendName(nil, name)
	return ok && string(lower(wire)) == string(s.apex)
}

// saysWhatItHas returns false for an IXFR query that lacks the client's SOA (RFC 1995 §3).
func (q asked) saysWhatItHas() bool {
	_, ok := serialOf(q)
	return ok || q.qtype() != mdns.TypeIXFR
}

// serialOf returns the secondary's serial from an IXFR query (RFC 1995 §3).
func serialOf(query asked) (uint32, bool) {
	if query.qtype() != mdns.TypeIXFR || len(query.Ns) == 0 {
		return 0, false
	}
	soa, ok := query.Ns[0].(*mdns.SOA)
	if !ok {
		return 0, false
	}
	return soa.Serial, true
}

// messageSize is the uncompressed size of one message. It leaves room for a TSIG record within 64 KiB, and keeps most names within reach
// of compression pointers.
const messageSize = 32 << 10

// errTooLarge cannot occur with valid record values.
var errTooLarge = errors.New("a record exceeds the maximum DNS message size")

// sendAll splits records into messages, and signs each if the query was signed.
func sendAll(query asked, records func(yield func(mdns.RR) bool), write func([]byte) error) error {
	m := transferMessage{query: query, write: write}
	for rr := range records {
		if m.err = m.add(rr); m.err != nil {
			return m.err
		}
	}
	return m.flush()
}

// transferMessage batches the records of a transfer into messages.
type transferMessage struct {
	query  asked
	write  func([]byte) error
	rrs    []mdns.RR
	size   int
	before string
	later  bool
	err    error
}

func (m *transferMessage) add(rr mdns.RR) error {
	size := mdns.Len(rr)
	if size > messageSize {
		return errTooLarge
	}
	if m.size+size > messageSize {
		if err := m.flush(); err != nil {
			return err
		}
	}
	m.rrs, m.size = append(m.rrs, rr), m.size+size
	return nil
}

// flush sends the pending records. Only the first message includes the question (RFC 5936 §2.2.1).
func (m *transferMessage) flush() error {
	if len(m.rrs) == 0 {
		return nil
	}
	reply := new(mdns.Msg).SetReply(m.query.Msg)
	reply.Authoritative, reply.Compress, reply.Answer = true, true, m.rrs
	if m.later {
		reply.Question = nil
	} else if m.query.IsEdns0() != nil {
		reply.SetEdns0(udpSize, false)
	}
	wire, mac, err := m.query.signed.packNext(reply, m.before, m.later)
	if err != nil {
		return err
	}
	m.rrs, m.size, m.before, m.later = m.rrs[:0], 0, mac, true
	return m.write(wire)
}

func (t Transfers) check() error {
	ring, err := newKeyring(t.Keys)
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

// transferFloor is the minimum average throughput, that of a poor link. Slower transfers are aborted to free capacity for others.
const transferFloor = 64 << 10

// pace allows each message the idle timeout, and the whole transfer the idle timeout plus its size at the minimum throughput. With only a
// per-message limit, a slow reader of a large zone could occupy a transfer for an hour.
type pace struct {
	began time.Time
	idle  time.Duration
	sent  int // including the next message
}

// until counts a message of the given size, and returns its write deadline.
func (p *pace) until(now time.Time, octets int) time.Time {
	p.sent += octets
	all := p.began.Add(p.idle + time.Duration(p.sent)*time.Second/transferFloor)
	return slices.MinFunc([]time.Time{now.Add(p.idle), all}, time.Time.Compare)
}
