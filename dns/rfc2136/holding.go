package rfc2136

import (
	"context"
	"fmt"
	"slices"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// holds is what the server answers.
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

// holding is what a server holds at names.
type holding struct {
	sets sets
	away map[string]string // by name, where the server does not speak for it: the delegation that it tells of, if any
}

// add takes up an answer. One without authority is a referral (RFC 1034 §4.3.2), or proves nothing.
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

// values are those of a set, sorted.
func (h holding) values(name string, rtype dns.Type) []string {
	if set := h.sets[setKey{name, rtype}]; set != nil {
		return set.Values
	}
	return nil
}

// instead is what is where a set should be: its values, an alias, a delegation.
func (h holding) instead(c dns.Change) []string {
	if away := h.away[c.Name]; away != "" {
		return []string{away}
	}
	if alias := h.values(c.Name, dns.TypeCNAME); len(alias) > 0 && c.Type != dns.TypeCNAME {
		return typed(dns.TypeCNAME, alias)
	}
	return h.values(c.Name, c.Type)
}

// missing tells what is there instead of what a change makes; nil: the change is true.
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

// overtaken is of a change set that was made, and then changed by another writer before it was proven: the ownership records a state
// that was neither before nor after. The records themselves do not tell that from a wildcard or a policy of the server.
func (it *item) overtaken(held holding) *dns.OvertakenError {
	for _, c := range it.changes {
		found := held.values(c.Name, c.Type)
		if c.Type == dns.TypeTXT && len(found) > 0 && !slices.Equal(found, c.Before) && !slices.Equal(found, c.After) {
			return &dns.OvertakenError{Change: c, Found: found}
		}
	}
	return nil
}

// conflict is the first change that the zone is no longer as it was planned on.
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

// synthesized are the sets that a wildcard makes up for names without any (RFC 4592 §2.2.1): the answers look the same,
// and whoever plans on them finds somebody's records at names that are free. What a wildcard answers for a missing name
// it answers for everything below that as well, but for nothing below a name that exists, or below an asterisk there
// (§2.2.2, §3.3.1).
func (s *session) synthesized(ctx context.Context, found []dns.RecordSet) (map[setKey]bool, error) {
	var asked []dns.RecordSet
	var questions []mdns.Question
	for _, set := range found {
		code, ok := typeCode(set.Type)
		below := "x.*." + set.Name
		_, fits := mdns.IsDomainName(below)
		// which tell of the name that they stand at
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
