package dns

import (
	"fmt"
	"net/netip"
	"strings"
)

// ReverseName returns an address's name under in-addr.arpa (RFC 1035 §3.5) or ip6.arpa (RFC 3596 §2.5).
func ReverseName(ip netip.Addr) string {
	ip = ip.Unmap()
	var name strings.Builder
	if ip.Is4() {
		b := ip.As4()
		return fmt.Sprintf("%d.%d.%d.%d.in-addr.arpa.", b[3], b[2], b[1], b[0])
	}
	b := ip.As16()
	for i := len(b) - 1; i >= 0; i-- {
		fmt.Fprintf(&name, "%x.%x.", b[i]&0xf, b[i]>>4)
	}
	return name.String() + "ip6.arpa."
}

// ReverseRecordSets returns the PTR sets for the replica names (<pod>.<cluster>.<zone>) in sets, keyed by the longest enclosing reverse
// zone. Addresses outside reverseZones get no PTR record; quorate never guesses a reverse zone.
func ReverseRecordSets(sets []RecordSet, zone string, reverseZones []string) map[string][]RecordSet {
	out := map[string][]RecordSet{}
	for _, s := range sets {
		if s.Type != TypeA && s.Type != TypeAAAA || clusterFromReplicaName(zone, s.Name) == "" {
			continue
		}
		for _, v := range s.Values {
			ip, err := netip.ParseAddr(v)
			if err != nil {
				continue
			}
			name := ReverseName(ip)
			if reverseZone := longestEnclosingZone(name, reverseZones); reverseZone != "" {
				out[reverseZone] = append(out[reverseZone], RecordSet{
					Name: name, Type: TypePTR, TTL: s.TTL, Values: []string{Canonical(s.Name)}, Cluster: s.Cluster,
				})
			}
		}
	}
	for reverseZone, ptrs := range out {
		out[reverseZone] = sortedRecordSets(indexRecordSets(ptrs))
	}
	return out
}

// longestEnclosingZone returns a canonical zone name, or "" if no zone contains the name.
func longestEnclosingZone(name string, zones []string) string {
	best := ""
	for _, z := range zones {
		if z = Canonical(z); IsInZone(name, z) && len(z) > len(best) {
			best = z
		}
	}
	return best
}

// IsInZone reports whether a name is the zone's apex or a subdomain of it.
func IsInZone(name, zone string) bool {
	name, zone = Canonical(name), Canonical(zone)
	return zone == "." || name == zone || strings.HasSuffix(name, "."+zone)
}
