package rfc2136

import (
	"fmt"
	"math"
	"slices"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// encodedChangeSet is a change set as UPDATE records, with its delivery state.
type encodedChangeSet struct {
	index   int // position in the Apply call
	name    string
	fresh   bool
	changes []dns.Change // with canonical names and values

	prerequisites, deletes, adds []mdns.RR
	size                         int // upper bound of its size in a message, in bytes

	outcomeUnknown bool // the outcome of the last attempt is unknown
	maybeApplied   bool // the outcome of some attempt is unknown
}

// encodeChangeSet rejects changes that are outside the zone, or to names other than the set's own and its ownership record's.
func encodeChangeSet(zone string, index int, set dns.ChangeSet) (*encodedChangeSet, error) {
	it := &encodedChangeSet{index: index, name: dns.Canonical(set.Name), fresh: set.Fresh}
	for _, c := range set.Changes {
		c.Name = dns.Canonical(c.Name)
		if !set.CoversName(c.Name) {
			return nil, fmt.Errorf("internal error: the DNS update for %s includes a change to a different DNS name, %s. Report this "+
				"bug in quorate", set.Name, c.Name)
		}
		if err := dns.CheckNameIn(c.Name, zone); err != nil {
			return nil, err
		}
		if err := it.addChange(c); err != nil {
			return nil, err
		}
	}
	if it.fresh && len(it.changes) > 0 {
		it.prerequisites = append([]mdns.RR{absencePrerequisite(it.name, mdns.TypeANY)}, it.prerequisites...)
	}
	it.size = packedSize(zone, it)
	return it, nil
}

// addChange turns a change into prerequisites (RFC 2136 §2.4), deletions and additions (§2.5).
func (it *encodedChangeSet) addChange(c dns.Change) error {
	if c.TTL < 0 || c.TTL > math.MaxInt32 {
		return fmt.Errorf("internal error: the DNS change for %s %s has TTL %ds, which is out of range (RFC 2181 §8). Report this bug "+
			"in quorate", c.Name, c.Type, c.TTL)
	}
	if c.Action == dns.Delete {
		c.After = nil
	}
	existing, before, err := parseRecords(c.Name, c.Type, 0, c.Before)
	if err != nil {
		return err
	}
	added, after, err := parseRecords(c.Name, c.Type, c.TTL, c.After)
	if err != nil {
		return err
	}
	c.Before, c.After = before, after
	code, ok := recordTypeCode(c.Type)
	switch {
	case !ok:
		return fmt.Errorf("internal error: the DNS change for %s has unknown record type \"%s\". Report this bug in quorate", c.Name,
			c.Type)
	case c.Action == dns.Create && len(before) == 0 && len(after) > 0:
		it.requireAbsent(c.Name, code)
	case c.Action == dns.Update && len(before) > 0 && len(after) > 0, c.Action == dns.Delete && len(before) > 0:
		it.prerequisites = append(it.prerequisites, existing...)
		it.deletes = append(it.deletes, &mdns.ANY{Hdr: mdns.RR_Header{Name: c.Name, Rrtype: code, Class: mdns.ClassANY}})
	default:
		return fmt.Errorf("internal error: quorate generated the invalid DNS change \"%s %s %s\" (%d old and %d new record values), and "+
			"did not send it. Report this bug in quorate", c.Action, c.Name, c.Type, len(before), len(after))
	}
	it.adds = append(it.adds, added...)
	it.changes = append(it.changes, c)
	return nil
}

// requireAbsent requires that neither the set nor a CNAME exists at the name. With a CNAME, additions would be silently ignored (RFC 2136
// §3.4.2.2).
func (it *encodedChangeSet) requireAbsent(name string, code uint16) {
	if it.fresh && name == it.name {
		return // the whole name is already required to be absent
	}
	for _, code := range []uint16{code, mdns.TypeCNAME} {
		same := func(rr mdns.RR) bool { return rr.Header().Name == name && rr.Header().Rrtype == code }
		if !slices.ContainsFunc(it.prerequisites, same) {
			it.prerequisites = append(it.prerequisites, absencePrerequisite(name, code))
		}
	}
}

// absencePrerequisite requires that a set, or with type ANY a name, does not exist (RFC 2136 §2.4.3, §2.4.5).
func absencePrerequisite(name string, code uint16) mdns.RR {
	return &mdns.ANY{Hdr: mdns.RR_Header{Name: name, Rrtype: code, Class: mdns.ClassNONE}}
}

// newUpdateMessage combines change sets into one atomic UPDATE.
func newUpdateMessage(zone string, items []*encodedChangeSet) *mdns.Msg {
	m := new(mdns.Msg)
	m.SetUpdate(zone)
	m.Compress = true
	for _, it := range items {
		m.Answer = append(m.Answer, it.prerequisites...)
		m.Ns = append(m.Ns, it.deletes...)
	}
	for _, it := range items {
		m.Ns = append(m.Ns, it.adds...)
	}
	return m
}

// newVerificationMessage returns an UPDATE with only prerequisites. It succeeds if the change sets are applied and no delegation or DNAME
// hides their names.
func newVerificationMessage(zone string, items []*encodedChangeSet) *mdns.Msg {
	m := new(mdns.Msg)
	m.SetUpdate(zone)
	checked := map[string]bool{}
	for _, it := range items {
		for _, rr := range it.adds {
			rr = mdns.Copy(rr)
			rr.Header().Ttl = 0 // RFC 2136 §2.4.2
			m.Answer = append(m.Answer, rr)
		}
		for _, c := range it.changes {
			if code, _ := recordTypeCode(c.Type); len(c.After) == 0 {
				m.Answer = append(m.Answer, absencePrerequisite(c.Name, code))
			}
			for name := c.Name; !checked[name]; name = parentDomain(name) {
				checked[name] = true
				m.Answer = append(m.Answer, absencePrerequisite(name, mdns.TypeDNAME))
				if name == zone {
					break
				}
				m.Answer = append(m.Answer, absencePrerequisite(name, mdns.TypeNS))
			}
		}
	}
	return m
}

// packedSize returns the size of a change set in its own message. Name compression makes this an upper bound in a shared message.
func packedSize(zone string, it *encodedChangeSet) int {
	return newUpdateMessage(zone, []*encodedChangeSet{it}).Len() - emptyMessageSize(zone)
}

func emptyMessageSize(zone string) int { return newUpdateMessage(zone, nil).Len() }

// batcher packs change sets, in order, into messages of at most limit bytes. A larger change set is sent alone.
type batcher struct {
	emptySize, limit int
	send             func([]*encodedChangeSet)

	batch       []*encodedChangeSet
	size        int
	deferred    []*encodedChangeSet // change sets whose name was already sent
	countByName map[string]int
}

// add defers a second change set for the same name, because concurrent messages can be processed in any order.
func (p *batcher) add(it *encodedChangeSet) {
	if p.countByName[it.name]++; p.countByName[it.name] > 1 {
		p.deferred = append(p.deferred, it)
		return
	}
	if len(p.batch) > 0 && p.size+it.size > p.limit {
		p.flush()
	}
	p.batch = append(p.batch, it)
	p.size += it.size
}

func (p *batcher) flush() {
	if len(p.batch) > 0 {
		p.send(p.batch)
	}
	p.batch, p.size = nil, p.emptySize
}

// takeDeferred returns the deferred change sets, which the caller must add again.
func (p *batcher) takeDeferred() []*encodedChangeSet {
	deferred := p.deferred
	p.deferred, p.countByName = nil, map[string]int{}
	return deferred
}
