package query

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	mdns "github.com/miekg/dns"
)

// LookupAddressesOver is like LookupAddresses, but uses an open stream, such as one into a pod, with TCP framing (RFC 7766 §8). The
// stream can be reused for one query at a time, and is closed if ctx is done before the response arrives. Errors name the question but
// not the server.
func LookupAddressesOver(ctx context.Context, stream net.Conn, name string) (Answer, error) {
	return resolveAddresses(ctx, name, streamQueryFunc(stream))
}

// VerifyAuthoritativeOver returns an error unless the server returns the zone's SOA record with the AA bit (RFC 1035 §3.3.13, §4.1.1). It
// uses the stream as LookupAddressesOver does.
func VerifyAuthoritativeOver(ctx context.Context, stream net.Conn, zone string) error {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	q := mdns.Question{Name: mdns.Fqdn(zone), Qtype: mdns.TypeSOA, Qclass: mdns.ClassINET}
	reply, err := streamQueryFunc(stream)(ctx, q)
	switch {
	case err != nil:
		return err
	case reply.Rcode != mdns.RcodeSuccess:
		return fmt.Errorf("the SOA query for %s returned %s", zone, rcodeName(reply))
	case !reply.Authoritative:
		return fmt.Errorf("the server is not authoritative for DNS zone %s (its SOA response lacks the AA flag)", zone)
	}
	for _, rr := range reply.Answer {
		if soa, ok := rr.(*mdns.SOA); ok && strings.EqualFold(soa.Hdr.Name, q.Name) {
			return nil
		}
	}
	return fmt.Errorf("the server returned no SOA record for DNS zone %s", zone)
}

// withDefaultTimeout applies DefaultTimeout if ctx has no deadline.
func withDefaultTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, DefaultTimeout)
}

func streamQueryFunc(stream net.Conn) queryFunc {
	return func(ctx context.Context, q mdns.Question) (*mdns.Msg, error) {
		deadline, _ := ctx.Deadline() // always set, by withDefaultTimeout
		reply, err := exchangeOnConn(ctx, mdns.Client{Net: "tcp", Timeout: time.Until(deadline)}, &mdns.Conn{Conn: stream}, q, false)
		if err != nil {
			return nil, fmt.Errorf("querying %s %s: %w", q.Name, mdns.TypeToString[q.Qtype], err)
		}
		return reply, nil
	}
}

// exchangeOnConn sends one query and reads its response, closing conn if ctx is done first. recursive sets the RD bit (RFC 1035 §4.1.1).
func exchangeOnConn(ctx context.Context, client mdns.Client, conn *mdns.Conn, q mdns.Question, recursive bool) (*mdns.Msg, error) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // mdns.Client ignores cancellation
	query := &mdns.Msg{MsgHdr: mdns.MsgHdr{Id: mdns.Id(), RecursionDesired: recursive}, Question: []mdns.Question{q}}
	query.SetEdns0(ednsUDPSize, false)
	reply, _, err := client.ExchangeWithConnContext(ctx, query, conn)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", client.Net, err)
	}
	if !reply.Response || len(reply.Question) != 1 || !sameQuestion(reply.Question[0], q) {
		return nil, fmt.Errorf("%s: the response is for a different query: %v", client.Net, reply.Question)
	}
	return reply, nil
}

func rcodeName(reply *mdns.Msg) string {
	if name := mdns.RcodeToString[reply.Rcode]; name != "" {
		return name
	}
	return fmt.Sprintf("RCODE%d", reply.Rcode)
}
