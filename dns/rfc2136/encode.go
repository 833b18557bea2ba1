package rfc2136

import (
	"fmt"
	"math"
	"slices"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// item is a change set as UPDATE records, with its delivery state.
type item struct {
	at      int // position in the Apply call
	name    string
	fresh   bool
	changes []dns.Change // with canonical names and values

	prerequisites, deletes, adds []mdns.RR
	size                         int // upper bound of its size in a message, in bytes

	unknown bool // the outcome of the last attempt is unknown
	lost    bool // the outcome of some attempt is unknown
}

// encode rejects changes that are outside the zone, or to names other than the set's own and its ownership record's.
func encode(zone string, at int, set dns.ChangeSet) (*item, error) {
	it := &item{at: at, name: dns.Canonical(set.Name), fresh: set.Fresh}
	for _, c := range set.Changes {
		c.Name = dns.Canonical(c.Name)
		if !set.Belongs(c.Name) {
			return nil, fmt.Errorf("internal error: the DNS update for %s includes a change to a different DNS name, %s. Report this "+
				"bug in quorate", set.Name, c.Name)
		}
		if err := dns.CheckNameIn(c.Name, zone); err != nil {
			return nil, err
		}
		if err := it.add(c); err != nil {
			return nil, err
		}
	}
	if it.fresh && len(it.changes) > 0 {
		it.prerequisites = append([]mdns.RR{absent(it.name, mdns.TypeANY)}, it.prerequisites...)
	}
	it.size = packedSize(zone, it)
	return it, nil
}

// add turns a change into prerequisites (RFC 2136 §2.4), deletions and additions (§2.5).
func (it *item) add(c dns.Change) error {
	if c.TTL < 0 || c.TTL > math.MaxInt32 {
		return fmt.Errorf("internal error: the DNS change for %s %s has TTL %ds, which is out of range (RFC 2181 §8). Report this bug "+
			"in quorate", c.Name, c.Type, c.TTL)
	}
	if c.Action == dns.Delete {
		c.After = nil
	}
	held, before, err := recordsOf(c.Name, c.Type, 0, c.Before)
	if err != nil {
		return err
	}
	added, after, err := recordsOf(c.Name, c.Type, c.TTL, c.After)
	if err != nil {
		return err
	}
	c.Before, c.After = before, after
	code, ok := typeCode(c.Type)
	switch {
	case !ok:
		return fmt.Errorf("internal error: the DNS change for %s has unknown record type \"%s\". Report this bug in quorate", c.Name,
			c.Type)
	case c.Action == dns.Create && len(before) == 0 && len(after) > 0:
		it.mustBeAbsent(c.Name, code)
	case c.Action == dns.Update && len(before) > 0 && len(after) > 0, c.Action == dns.Delete && len(before) > 0:
		it.prerequisites = append(it.prerequisites, held...)
		it.deletes = append(it.deletes, &mdns.ANY{Hdr: mdns.RR_Header{Name: c.Name, Rrtype: code, Class: mdns.ClassANY}})
	default:
		return fmt.Errorf("internal error: quorate generated the invalid DNS change \"%s %s %s\" (%d old and %d new record values), and "+
			"did not send it. Report this bug in quorate", c.Action, c.Name, c.Type, len(before), len(after))
	}
	it.adds = append(it.adds, added...)
	it.changes = append(it.changes, c)
	return nil
}

// mustBeAbsent requires that neither the set nor a CNAME exists at the name. With a CNAME, additions would be silently ignored (RFC 2136
// §3.4.2.2).
func (it *item) mustBeAbsent(name string, code uint16) {
	if it.fresh && name == it.name {
		return // the whole name is already required to be absent
	}
	for _, code := range []uint16{code, mdns.TypeCNAME} {
		same := func(rr mdns.RR) bool { return rr.Header().Name == name && rr.Header().Rrtype == code }
		if !slices.ContainsFunc(it.prerequisites, same) {
			it.prerequisites = append(it.prerequisites, absent(name, code))
		}
	}
}

// absent requires that a set, or with type ANY a name, does not exist (RFC 2136 §2.4.3, §2.4.5).
func absent(name string, code uint16) mdns.RR {
	return &mdns.ANY{Hdr: mdns.RR_Header{Name: name, Rrtype: code, Class: mdns.ClassNONE}}
}

// message combines change sets into one atomic UPDATE.
func message(zone string, items []*item) *mdns.Msg {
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

// expectation returns an UPDATE with only prerequisites. It succeeds if the change sets are applied and no delegation or DNAME hides
// their names.
func expectation(zone string, items []*item) *mdns.Msg {
	m := new(mdns.Msg)
	m.SetUpdate(zone)
	spoken := map[string]bool{}
	for _, it := range items {
		for _, rr := range it.adds {
			rr = mdns.Copy(rr)
			rr.Header().Ttl = 0 // RFC 2136 §2.4.2
			m.Answer = append(m.Answer, rr)
		}
		for _, c := range it.changes {
			if code, _ := typeCode(c.Type); len(c.After) == 0 {
				m.Answer = append(m.Answer, absent(c.Name, code))
			}
			for name := c.Name; !spoken[name]; name = parent(name) {
				spoken[name] = true
				m.Answer = append(m.Answer, absent(name, mdns.TypeDNAME))
				if name == zone {
					break
				}
				m.Answer = append(m.Answer, absent(name, mdns.TypeNS))
			}
		}
	}
	return m
}

// packedSize returns the size of a change set in its own message. Name compression makes this an upper bound in a shared message.
func packedSize(zone string, it *item) int {
	return message(zone, []*item{it}).Len() - emptySize(zone)
}

func emptySize(zone string) int { return message(zone, nil).Len() }

// packer packs change sets, in order, into messages of at most limit bytes. A larger change set is sent alone.
type packer struct {
	empty, limit int
	send         func([]*item)

	batch []*item
	size  int
	again []*item // change sets whose name was already sent
	names map[string]int
}

// add defers a second change set for the same name, because concurrent messages can be processed in any order.
func (p *packer) add(it *item) {
	if p.names[it.name]++; p.names[it.name] > 1 {
		p.again = append(p.again, it)
		return
	}
	if len(p.batch) > 0 && p.size+it.size > p.limit {
		p.flush()
	}
	p.batch = append(p.batch, it)
	p.size += it.size
}

func (p *packer) flush() {
	if len(p.batch) > 0 {
		p.send(p.batch)
	}
	p.batch, p.size = nil, p.empty
}

// waiting returns the deferred change sets, which the caller must add again.
func (p *packer) waiting() []*item {
	again := p.again
	p.again, p.names = nil, map[string]int{}
	return again
}
