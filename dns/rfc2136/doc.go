// Package rfc2136 publishes records to an existing primary DNS server with DNS UPDATE (RFC 2136) over TCP, signed with TSIG (RFC 8945).
// It reads the zone with a transfer (RFC 5936), or with queries if that is refused. Start with Publisher.Apply and Publisher.Read.
//
// Every change has prerequisites (RFC 2136 §2.4), so the server rejects it after a concurrent write. Every change is also verified,
// because NOERROR is not proof: additions next to a CNAME are silently ignored (RFC 2136 §3.4.2.2).
package rfc2136
