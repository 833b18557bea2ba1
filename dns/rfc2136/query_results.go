package rfc2136

import (
	"context"
	"fmt"
	"slices"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

func (w *updater) queryRecords(ctx context.Context, questions []mdns.Question) (queryResults, error) {
	replies, err := w.queryAll(ctx, questions)
	stored := queryResults{recordSetMap{}, map[string]string{}}
	for i, reply := range replies {
		if !isRefusedANYQuery(reply, questions[i]) {
			stored.addReply(questions[i].Name, reply)
		}
	}
	return stored, err
}

// queryResults holds the records that a server returned.
type queryResults struct {
	sets             recordSetMap
	nonAuthoritative map[string]string // name → description of the referral or non-authoritative response
}

// addReply records a reply. A non-authoritative one is a referral (RFC 1034 §4.3.2) or proves nothing.
func (h queryResults) addReply(name string, reply *mdns.Msg) {
	if !reply.Authoritative {
		h.nonAuthoritative[dns.Canonical(name)] = "a non-authoritative response"
		for _, rr := range reply.Ns {
			if rr.Header().Rrtype == mdns.TypeNS {
				h.nonAuthoritative[dns.Canonical(name)] = fmt.Sprintf("a delegation of %s to %s", rr.Header().Name, canonicalRData(rr))
			}
		}
		return
	}
	h.sets.addAnswersForName(name, reply)
}

// valuesAt returns a set's sorted values.
func (h queryResults) valuesAt(name string, rtype dns.Type) []string {
	if set := h.sets[recordSetKey{name, rtype}]; set != nil {
		return set.Values
	}
	return nil
}

// effectiveValues returns a set's values, or the delegation or CNAME in its place.
func (h queryResults) effectiveValues(c dns.Change) []string {
	if referral := h.nonAuthoritative[c.Name]; referral != "" {
		return []string{referral}
	}
	if alias := h.valuesAt(c.Name, dns.TypeCNAME); len(alias) > 0 && c.Type != dns.TypeCNAME {
		return prefixWithType(dns.TypeCNAME, alias)
	}
	return h.valuesAt(c.Name, c.Type)
}

// checkApplied returns an error unless the results match the change's values and TTL.
func (h queryResults) checkApplied(c dns.Change) error {
	found := h.effectiveValues(c)
	if len(c.After) == 0 && h.nonAuthoritative[c.Name] == "" {
		found = h.valuesAt(c.Name, c.Type)
	}
	if !slices.Equal(found, c.After) {
		return &NotStoredError{Name: c.Name, Type: string(c.Type), Want: c.After, Found: found}
	}
	if len(found) == 0 {
		return nil
	}
	if ttl := h.sets[recordSetKey{c.Name, c.Type}].TTL; ttl != c.TTL {
		return fmt.Errorf("%s %s: the server accepted the update (NOERROR), but stored TTL %ds instead of %ds. Check whether the server "+
			"limits TTLs", c.Name, c.Type, ttl, c.TTL)
	}
	return nil
}

// findConcurrentUpdate detects a write between our update and its verification: the ownership record has neither its old nor its new
// value. Other records could also differ because of a wildcard or a server policy.
func (it *encodedChangeSet) findConcurrentUpdate(stored queryResults) *dns.ConcurrentUpdateError {
	for _, c := range it.changes {
		found := stored.valuesAt(c.Name, c.Type)
		if c.Type == dns.TypeTXT && len(found) > 0 && !slices.Equal(found, c.Before) && !slices.Equal(found, c.After) {
			return &dns.ConcurrentUpdateError{Change: c, Found: found}
		}
	}
	return nil
}

// findConflict returns the first change whose prerequisite does not match the results.
func (it *encodedChangeSet) findConflict(stored queryResults) *dns.ConflictError {
	for _, c := range it.changes {
		if found := stored.effectiveValues(c); !slices.Equal(found, c.Before) {
			return &dns.ConflictError{Change: c, Found: found}
		}
	}
	if it.fresh {
		for _, set := range stored.sets.sortedSets() {
			if set.Name == it.name {
				return &dns.ConflictError{Change: it.changes[0], Found: prefixWithType(set.Type, set.Values)}
			}
		}
	}
	return nil
}

func prefixWithType(rtype dns.Type, values []string) []string {
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = string(rtype) + " " + v
	}
	return texts
}

// findWildcardSynthesized finds the sets that are synthesised from a wildcard (RFC 4592 §2.2.1), which would make unused names look
// taken. It probes x.*.<name>: a wildcard that matches a missing name also matches everything below it, but nothing below an existing
// name or its own wildcard (§2.2.2, §3.3.1).
func (s *serverSession) findWildcardSynthesized(ctx context.Context, found []dns.RecordSet) (map[recordSetKey]bool, error) {
	var probed []dns.RecordSet
	var questions []mdns.Question
	for _, set := range found {
		code, ok := recordTypeCode(set.Type)
		below := "x.*." + set.Name
		_, fits := mdns.IsDomainName(below)
		// NS, DNAME and SOA records always belong to their own name.
		if ok && fits && !slices.Contains([]uint16{mdns.TypeNS, mdns.TypeDNAME, mdns.TypeSOA}, code) {
			probed = append(probed, set)
			questions = append(questions, mdns.Question{Name: below, Qtype: code, Qclass: mdns.ClassINET})
		}
	}
	replies, err := s.queryAll(ctx, questions)
	synthesized := map[recordSetKey]bool{}
	for i, reply := range replies {
		below := recordSetMap{}
		below.addAnswersForName(questions[i].Name, reply)
		set := below[recordSetKey{questions[i].Name, probed[i].Type}]
		synthesized[recordSetKey{probed[i].Name, probed[i].Type}] = set != nil && slices.Equal(set.Values, probed[i].Values)
	}
	return synthesized, err
}
