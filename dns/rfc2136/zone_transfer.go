package rfc2136

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// transferZone reads a whole zone (AXFR, RFC 5936). It never returns a partial result.
func (p *Publisher) transferZone(ctx context.Context, zone string) (dns.Snapshot, error) {
	conn, err := p.dial(ctx)
	if err != nil {
		return dns.Snapshot{}, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // unblocks reads
	defer conn.Close()                                          //nolint:errcheck // only used for reading
	r, err := p.transferOverStream(&idleTimeoutConn{conn: conn, timeout: p.cfg.Timeout}, zone)
	if err != nil {
		if ctx.Err() != nil {
			err = errors.Join(context.Cause(ctx), err)
		}
		return dns.Snapshot{}, p.wrapTransferError(zone, err)
	}
	return dns.Snapshot{Serial: r.firstSOA.Serial, Sets: r.sets.sortedSets()}, nil
}

func (p *Publisher) transferOverStream(stream io.ReadWriter, zone string) (*transferReader, error) {
	query := new(mdns.Msg).SetAxfr(zone)
	wire, verifier, err := packAndSign(query, p.cfg.Transfer, p.cfg.Now)
	if err != nil {
		return nil, fmt.Errorf("cannot encode a DNS message: %w", err)
	}
	if _, err := stream.Write(appendTCPFrame(nil, wire)); err != nil {
		return nil, err
	}
	r := &transferReader{zone: zone, id: query.Id, sets: recordSetMap{}, verifier: verifier}
	return r, r.readAllMessages(bufio.NewReaderSize(stream, 1<<16))
}

func (p *Publisher) wrapTransferError(zone string, err error) error {
	if rcode, ok := errors.AsType[*RcodeError](err); ok {
		rcode.Server, rcode.Key = p.cfg.Server, describeKey(p.cfg.Transfer)
		return err
	}
	return fmt.Errorf("cannot transfer DNS zone %s: %w", zone, p.withServerAddress(err))
}

// idleTimeoutConn renews the deadline before every read and write.
type idleTimeoutConn struct {
	conn    net.Conn
	timeout time.Duration
}

func (c *idleTimeoutConn) Read(b []byte) (int, error) {
	if err := c.conn.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.conn.Read(b)
}

func (c *idleTimeoutConn) Write(b []byte) (int, error) {
	if err := c.conn.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.conn.Write(b)
}

// transferReader collects the records of a zone transfer.
type transferReader struct {
	zone     string
	id       uint16
	verifier *tsigVerifier
	sets     recordSetMap

	messages int
	firstSOA *mdns.SOA // starts and ends the transfer (RFC 5936 §2.2)
	done     bool
}

// readAllMessages reads until the transfer ends with a signed message.
func (r *transferReader) readAllMessages(stream io.Reader) error {
	for !r.done {
		wire, err := readTCPFrame(stream)
		if err != nil {
			return fmt.Errorf("the zone transfer was interrupted after %d messages: %w", r.messages, err)
		}
		if err := r.handleMessage(wire); err != nil {
			return err
		}
	}
	return nil
}

func (r *transferReader) handleMessage(wire []byte) error {
	var m mdns.Msg
	if err := m.Unpack(wire); err != nil {
		return fmt.Errorf("message %d of the transfer is malformed: %w", r.messages+1, err)
	}
	if err := r.checkHeader(&m); err != nil {
		return err
	}
	signed, err := r.verifier.verifyMessage(wire, &m)
	if err != nil && (!errors.Is(err, errUnsigned) || r.messages > 0 || !isAllowedUnsignedRcode(m.Rcode)) {
		return err
	}
	if m.Rcode != mdns.RcodeSuccess {
		return &RcodeError{Zone: r.zone, Verb: "transfer", Rcode: m.Rcode, Unsigned: !signed && !r.verifier.key.IsZero()}
	}
	r.messages++
	for _, rr := range m.Answer {
		if err := r.handleRecord(rr); err != nil {
			return err
		}
	}
	if r.done && !signed {
		return fmt.Errorf("in the last message of the transfer, %w (RFC 8945 §5.3.1)", errUnsigned)
	}
	return nil
}

// checkHeader does not require the AA bit, which Knot DNS 3.2 omits from transfers despite RFC 5936 §2.2.1. Only a server that has the
// zone can transfer it.
func (r *transferReader) checkHeader(m *mdns.Msg) error {
	switch {
	case !m.Response || m.Opcode != mdns.OpcodeQuery || m.Id != r.id:
		return fmt.Errorf("message %d is not a response to this transfer request", r.messages+1)
	case m.Truncated:
		return fmt.Errorf("message %d of the transfer is truncated", r.messages+1)
	case len(m.Question) > 0 && !sameName(m.Question[0].Name, r.zone):
		return fmt.Errorf("message %d is for a different zone, %s", r.messages+1, m.Question[0].Name)
	}
	return nil
}

func (r *transferReader) handleRecord(rr mdns.RR) error {
	soa, isSOA := rr.(*mdns.SOA)
	isSOA = isSOA && sameName(soa.Hdr.Name, r.zone)
	switch {
	case r.done:
		return errors.New("the transfer contains records after the final SOA record")
	case rr.Header().Class != mdns.ClassINET: // a zone has a single class (RFC 1034 §4.2)
		return fmt.Errorf("the transfer contains %s with class %s, expected IN", rr.Header().Name, mdns.Class(rr.Header().Class))
	case r.firstSOA == nil && !isSOA:
		return errors.New("the transfer does not begin with the zone's SOA record")
	case r.firstSOA == nil:
		r.firstSOA = soa
	case isSOA:
		if soa.Serial != r.firstSOA.Serial {
			return fmt.Errorf("the zone changed during the transfer (serial %d at the start, %d at the end); try again", r.firstSOA.Serial,
				soa.Serial)
		}
		r.done = true
		return nil
	case !zoneContains(r.zone, rr.Header().Name):
		return fmt.Errorf("the transfer contains %s, which is outside the zone", rr.Header().Name)
	}
	r.sets.addRecord(rr)
	return nil
}
