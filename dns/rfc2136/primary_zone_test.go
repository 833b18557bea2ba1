package rfc2136_test

import (
	"maps"
	"slices"
	"strings"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

func (p *primary) hold(lines ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, line := range lines {
		rr, err := mdns.NewRR(line)
		if err != nil {
			p.t.Fatal(err)
		}
		p.put(rr)
	}
}

func (p *primary) put(rr mdns.RR) {
	name := dns.Canonical(rr.Header().Name)
	if p.rrs[name] == nil {
		p.rrs[name] = map[string]mdns.RR{}
	}
	p.rrs[name][ident(rr)] = rr
}

func (p *primary) holds(name string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var lines []string
	for _, rr := range p.at(name, mdns.TypeANY) {
		lines = append(lines, strings.Join(strings.Fields(rr.String())[1:], " "))
	}
	slices.Sort(lines)
	return lines
}

func ident(rr mdns.RR) string {
	rr = mdns.Copy(rr)
	rr.Header().Ttl, rr.Header().Class = 0, mdns.ClassINET
	rr.Header().Name = dns.Canonical(rr.Header().Name)
	return rr.String()
}

func (p *primary) at(name string, rtype uint16) []mdns.RR {
	var rrs []mdns.RR
	held := p.rrs[dns.Canonical(name)]
	for _, id := range slices.Sorted(maps.Keys(held)) {
		if rr := held[id]; rtype == mdns.TypeANY || rr.Header().Rrtype == rtype {
			rrs = append(rrs, rr)
		}
	}
	return rrs
}

func (p *primary) soa() mdns.RR {
	return &mdns.SOA{
		Hdr: mdns.RR_Header{Name: origin, Rrtype: mdns.TypeSOA, Class: mdns.ClassINET, Ttl: 300},
		Ns:  "ns.example.net.", Mbox: "h.example.net.", Serial: p.serial, Refresh: 1, Retry: 1, Expire: 1, Minttl: 5,
	}
}

func (p *primary) answer(m, reply *mdns.Msg) {
	reply.Authoritative = true
	if m.Opcode == mdns.OpcodeUpdate {
		if len(m.Ns) > 0 {
			p.updates = append(p.updates, m)
		}
		reply.Rcode = p.update(m)
		return
	}
	q := m.Question[0]
	switch {
	case q.Qtype == mdns.TypeAXFR:
		reply.Answer = append(reply.Answer, p.soa())
		for _, name := range slices.Sorted(maps.Keys(p.rrs)) {
			reply.Answer = append(reply.Answer, p.at(name, mdns.TypeANY)...)
		}
		reply.Answer = append(reply.Answer, p.soa())
	case !strings.EqualFold(q.Name, origin) && !strings.HasSuffix(strings.ToLower(q.Name), "."+origin):
		reply.Rcode, reply.Authoritative = mdns.RcodeRefused, false
	case q.Qtype == mdns.TypeSOA && strings.EqualFold(q.Name, origin):
		reply.Answer = []mdns.RR{p.soa()}
	default:
		if reply.Answer = p.at(q.Name, q.Qtype); len(reply.Answer) == 0 {
			reply.Answer = p.at(q.Name, mdns.TypeCNAME)
		}
		if len(p.at(q.Name, mdns.TypeANY)) == 0 {
			reply.Rcode = mdns.RcodeNameError
			for _, rr := range p.at("*."+p.encloser(q.Name), q.Qtype) {
				rr = mdns.Copy(rr)
				rr.Header().Name, reply.Rcode = q.Name, mdns.RcodeSuccess
				reply.Answer = append(reply.Answer, rr)
			}
		}
	}
}

// encloser follows RFC 4592 §3.3.1.
func (p *primary) encloser(name string) string {
	for name = dns.Canonical(name); ; {
		_, name, _ = strings.Cut(name, ".")
		exists := func(held string) bool { return len(p.rrs[held]) > 0 && dns.Within(held, name) }
		if name == "" || name == origin || slices.ContainsFunc(slices.Collect(maps.Keys(p.rrs)), exists) {
			return name
		}
	}
}

// update implements RFC 2136 §3.2 and §3.4.
func (p *primary) update(m *mdns.Msg) int {
	if !strings.EqualFold(m.Question[0].Name, origin) {
		return mdns.RcodeNotAuth
	}
	wanted := map[string][]string{}
	for _, rr := range m.Answer {
		h := rr.Header()
		held := p.at(h.Name, h.Rrtype)
		switch {
		case h.Class == mdns.ClassNONE && len(held) > 0 && h.Rrtype == mdns.TypeANY:
			return mdns.RcodeYXDomain
		case h.Class == mdns.ClassNONE && len(held) > 0:
			return mdns.RcodeYXRrset
		case h.Class == mdns.ClassINET:
			key := dns.Canonical(h.Name) + " " + mdns.Type(h.Rrtype).String()
			wanted[key] = append(wanted[key], ident(rr))
		}
	}
	for key, want := range wanted {
		name, rtype, _ := strings.Cut(key, " ")
		var held []string
		for _, rr := range p.at(name, mdns.StringToType[rtype]) {
			held = append(held, ident(rr))
		}
		slices.Sort(want)
		slices.Sort(held)
		if !slices.Equal(want, held) {
			return mdns.RcodeNXRrset
		}
	}
	for _, rr := range m.Ns {
		p.change(rr)
	}
	p.serial++
	return mdns.RcodeSuccess
}

func (p *primary) change(rr mdns.RR) {
	h := rr.Header()
	if h.Class == mdns.ClassANY {
		for _, old := range p.at(h.Name, h.Rrtype) {
			delete(p.rrs[dns.Canonical(h.Name)], ident(old))
		}
		return
	}
	if h.Rrtype != mdns.TypeCNAME && len(p.at(h.Name, mdns.TypeCNAME)) > 0 {
		return // silently ignored (§3.4.2.2)
	}
	p.put(rr)
}
