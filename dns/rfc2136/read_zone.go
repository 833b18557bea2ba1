package rfc2136

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// Read transfers the whole zone. If the server refuses, Read queries the names, their ownership records, and any CNAMEs, wildcards and
// delegations that affect them, and explains the limits in Snapshot.Unread. Answers synthesised from wildcards are omitted.
func (p *Publisher) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	zone, err := p.validateZone("read", zone)
	if err != nil {
		return dns.Snapshot{}, err
	}
	if ctx.Err() != nil {
		return dns.Snapshot{}, fmt.Errorf("reading DNS zone %s: %w", zone, context.Cause(ctx))
	}
	var refused error
	if !p.cfg.QueriesOnly {
		var snapshot dns.Snapshot
		if snapshot, err = p.transferZone(ctx, zone); err == nil || !isTransferRefused(err) {
			return snapshot, err
		}
		refused = err
	}
	snapshot, err := p.readByQueries(ctx, zone, names)
	if err != nil {
		return dns.Snapshot{}, err // this also explains the refused transfer: a wrong zone or key
	}
	if refused != nil {
		snapshot.Unread += "; " + p.refineTransferRefusal(refused).Error()
	}
	return snapshot, nil
}

// refineTransferRefusal stops blaming the key for a refused transfer once queries with that key have succeeded.
func (p *Publisher) refineTransferRefusal(err error) error {
	if p.cfg.Transfer.Name != p.cfg.Key.Name {
		return err
	}
	if rcode, ok := errors.AsType[*RcodeError](err); ok {
		rcode.Unsigned = false
	}
	if sig, ok := errors.AsType[*TSIGError](err); ok {
		sig.Known = true
	}
	return err
}

// isTransferRefused includes BADKEY, which Knot DNS returns if an ACL denies a known key.
func isTransferRefused(err error) bool {
	if rcode, ok := errors.AsType[*RcodeError](err); ok {
		return isTransferRefusalRcode(rcode.Rcode)
	}
	sig, ok := errors.AsType[*TSIGError](err)
	return ok && sig.Code == mdns.RcodeBadKey
}

func isTransferRefusalRcode(rcode int) bool {
	return rcode == mdns.RcodeRefused || rcode == mdns.RcodeNotAuth || rcode == mdns.RcodeNotImplemented
}

// maxReadAttempts limits how often a zone is read if its serial keeps changing.
const maxReadAttempts = 3

func (p *Publisher) readByQueries(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	key := p.cfg.Key // selects the same view as updates
	if key.IsZero() {
		key = p.cfg.Transfer
	}
	r := &queryZoneReader{serverSession: p.newSession(zone, key)}
	defer r.close()
	before, err := r.querySOA(ctx)
	if err != nil {
		return dns.Snapshot{}, err
	}
	caveat := "quorate cannot find or delete obsolete DNS records, because it had to read DNS zone " + zone + " with individual queries " +
		"instead of a zone transfer"
	for try := 1; ; try++ {
		found, err := r.readNames(ctx, names)
		if err != nil {
			return dns.Snapshot{}, err
		}
		after, err := r.querySOA(ctx)
		if err != nil {
			return dns.Snapshot{}, err
		}
		found.addRecord(before) // the planner needs the apex to distinguish the zone's NS records from delegations
		snapshot := dns.Snapshot{Serial: before.Serial, Sets: found.sortedSets(), Unread: caveat}
		if r.anyRefused {
			snapshot.Unread += ". The server does not support ANY queries, so quorate cannot detect conflicting records of other types"
		}
		switch {
		case before.Serial == after.Serial:
			return snapshot, nil
		case try == maxReadAttempts:
			snapshot.Unread += ". The zone changed while it was being read"
			return snapshot, nil
		}
		before = after
	}
}

// queryZoneReader reads a zone with individual queries.
type queryZoneReader struct {
	*serverSession
	anyRefused bool // the server refuses ANY queries
}

