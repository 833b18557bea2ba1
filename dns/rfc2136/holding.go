package rfc2136

import (
	"context"
	"fmt"
	"slices"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

func (w *writer) holds(ctx context.Context, questions []mdns.Question) (holding, error) {
	replies, err := w.ask(ctx, questions)
	held := holding{sets{}, map[string]string{}}
	for i, reply := range replies {
		if !isRefusedAny(reply, questions[i]) {
			held.add(questions[i].Name, reply)
		}
	}
	return held, err
}

// holding holds the records that a server returned.
type holding struct {
	sets sets
	away map[string]string // name → description of the referral or non-authoritative response
}

// add records a reply. A non-authoritative one is a referral (RFC 1034 §4.3.2) or proves nothing.
func (h holding) add(name string, reply *mdns.Msg) {
	if !reply.Authoritative {
		h.away[dns.Canonical(name)] = "a non-authoritative response"
		for _, rr := range reply.Ns {
			if rr.Header().Rrtype == mdns.TypeNS {
				h.away[dns.Canonical(name)] = fmt.Sprintf("a delegation of %s to %s", rr.Header().Name, valueOf(rr))
			}
		}
		return
	}
	h.sets.addOwn(name, reply)
}

// values returns a set's sorted values.
func (h holding) values(name string, rtype dns.Type) []string {
	if set := h.sets[setKey{name, rtype}]; set != nil {
		return set.Values
	}
	return nil
}

// instead returns a set's values, or the delegation or CNAME in its place.
func (h holding) instead(c dns.Change) []string {
	if away := h.away[c.Name]; away != "" {
		return []string{away}
	}
	if alias := h.values(c.Name, dns.TypeCNAME); len(alias) > 0 && c.Type != dns.TypeCNAME {
		return typed(dns.TypeCNAME, alias)
	}
	return h.values(c.Name, c.Type)
}

// missing returns an error unless the results match the change's values and TTL.
func (h holding) missing(c dns.Change) error {
	found := h.instead(c)
	if len(c.After) == 0 && h.away[c.Name] == "" {
		found = h.values(c.Name, c.Type)
	}
	if !slices.Equal(found, c.After) {
		return &NotHeldError{Name: c.Name, Type: string(c.Type), Want: c.After, Found: found}
	}
	if len(found) == 0 {
		return nil
	}
	if ttl := h.sets[setKey{c.Name, c.Type}].TTL; ttl != c.TTL {
		return fmt.Errorf("%s %s: the server accepted the update (NOERROR), but stored TTL %ds instead of %ds. Check whether the server "+
			"limits TTLs", c.Name, c.Type, ttl, c.TTL)
	}
	return nil
}

// overtaken detects a write between our update and its verification: the ownership record has neither its old nor its new value. Other
// records could also differ because of a wildcard or a server policy.
func (it *item) overtaken(held holding) *dns.OvertakenError {
	for _, c := range it.changes {
		found := held.values(c.Name, c.Type)
		if c.Type == dns.TypeTXT && len(found) > 0 && !slices.Equal(found, c.Before) && !slices.Equal(found, c.After) {
			return &dns.OvertakenError{Change: c, Found: found}
		}
	}
	return nil
}

// conflict returns the first change whose prerequisite does not match the results.
func (it *item) conflict(held holding) *dns.ConflictError {
	for _, c := range it.changes {
		if found := held.instead(c); !slices.Equal(found, c.Before) {
			return &dns.ConflictError{Change: c, Found: found}
		}
	}
	if it.fresh {
		for _, set := range held.sets.list() {
			if set.Name == it.name {
				return &dns.ConflictError{Change: it.changes[0], Found: typed(set.Type, set.Values)}
			}
		}
	}
	return nil
}

func typed(rtype dns.Type, values []string) []string {
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = string(rtype) + " " + v
	}
	return texts
}

// synthesized finds the sets that are synthesised from a wildcard (RFC 4592 §2.2.1), which would make unused names look taken. It probes
// x.*.<name>: a wildcard that matches a missing name also matches everything below it, but nothing below an existing name or its own
// wildcard (§2.2.2, §3.3.1).
func (s *session) synthesized(ctx context.Context, found []dns.RecordSet) (map[setKey]bool, error) {
	var asked []dns.RecordSet
	var questions []mdns.Question
	for _, set := range found {
		code, ok := typeCode(set.Type)
		below := "x.*." + set.Name
		_, fits := mdns.IsDomainName(below)
		// NS, DNAME and SOA records always belong to their own name.
		if ok && fits && !slices.Contains([]uint16{mdns.TypeNS, mdns.TypeDNAME, mdns.TypeSOA}, code) {
			asked = append(asked, set)
			questions = append(questions, mdns.Question{Name: below, Qtype: code, Qclass: mdns.ClassINET})
		}
	}
	replies, err := s.ask(ctx, questions)
	made := map[setKey]bool{}
	for i, reply := range replies {
		below := sets{}
		below.addOwn(questions[i].Name, reply)
		set := below[setKey{questions[i].Name, asked[i].Type}]
		made[setKey{asked[i].Name, asked[i].Type}] = set != nil && slices.Equal(set.Values, asked[i].Values)
	}
	return made, err
}
