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
// delegations that affect them, and explains the limits in Snapshot.Blind. Answers synthesised from wildcards are omitted.
func (p *Publisher) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	zone, err := p.zone("read", zone)
	if err != nil {
		return dns.Snapshot{}, err
	}
	if ctx.Err() != nil {
		return dns.Snapshot{}, fmt.Errorf("reading DNS zone %s: %w", zone, context.Cause(ctx))
	}
	var refused error
	if !p.cfg.Blind {
		var snapshot dns.Snapshot
		if snapshot, err = p.transfer(ctx, zone); err == nil || !isRefusal(err) {
			return snapshot, err
		}
		refused = err
	}
	snapshot, err := p.query(ctx, zone, names)
	if err != nil {
		return dns.Snapshot{}, err // this also explains the refused transfer: a wrong zone or key
	}
	if refused != nil {
		snapshot.Blind += "; " + p.refusal(refused).Error()
	}
	return snapshot, nil
}

// refusal stops blaming the key for a refused transfer once queries with that key have succeeded.
func (p *Publisher) refusal(err error) error {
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

// isRefusal includes BADKEY, which Knot DNS returns if an ACL denies a known key.
func isRefusal(err error) bool {
	if rcode, ok := errors.AsType[*RcodeError](err); ok {
		return refusesTransfer(rcode.Rcode)
	}
	sig, ok := errors.AsType[*TSIGError](err)
	return ok && sig.Code == mdns.RcodeBadKey
}

func refusesTransfer(rcode int) bool {
	return rcode == mdns.RcodeRefused || rcode == mdns.RcodeNotAuth || rcode == mdns.RcodeNotImplemented
}

// rereadings limits how often a zone is read if its serial keeps changing.
const rereadings = 3

func (p *Publisher) query(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	key := p.cfg.Key // selects the same view as updates
	if key.IsZero() {
		key = p.cfg.Transfer
	}
	r := &asker{session: p.session(zone, key)}
	defer r.close()
	before, err := r.soa(ctx)
	if err != nil {
		return dns.Snapshot{}, err
	}
	blind := "quorate cannot find or delete obsolete DNS records, because it had to read DNS zone " + zone + " with individual queries " +
		"instead of a zone transfer"
	for try := 1; ; try++ {
		found, err := r.read(ctx, names)
		if err != nil {
			return dns.Snapshot{}, err
		}
		after, err := r.soa(ctx)
		if err != nil {
			return dns.Snapshot{}, err
		}
		found.add(before) // the planner needs the apex to distinguish the zone's NS records from delegations
		snapshot := dns.Snapshot{Serial: before.Serial, Sets: found.list(), Blind: blind}
		if r.noAny {
			snapshot.Blind += ". The server does not support ANY queries, so quorate cannot detect conflicting records of other types"
		}
		switch {
		case before.Serial == after.Serial:
			return snapshot, nil
		case try == rereadings:
			snapshot.Blind += ". The zone changed while it was being read"
			return snapshot, nil
		}
		before = after
	}
}

// asker reads a zone with individual queries.
type asker struct {
	*session
	noAny bool // the server refuses ANY queries
}

func (r *asker) soa(ctx context.Context) (*mdns.SOA, error) {
	replies, err := r.ask(ctx, []mdns.Question{{Name: r.zone, Qtype: mdns.TypeSOA, Qclass: mdns.ClassINET}})
	if err != nil {
		return nil, err
	}
	for _, rr := range replies[0].Answer {
		if soa, ok := rr.(*mdns.SOA); ok && replies[0].Authoritative && sameName(soa.Hdr.Name, r.zone) {
			return soa, nil
		}
	}
	return nil, fmt.Errorf("DNS server %s is not authoritative for zone %s. Specify the zone's primary server, and check that the zone "+
		"name matches that server's configuration", r.p.cfg.Server, r.zone)
}

func (r *asker) read(ctx context.Context, names []string) (sets, error) {
	questions := r.questions(names)
	replies, err := r.ask(ctx, questions)
	if err != nil {
		return nil, err
	}
	all := sets{}
	for i, reply := range replies {
		if isRefusedAny(reply, questions[i]) {
			r.noAny = true
			continue
		}
		if err := r.add(all, questions[i].Name, reply); err != nil {
			return nil, err
		}
	}
	if list := all.list(); slices.ContainsFunc(list, func(s dns.RecordSet) bool { return strings.HasPrefix(s.Name, "*.") }) {
		var made map[setKey]bool
		made, err = r.synthesized(ctx, list)
		maps.DeleteFunc(all, func(key setKey, _ *dns.RecordSet) bool { return made[key] })
	}
	return all, err
}

// add collects the name's own records, or a DNAME or delegation above it (RFC 1034 §4.3.2).
func (r *asker) add(found sets, name string, reply *mdns.Msg) error {
	if !reply.Authoritative {
		cut := false
		for _, rr := range reply.Ns {
			if rr.Header().Rrtype == mdns.TypeNS && within(r.zone, rr.Header().Name) {
				found.add(rr)
				cut = true
			}
		}
		if !cut {
			return fmt.Errorf("DNS server %s returned a non-authoritative response for %s: specify the zone's primary server",
				r.p.cfg.Server, name)
		}
		return nil
	}
	redirected := false
	for _, rr := range reply.Answer {
		if rr.Header().Rrtype == mdns.TypeDNAME && !sameName(rr.Header().Name, name) {
			found.add(rr)
			redirected = true
		}
	}
	if !redirected {
		found.addOwn(name, reply)
	}
	return nil
}

// questions returns sorted, unique questions for the names' records, their ownership records, and the wildcards, delegations and DNAMEs
// above them.
func (r *asker) questions(names []string) []mdns.Question {
	seen := map[mdns.Question]bool{}
	add := func(name string, types ...uint16) {
		for _, t := range types {
			seen[mdns.Question{Name: name, Qtype: t, Qclass: mdns.ClassINET}] = true
		}
	}
	for _, name := range names {
		name = dns.Canonical(name)
		if !within(r.zone, name) {
			continue
		}
		add(name, mdns.TypeA, mdns.TypeAAAA, mdns.TypeSRV, mdns.TypePTR, mdns.TypeTXT, mdns.TypeNS, mdns.TypeANY)
		add(dns.Canonical(dns.OwnerName(name)), mdns.TypeTXT)
		for above := parent(name); name != r.zone && within(r.zone, above); above = parent(above) {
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

func parent(name string) string {
	next, end := mdns.NextLabel(name, 0)
	if end {
		return "."
	}
	return name[next:]
}
