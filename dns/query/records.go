package query

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	mdns "github.com/miekg/dns"
)

// Records is a server's response to a query for one name and record type.
type Records struct {
	Rcode         string   // see Answer
	Authoritative bool     // see Answer
	Values        []string // RDATA in presentation format (RFC 1035 §5.1), lowercased and sorted
}

// LookupRecords is like LookupAddresses for a single record type, such as SRV or PTR. Values are lowercased because names are
// case-insensitive (RFC 4343), so types with case-sensitive data, such as TXT, are rejected.
func (c Client) LookupRecords(ctx context.Context, server, name, kind string) (Records, error) {
	return resolveRecords(ctx, name, kind, c.serverQueryFunc(server))
}

// LookupRecordsOver is like LookupRecords, but uses an open stream as LookupAddressesOver does.
func LookupRecordsOver(ctx context.Context, stream net.Conn, name, kind string) (Records, error) {
	return resolveRecords(ctx, name, kind, streamQueryFunc(stream))
}

func resolveRecords(ctx context.Context, name, kind string, send queryFunc) (Records, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	q := mdns.Question{Name: mdns.Fqdn(name), Qtype: mdns.StringToType[kind], Qclass: mdns.ClassINET}
	if !slices.Contains([]uint16{mdns.TypeSRV, mdns.TypePTR, mdns.TypeNS, mdns.TypeCNAME, mdns.TypeA, mdns.TypeAAAA}, q.Qtype) {
		return Records{}, fmt.Errorf("records of type %q at %s cannot be compared", kind, name)
	}
	reply, err := send(ctx, q)
	if err != nil {
		return Records{}, err
	}
	out := Records{Rcode: rcodeName(reply), Authoritative: reply.Authoritative}
	for _, rr := range matchingRecords(reply) {
		out.Values = append(out.Values, strings.ToLower(rdataString(rr)))
	}
	slices.Sort(out.Values)
	out.Values = slices.Compact(out.Values)
	return out, nil
}
