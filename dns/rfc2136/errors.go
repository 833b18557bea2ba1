package rfc2136

import (
	"fmt"
	"time"

	mdns "github.com/miekg/dns"
)

// RcodeError is a reply other than NOERROR (RFC 1035 §4.1.1, RFC 2136 §2.2). Failed prerequisites become a *dns.ConflictError instead.
type RcodeError struct {
	Server string // host:port
	Zone   string
	Verb   string // "update", "transfer" or "query"
	Key    string // "key NAME" or "no key"
	Rcode  int
	// Unsigned means that the reply is unsigned because the server rejected the request's signature.
	Unsigned bool
}

// Error returns the operation, the rcode and a hint.
func (e *RcodeError) Error() string {
	return fmt.Sprintf("DNS server %s rejected the %s of zone %s (signed with %s) with %s: %s", e.Server, e.Verb, e.Zone, e.Key,
		rcodeName(e.Rcode), e.hint())
}

func (e *RcodeError) hint() string {
	if e.Unsigned && (e.Rcode == mdns.RcodeNotAuth || e.Rcode == mdns.RcodeRefused) {
		return fmt.Sprintf("the server rejected the TSIG signature without giving a reason (usual for PowerDNS). Check that the key's "+
			"name, algorithm and secret match the server's. Check that the local clock is within %d seconds of the server's clock",
			tsigFudgeSeconds)
	}
	if e.Verb == "transfer" && isTransferRefusalRcode(e.Rcode) {
		return "the server does not allow this transfer, or does not host the zone. Check its transfer permissions (BIND: " +
			"allow-transfer; Knot DNS: acl with action transfer; PowerDNS: TSIG-ALLOW-AXFR)"
	}
	if e.Verb != "update" {
		return e.queryHint()
	}
	switch e.Rcode {
	case mdns.RcodeRefused:
		return "the server does not allow updates with this key or from this address, or does not host the zone. Check its update " +
			"permissions (BIND: update-policy or allow-update; Knot DNS: acl; PowerDNS: TSIG-ALLOW-DNSUPDATE, ALLOW-DNSUPDATE-FROM)"
	case mdns.RcodeNotAuth:
		return "the server is not the zone's primary, or does not accept this key for the zone. Check the zone name, the server address " +
			"and the key's permissions"
	case mdns.RcodeNotZone:
		return "a record name is outside the zone. Check that spec.dns.zone is within the zone configured for the DNS publisher"
	case mdns.RcodeNotImplemented:
		return "the server does not support DNS UPDATE. Enable dynamic updates (PowerDNS: dnsupdate=yes), or use the primary server"
	case mdns.RcodeFormatError:
		return "the server could not parse the message, possibly because a firewall or proxy modified it. Check that the server " +
			"supports DNS UPDATE with TSIG"
	case mdns.RcodeServerFailure:
		return "the server could not apply the update; check the server's log. Common causes are a frozen, unloaded or read-only zone, " +
			"and too many records for one name (BIND: max-records-per-type, default 100)"
	case mdns.RcodeYXDomain, mdns.RcodeYXRrset, mdns.RcodeNXRrset:
		return "the zone changed after the plan was made. Re-run the command"
	}
	return "check the server's log"
}

func (e *RcodeError) queryHint() string {
	switch e.Rcode {
	case mdns.RcodeRefused:
		return "the server does not host the zone, or does not allow queries with this key or from this address. Check the zone name in " +
			"the topology, and the server's query permissions (BIND: allow-query)"
	case mdns.RcodeNotAuth:
		return "the server is not the zone's primary, or does not accept this key for the zone. Check the zone name, the server address " +
			"and the key"
	case mdns.RcodeNotImplemented, mdns.RcodeFormatError:
		return "the server could not parse the query. Check that this is the zone's primary DNS server"
	case mdns.RcodeServerFailure:
		return "the zone may not be loaded. Check the server's log"
	}
	return "check the server's log"
}

func rcodeName(code int) string {
	if name := mdns.RcodeToString[code]; name != "" {
		return name
	}
	return fmt.Sprintf("RCODE%d", code)
}

// TSIGError is a signature that the server or the client rejected (RFC 8945 §3, §5.2).
type TSIGError struct {
	Server string // host:port
	Key    string // key name
	Code   int    // 16 BADSIG, 17 BADKEY, 18 BADTIME, 22 BADTRUNC
	// Skew is how far the server's clock is ahead of the local one, for BADTIME. It is 0 if unknown.
	Skew time.Duration
	// Known is set for BADKEY if the server accepts other messages signed with this key.
	Known bool
}

// Error returns the TSIG error and a hint.
func (e *TSIGError) Error() string {
	return fmt.Sprintf("TSIG authentication to DNS server %s with key %s failed: %s", e.Server, e.Key, e.hint())
}

func (e *TSIGError) hint() string {
	switch e.Code {
	case mdns.RcodeBadSig:
		return "BADSIG: the server has a different secret for this key. Copy the secret from the server again"
	case mdns.RcodeBadKey:
		if e.Known {
			return "BADKEY: the server knows this key, but does not authorise it for this operation. Check the key's permissions (Knot " +
				"DNS: \"action\", \"update-owner-name\" and \"update-type\" in the zone's acl)"
		}
		return "BADKEY: the server has no key with this name and algorithm, or does not authorise the key for this zone. Check that the " +
			"key name and algorithm match the server's configuration"
	case mdns.RcodeBadTime:
		return "BADTIME: " + e.describeClockSkew() + ". Synchronise the clocks (NTP)"
	case mdns.RcodeBadTrunc:
		return "BADTRUNC: a truncated TSIG signature was rejected as too short. Configure the server to use full-length signatures"
	}
	return fmt.Sprintf("TSIG error %d: check the server's log", e.Code)
}

func (e *TSIGError) describeClockSkew() string {
	seconds := int64(e.Skew / time.Second)
	switch {
	case seconds > 0:
		return fmt.Sprintf("the server's clock is %d seconds ahead of the local clock (maximum skew: %d seconds)", seconds,
			tsigFudgeSeconds)
	case seconds < 0:
		return fmt.Sprintf("the local clock is %d seconds ahead of the server's clock (maximum skew: %d seconds)", -seconds,
			tsigFudgeSeconds)
	}
	return fmt.Sprintf("the local clock and the server's clock differ by more than %d seconds", tsigFudgeSeconds)
}

// UnknownOutcomeError reports that an update got no reply and may have been applied. Read the zone again.
type UnknownOutcomeError struct{ Err error }

// Error implements error.
func (e *UnknownOutcomeError) Error() string {
	return fmt.Sprintf("the DNS update may or may not have been applied: %v. Check the DNS records on the server", e.Err)
}

// Unwrap returns why there was no reply.
func (e *UnknownOutcomeError) Unwrap() error { return e.Err }

// NotStoredError reports that the server accepted a change but does not serve it.
type NotStoredError struct {
	Name, Type  string
	Want, Found []string // in presentation form; found values of another type are prefixed with it
}

// Error returns the record set with its actual and expected values.
func (e *NotStoredError) Error() string {
	return fmt.Sprintf("%s %s: the server accepted the update (NOERROR), but returns %s instead of %s. Check for a conflicting DNS "+
		"record such as a CNAME, or for a concurrent update by another client", e.Name, e.Type, summarizeValues(e.Found),
		summarizeValues(e.Want))
}
