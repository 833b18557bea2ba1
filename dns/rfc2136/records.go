package rfc2136

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
)

// recordSetKey identifies a record set by canonical name and type.
type recordSetKey struct {
	name  string
	rtype dns.Type
}

// parseRecords returns a set's records and their canonical values, sorted and deduplicated.
func parseRecords(name string, rtype dns.Type, ttl int, values []string) ([]mdns.RR, []string, error) {
	rrs := make(map[string]mdns.RR, len(values))
	texts := make([]string, 0, len(values))
	for _, v := range values {
		rr, err := parseRecord(name, rtype, ttl, v)
		if err != nil {
			return nil, nil, err
		}
		text := canonicalRData(rr)
		if rrs[text] == nil {
			rrs[text], texts = rr, append(texts, text)
		}
	}
	slices.Sort(texts)
	sorted := lists.Map(texts, func(text string) mdns.RR { return rrs[text] })
	return sorted, texts, nil
}

func parseRecord(name string, rtype dns.Type, ttl int, value string) (mdns.RR, error) {
	code, ok := recordTypeCode(rtype)
	if !ok {
		return nil, fmt.Errorf("internal error: the DNS change for %s has unknown record type \"%s\". Report this bug in quorate", name,
			rtype)
	}
	if rr := parseSimpleRecord(name, code, ttl, value); rr != nil {
		return rr, nil
	}
	if strings.ContainsAny(value, "\r\n") {
		return nil, fmt.Errorf("%s %s: value %q contains a line break", name, rtype, value)
	}
	rr, err := mdns.NewRR(fmt.Sprintf("%s %d IN %s %s", name, ttl, rtype, value))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s %s: value %q is not valid for this record type: %w", name, rtype, value, err)
	case rr == nil || rr.Header().Rrtype != code:
		return nil, fmt.Errorf("%s %s: value %q is not valid for this record type", name, rtype, value)
	}
	return rr, nil
}

// parseSimpleRecord is a fast path for addresses and unescaped TXT values, because the library's zone file parser is slow. It returns nil
// for anything else.
func parseSimpleRecord(name string, code uint16, ttl int, value string) mdns.RR {
	header := mdns.RR_Header{Name: name, Rrtype: code, Class: mdns.ClassINET, Ttl: uint32(ttl)}
	if code == mdns.TypeTXT {
		if n := len(value); n >= 2 && n <= 257 && value[0] == '"' && value[n-1] == '"' && needsNoEscaping(value[1:n-1]) {
			return &mdns.TXT{Hdr: header, Txt: []string{value[1 : n-1]}}
		}
		return nil
	}
	ip, err := netip.ParseAddr(value)
	switch {
	case err != nil || ip.Zone() != "":
		return nil
	case code == mdns.TypeA && ip.Is4():
		return &mdns.A{Hdr: header, A: ip.AsSlice()}
	case code == mdns.TypeAAAA && ip.Is6() && !ip.Is4In6():
		return &mdns.AAAA{Hdr: header, AAAA: ip.AsSlice()}
	}
	return nil
}

// needsNoEscaping follows RFC 1035 §5.1.
func needsNoEscaping(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

// recordTypeCode also accepts the form TYPE123 (RFC 3597 §5).
func recordTypeCode(t dns.Type) (uint16, bool) {
	if code, ok := mdns.StringToType[strings.ToUpper(string(t))]; ok {
		return code, true
	}
	var code uint16
	_, err := fmt.Sscanf(strings.ToUpper(string(t)), "TYPE%d", &code)
	return code, err == nil
}

func recordType(rr mdns.RR) dns.Type { return dns.Type(mdns.Type(rr.Header().Rrtype).String()) }

// canonicalRData returns a record's value for dns.RecordSet, with names in lower case. It may modify rr.
func canonicalRData(rr mdns.RR) string {
	switch rr := rr.(type) {
	case *mdns.A:
		return rr.A.String()
	case *mdns.TXT:
		if len(rr.Txt) == 1 && needsNoEscaping(rr.Txt[0]) {
			return `"` + rr.Txt[0] + `"`
		}
	case *mdns.SRV:
		rr.Target = mdns.CanonicalName(rr.Target)
	case *mdns.PTR:
		rr.Ptr = mdns.CanonicalName(rr.Ptr)
	case *mdns.CNAME:
		rr.Target = mdns.CanonicalName(rr.Target)
	case *mdns.DNAME:
		rr.Target = mdns.CanonicalName(rr.Target)
	case *mdns.NS:
		rr.Ns = mdns.CanonicalName(rr.Ns)
	case *mdns.MX:
		rr.Mx = mdns.CanonicalName(rr.Mx)
	case *mdns.SOA:
		rr.Ns, rr.Mbox = mdns.CanonicalName(rr.Ns), mdns.CanonicalName(rr.Mbox)
	case *mdns.RFC3597:
		return fmt.Sprintf(`\# %d %s`, len(rr.Rdata)/2, rr.Rdata)
	}
	return strings.TrimPrefix(rr.String(), rr.Header().String())
}

// recordSetMap groups records into sets with sorted, unique values.
type recordSetMap map[recordSetKey]*dns.RecordSet

// addRecord ignores server-generated DNSSEC records.
func (s recordSetMap) addRecord(rr mdns.RR) {
	if rr.Header().Class != mdns.ClassINET || isDNSSECType(rr.Header().Rrtype) {
		return
	}
	if h, ok := rr.(*mdns.HINFO); ok && h.Cpu == "RFC8482" { // a placeholder answer to ANY (RFC 8482 §4.2)
		return
	}
	key := recordSetKey{dns.Canonical(rr.Header().Name), recordType(rr)}
	set := s[key]
	if set == nil {
		set = &dns.RecordSet{Name: key.name, Type: key.rtype, TTL: int(rr.Header().Ttl)}
		s[key] = set
	}
	set.TTL = min(set.TTL, int(rr.Header().Ttl)) // one TTL per set (RFC 2181 §5.2)
	value := canonicalRData(rr)
	if i, known := slices.BinarySearch(set.Values, value); !known {
		set.Values = slices.Insert(set.Values, i, value)
	}
}

// addAnswersForName ignores the records of CNAME targets.
func (s recordSetMap) addAnswersForName(name string, reply *mdns.Msg) {
	for _, rr := range reply.Answer {
		if sameName(rr.Header().Name, name) {
			s.addRecord(rr)
		}
	}
}

func (s recordSetMap) sortedSets() []dns.RecordSet {
	list := make([]dns.RecordSet, 0, len(s))
	for _, set := range s {
		list = append(list, *set)
	}
	slices.SortFunc(list, dns.CompareSets)
	return list
}

// typeBINDSigningState is BIND's default sig-signing-type, in the private-use range (RFC 6895 §3.1).
const typeBINDSigningState = 65534

func isDNSSECType(rtype uint16) bool {
	switch rtype {
	case mdns.TypeRRSIG, mdns.TypeNSEC, mdns.TypeNSEC3, mdns.TypeNSEC3PARAM, mdns.TypeDNSKEY, mdns.TypeCDS, mdns.TypeCDNSKEY,
		typeBINDSigningState:
		return true
	}
	return false
}

// sameName compares names case-insensitively (RFC 4343).
func sameName(a, b string) bool { return dns.Canonical(a) == dns.Canonical(b) }

// zoneContains compares whole labels: xexample.com is not in example.com.
func zoneContains(zone, name string) bool { return mdns.IsSubDomain(zone, name) }
