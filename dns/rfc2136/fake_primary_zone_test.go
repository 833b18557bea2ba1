package rfc2136_test

import (
	"maps"
	"slices"
	"strings"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// storedRRset has the records of one name and type, by recordIdentity.
type storedRRset map[string]mdns.RR

func (p *fakePrimary) addZoneLines(lines ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, line := range lines {
		rr, err := mdns.NewRR(line)
		if err != nil {
			p.t.Fatal(err)
		}
		p.storeRecord(rr)
	}
}

func (p *fakePrimary) storeRecord(rr mdns.RR) {
	name, rtype := dns.Canonical(rr.Header().Name), rr.Header().Rrtype
	if p.rrs[name] == nil {
		p.rrs[name] = map[uint16]storedRRset{}
	}
	if p.rrs[name][rtype] == nil {
		p.rrs[name][rtype] = storedRRset{}
	}
	p.rrs[name][rtype][recordIdentity(rr)] = rr
}

func (p *fakePrimary) zoneLinesAt(name string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var lines []string
	for _, rr := range p.recordsAt(name, mdns.TypeANY) {
		lines = append(lines, strings.Join(strings.Fields(rr.String())[1:], " "))
	}
	slices.Sort(lines)
	return lines
}

func recordIdentity(rr mdns.RR) string {
	rr = mdns.Copy(rr)
	rr.Header().Ttl, rr.Header().Class = 0, mdns.ClassINET
	rr.Header().Name = dns.Canonical(rr.Header().Name)
	return rr.String()
}

func (p *fakePrimary) recordsAt(name string, rtype uint16) []mdns.RR {
	var rrs []mdns.RR
	sets := p.rrs[dns.Canonical(name)]
	for _, storedType := range slices.Sorted(maps.Keys(sets)) {
		if rtype != mdns.TypeANY && rtype != storedType {
			continue
		}
		for _, id := range slices.Sorted(maps.Keys(sets[storedType])) {
			rrs = append(rrs, sets[storedType][id])
		}
	}
	return rrs
}

func (p *fakePrimary) soaRecord() mdns.RR {
	return &mdns.SOA{
		Hdr: mdns.RR_Header{Name: testZone, Rrtype: mdns.TypeSOA, Class: mdns.ClassINET, Ttl: 300},
		Ns:  "ns.example.net.", Mbox: "h.example.net.", Serial: p.serial, Refresh: 1, Retry: 1, Expire: 1, Minttl: 5,
	}
}

func (p *fakePrimary) buildReply(m, reply *mdns.Msg) {
	reply.Authoritative = true
	if m.Opcode == mdns.OpcodeUpdate {
		if len(m.Ns) > 0 {
			p.updates = append(p.updates, m)
		}
		reply.Rcode = p.processUpdate(m)
		return
	}
	q := m.Question[0]
	switch {
	case q.Qtype == mdns.TypeAXFR:
		reply.Answer = append(reply.Answer, p.soaRecord())
		for _, name := range slices.Sorted(maps.Keys(p.rrs)) {
			reply.Answer = append(reply.Answer, p.recordsAt(name, mdns.TypeANY)...)
		}
		reply.Answer = append(reply.Answer, p.soaRecord())
	case !strings.EqualFold(q.Name, testZone) && !strings.HasSuffix(strings.ToLower(q.Name), "."+testZone):
		reply.Rcode, reply.Authoritative = mdns.RcodeRefused, false
	case q.Qtype == mdns.TypeSOA && strings.EqualFold(q.Name, testZone):
		reply.Answer = []mdns.RR{p.soaRecord()}
	default:
		if reply.Answer = p.recordsAt(q.Name, q.Qtype); len(reply.Answer) == 0 {
			reply.Answer = p.recordsAt(q.Name, mdns.TypeCNAME)
		}
		if len(p.recordsAt(q.Name, mdns.TypeANY)) == 0 {
			reply.Rcode = mdns.RcodeNameError
			for _, rr := range p.recordsAt("*."+p.closestEncloser(q.Name), q.Qtype) {
				rr = mdns.Copy(rr)
				rr.Header().Name, reply.Rcode = q.Name, mdns.RcodeSuccess
				reply.Answer = append(reply.Answer, rr)
			}
		}
	}
}

// closestEncloser follows RFC 4592 §3.3.1.
func (p *fakePrimary) closestEncloser(name string) string {
	for name = dns.Canonical(name); ; {
		_, name, _ = strings.Cut(name, ".")
		exists := func(stored string) bool { return len(p.rrs[stored]) > 0 && dns.IsInZone(stored, name) }
		if name == "" || name == testZone || slices.ContainsFunc(slices.Collect(maps.Keys(p.rrs)), exists) {
			return name
		}
	}
}

// processUpdate implements RFC 2136 §3.2 and §3.4.
func (p *fakePrimary) processUpdate(m *mdns.Msg) int {
	if !strings.EqualFold(m.Question[0].Name, testZone) {
		return mdns.RcodeNotAuth
	}
	wanted := map[string][]string{}
	for _, rr := range m.Answer {
		h := rr.Header()
		stored := p.recordsAt(h.Name, h.Rrtype)
		switch {
		case h.Class == mdns.ClassNONE && len(stored) > 0 && h.Rrtype == mdns.TypeANY:
			return mdns.RcodeYXDomain
		case h.Class == mdns.ClassNONE && len(stored) > 0:
			return mdns.RcodeYXRrset
		case h.Class == mdns.ClassINET:
			key := dns.Canonical(h.Name) + " " + mdns.Type(h.Rrtype).String()
			wanted[key] = append(wanted[key], recordIdentity(rr))
		}
	}
	for key, want := range wanted {
		name, rtype, _ := strings.Cut(key, " ")
		var stored []string
		for _, rr := range p.recordsAt(name, mdns.StringToType[rtype]) {
			stored = append(stored, recordIdentity(rr))
		}
		slices.Sort(want)
		slices.Sort(stored)
		if !slices.Equal(want, stored) {
			return mdns.RcodeNXRrset
		}
	}
	for _, rr := range m.Ns {
		p.applyUpdateRecord(rr)
	}
	p.serial++
	return mdns.RcodeSuccess
}

func (p *fakePrimary) applyUpdateRecord(rr mdns.RR) {
	h := rr.Header()
	if h.Class == mdns.ClassANY {
		maps.DeleteFunc(p.rrs[dns.Canonical(h.Name)], func(rtype uint16, _ storedRRset) bool {
			return h.Rrtype == mdns.TypeANY || h.Rrtype == rtype
		})
		return
	}
	if h.Rrtype != mdns.TypeCNAME && len(p.rrs[dns.Canonical(h.Name)][mdns.TypeCNAME]) > 0 {
		return // silently ignored (§3.4.2.2)
	}
	p.storeRecord(rr)
}