func (r *queryZoneReader) querySOA(ctx context.Context) (*mdns.SOA, error) {
	replies, err := r.queryAll(ctx, []mdns.Question{{Name: r.zone, Qtype: mdns.TypeSOA, Qclass: mdns.ClassINET}})
	if err != nil {
		return nil, err
	}
	for _, rr := range replies[0].Answer {
		if soa, ok := rr.(*mdns.SOA); ok && replies[0].Authoritative && sameName(soa.Hdr.Name, r.zone) {
			return soa, nil
		}
	}
	return nil, fmt.Errorf("DNS server %s is not authoritative for zone %s. Specify the zone's primary server, and check that the zone "+
		"name matches that server's configuration", r.publisher.cfg.Server, r.zone)
}

func (r *queryZoneReader) readNames(ctx context.Context, names []string) (recordSetMap, error) {
	questions := r.questionsForNames(names)
	replies, err := r.queryAll(ctx, questions)
	if err != nil {
		return nil, err
	}
	all := recordSetMap{}
	for i, reply := range replies {
		if isRefusedANYQuery(reply, questions[i]) {
			r.anyRefused = true
			continue
		}
		if err := r.addReply(all, questions[i].Name, reply); err != nil {
			return nil, err
		}
	}
	if list := all.sortedSets(); slices.ContainsFunc(list, func(s dns.RecordSet) bool { return strings.HasPrefix(s.Name, "*.") }) {
		var synthesized map[recordSetKey]bool
		synthesized, err = r.findWildcardSynthesized(ctx, list)
		maps.DeleteFunc(all, func(key recordSetKey, _ *dns.RecordSet) bool { return synthesized[key] })
	}
	return all, err
}

// addReply collects the name's own records, or a DNAME or delegation above it (RFC 1034 §4.3.2).
func (r *queryZoneReader) addReply(found recordSetMap, name string, reply *mdns.Msg) error {
	if !reply.Authoritative {
		delegated := false
		for _, rr := range reply.Ns {
			if rr.Header().Rrtype == mdns.TypeNS && zoneContains(r.zone, rr.Header().Name) {
				found.addRecord(rr)
				delegated = true
			}
		}
		if !delegated {
			return fmt.Errorf("DNS server %s returned a non-authoritative response for %s: specify the zone's primary server",
				r.publisher.cfg.Server, name)
		}
		return nil
	}
	redirected := false
	for _, rr := range reply.Answer {
		if rr.Header().Rrtype == mdns.TypeDNAME && !sameName(rr.Header().Name, name) {
			found.addRecord(rr)
			redirected = true
		}
	}
	if !redirected {
		found.addAnswersForName(name, reply)
	}
	return nil
}

// questionsForNames returns sorted, unique questions for the names' records, their ownership records, and the wildcards, delegations and
// DNAMEs above them.
func (r *queryZoneReader) questionsForNames(names []string) []mdns.Question {
	seen := map[mdns.Question]bool{}
	add := func(name string, types ...uint16) {
		for _, t := range types {
			seen[mdns.Question{Name: name, Qtype: t, Qclass: mdns.ClassINET}] = true
		}
	}
	for _, name := range names {
		name = dns.Canonical(name)
		if !zoneContains(r.zone, name) {
			continue
		}
		add(name, mdns.TypeA, mdns.TypeAAAA, mdns.TypeSRV, mdns.TypePTR, mdns.TypeTXT, mdns.TypeNS, mdns.TypeANY)
		add(dns.Canonical(dns.OwnershipRecordName(name)), mdns.TypeTXT)
		for above := parentDomain(name); name != r.zone && zoneContains(r.zone, above); above = parentDomain(above) {
			add("*."+above, mdns.TypeA, mdns.TypeAAAA, mdns.TypeTXT, mdns.TypeANY)
			if above == r.zone {
				break
			}
			add(above, mdns.TypeNS, mdns.TypeDNAME)
		}
	}
	return slices.SortedFunc(maps.Keys(seen), func(a, b mdns.Question) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Qtype, b.Qtype))
	})
}

func parentDomain(name string) string {
	next, end := mdns.NextLabel(name, 0)
	if end {
		return "."
	}
	return name[next:]
}
