package serve

import (
	"encoding/binary"
	"net/netip"
	"strconv"
	"strings"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

func rrTypeCode(t dns.Type) (uint16, bool) {
	number, ok := mdns.StringToType[string(t)]
	return number, ok
}

// appendRData converts RDATA from presentation format to uncompressed wire format. It returns false if text is invalid for the type.
func appendRData(b []byte, rrtype uint16, text string) ([]byte, bool) {
	switch rrtype {
	case mdns.TypeA, mdns.TypeAAAA:
		return appendAddressRData(b, rrtype, text)
	case mdns.TypeSRV:
		return appendSRVRData(b, text)
	case mdns.TypeNS, mdns.TypePTR, mdns.TypeCNAME:
		return appendWireName(b, text)
	default:
		return appendGenericRData(b, rrtype, text)
	}
}

func appendAddressRData(b []byte, rrtype uint16, text string) ([]byte, bool) {
	ip, err := netip.ParseAddr(text)
	if err != nil {
		return b, false
	}
	if ip = ip.Unmap().WithZone(""); ip.Is4() != (rrtype == mdns.TypeA) {
		return b, false
	}
	b, err = ip.AppendBinary(b)
	return b, err == nil
}

// appendSRVRData appends priority, weight, port and target. The target must not be compressed (RFC 2782).
func appendSRVRData(b []byte, text string) ([]byte, bool) {
	for range 3 {
		number, rest, ok := strings.Cut(text, " ")
		n, err := strconv.ParseUint(number, 10, 16)
		if !ok || err != nil {
			return b, false
		}
		b, text = binary.BigEndian.AppendUint16(b, uint16(n)), rest
	}
	return appendWireName(b, text)
}

func appendGenericRData(b []byte, rrtype uint16, text string) ([]byte, bool) {
	rr, err := mdns.NewRR(". 0 IN " + mdns.TypeToString[rrtype] + " " + text)
	if err != nil || rr == nil {
		return b, false
	}
	wire := make([]byte, mdns.Len(rr))
	n, err := mdns.PackRR(rr, wire, 0, nil, false)
	if err != nil {
		return b, false
	}
	const header = 11 // root name, type, class, TTL and RDLENGTH
	return append(b, wire[header:n]...), true
}

// appendWireName appends a fully qualified name in wire format, preserving case.
func appendWireName(b []byte, name string) ([]byte, bool) {
	var wire [256]byte
	n, err := mdns.PackDomainName(mdns.Fqdn(name), wire[:], 0, nil, false)
	if err != nil {
		return b, false
	}
	return append(b, wire[:n]...), true
}

// lowercaseWireName lowercases ASCII letters in place (RFC 4343). Length bytes are unaffected, because they are less than 'A'.
func lowercaseWireName(name []byte) []byte {
	for i, c := range name {
		if 'A' <= c && c <= 'Z' {
			name[i] = c + 'a' - 'A'
		}
	}
	return name
}

// isEqualOrSubdomain requires both names in lowercase wire format.
func isEqualOrSubdomain(name, parent []byte) bool {
	for i := 0; len(name)-i >= len(parent); i += 1 + int(name[i]) {
		if len(name)-i == len(parent) {
			return string(name[i:]) == string(parent)
		}
	}
	return false
}
