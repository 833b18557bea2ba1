// Package query looks up DNS records on a given server, to verify its answers. It never sends queries to the system resolver. Start with
// Client.LookupAddresses and Answer.VerifyAddresses.
package query

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
)

// Defaults of a Client.
const (
	// DefaultTimeout bounds a lookup whose context has no deadline.
	DefaultTimeout = 5 * time.Second
	// DefaultAttemptTimeout is how long to wait for a response before resending a query.
	DefaultAttemptTimeout = time.Second
)

// ednsUDPSize is the UDP payload size advertised to servers (DNS Flag Day 2020).
const ednsUDPSize = 1232

// Client queries DNS servers. The zero value is ready to use.
type Client struct {
	Attempt time.Duration // timeout of one attempt; 0 means DefaultAttemptTimeout
	// Recursive sets the RD bit, for servers that are recursive resolvers and may answer from a cache.
	Recursive bool
}

// Answer is a server's response to the A and AAAA queries for a name.
type Answer struct {
	Rcode string // NOERROR, NXDOMAIN, SERVFAIL, REFUSED, … (RFC 1035 §4.1.1)
	// Authoritative is true if every response had the AA bit. Other answers may come from a cache, and prove nothing about the zone.
	Authoritative bool
	Addresses     []netip.Addr  // IPv4 and IPv6, sorted; CNAMEs are not followed
	TTL           time.Duration // the lowest TTL; 0 if there are no records
}

// VerifyAddresses returns an error unless the answer is authoritative and contains exactly the wanted addresses. At least one address
// must be given.
func (a Answer) VerifyAddresses(wanted ...netip.Addr) error {
	want := lists.Map(wanted, netip.Addr.Unmap)
	slices.SortFunc(want, netip.Addr.Compare)
	want = slices.Compact(want)
	switch {
	case len(want) == 0:
		return errors.New("internal error: cannot verify the DNS record, because no expected IP address was given. Report this bug in " +
			"quorate")
	case a.Rcode != "NOERROR":
		return fmt.Errorf("the DNS server returned %s, expected %s", a.Rcode, formatAddresses(want))
	case !a.Authoritative:
		return fmt.Errorf("the response (%s) is not authoritative: query an authoritative DNS server for the zone",
			formatAddresses(a.Addresses))
	case !dns.AnswerMatches(a.Addresses, want):
		return fmt.Errorf("the DNS server returned %s, expected %s", formatAddresses(a.Addresses), formatAddresses(want))
	}
	return nil
}

func formatAddresses(ips []netip.Addr) string {
	if len(ips) == 0 {
		return "no address"
	}
	return strings.Join(lists.Map(ips, netip.Addr.String), ", ")
}

// LookupAddresses queries server (host:port) for the A and AAAA records of a fully qualified name. It uses UDP, falls back to TCP on
// truncation (RFC 7766), and retries on timeouts until ctx is done. An rcode other than NOERROR is not an error. Errors name the server
// and the question.
func (c Client) LookupAddresses(ctx context.Context, server, name string) (Answer, error) {
	return resolveAddresses(ctx, name, c.serverQueryFunc(server))
}

// queryFunc sends one question and returns the response.
type queryFunc func(ctx context.Context, q mdns.Question) (*mdns.Msg, error)

// serverQueryFunc returns a queryFunc that opens a new connection to server for each query.
func (c Client) serverQueryFunc(server string) queryFunc {
	return func(ctx context.Context, q mdns.Question) (*mdns.Msg, error) {
		reply, err := c.queryWithRetries(ctx, server, q)
		if err != nil {
			return nil, fmt.Errorf("querying DNS server %s for %s %s: %w", server, q.Name, mdns.TypeToString[q.Qtype], err)
		}
		return reply, nil
	}
}

// resolveAddresses queries the A and AAAA records of a name.
func resolveAddresses(ctx context.Context, name string, send queryFunc) (Answer, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	answer := Answer{Authoritative: true}
	for _, qtype := range []uint16{mdns.TypeA, mdns.TypeAAAA} {
		reply, err := send(ctx, mdns.Question{Name: mdns.Fqdn(name), Qtype: qtype, Qclass: mdns.ClassINET})
		if err != nil {
			return Answer{}, err
		}
		answer.mergeResponse(reply)
		if reply.Rcode != mdns.RcodeSuccess {
			return answer, nil // the rcode applies to the name, not to one address family
		}
	}
	slices.SortFunc(answer.Addresses, netip.Addr.Compare)
	answer.Addresses = slices.Compact(answer.Addresses)
	return answer, nil
}

func (a *Answer) mergeResponse(reply *mdns.Msg) {
	a.Rcode = rcodeName(reply)
	a.Authoritative = a.Authoritative && reply.Authoritative
	for _, rr := range matchingRecords(reply) {
		ip, err := netip.ParseAddr(rdataString(rr))
		if err != nil {
			continue
		}
		if ttl := time.Duration(rr.Header().Ttl) * time.Second; len(a.Addresses) == 0 || ttl < a.TTL {
			a.TTL = ttl
		}
		a.Addresses = append(a.Addresses, ip.Unmap())
	}
}

// matchingRecords returns the answer records with the question's name, type and class. It ignores the targets of CNAMEs.
func matchingRecords(reply *mdns.Msg) []mdns.RR {
	q := reply.Question[0]
	return slices.DeleteFunc(slices.Clone(reply.Answer), func(rr mdns.RR) bool {
		return rr.Header().Rrtype != q.Qtype || rr.Header().Class != q.Qclass || !strings.EqualFold(rr.Header().Name, q.Name)
	})
}

// rdataString returns a record's RDATA in presentation format.
func rdataString(rr mdns.RR) string { return strings.TrimPrefix(rr.String(), rr.Header().String()) }

// queryWithRetries resends a query after each timeout, until it is answered or ctx is done.
func (c Client) queryWithRetries(ctx context.Context, server string, q mdns.Question) (*mdns.Msg, error) {
	if _, _, err := net.SplitHostPort(server); err != nil {
		return nil, fmt.Errorf("expected host:port: %w", err)
	}
	for {
		reply, err := c.dialAndExchange(ctx, "udp", server, q)
		if err == nil && reply.Truncated {
			reply, err = c.dialAndExchange(ctx, "tcp", server, q)
		}
		if err == nil {
			return reply, nil
		}
		if ctx.Err() != nil {
			return nil, errors.Join(context.Cause(ctx), err)
		}
		var timeout net.Error
		if !errors.As(err, &timeout) || !timeout.Timeout() {
			return nil, err
		}
	}
}

func (c Client) dialAndExchange(ctx context.Context, network, server string, q mdns.Question) (*mdns.Msg, error) {
	timeout := c.Attempt
	if timeout <= 0 {
		timeout = DefaultAttemptTimeout
	}
	client := mdns.Client{Net: network, Timeout: timeout}
	conn, err := client.DialContext(ctx, server)
	if err != nil {
		return nil, err
	}
	defer conn.Close() //nolint:errcheck // no writes are pending
	return exchangeOnConn(ctx, client, conn, q, c.Recursive)
}

func sameQuestion(a, b mdns.Question) bool {
	return strings.EqualFold(a.Name, b.Name) && a.Qtype == b.Qtype && a.Qclass == b.Qclass
}
