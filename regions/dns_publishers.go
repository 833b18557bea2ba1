package regions

import "slices"

// RFC2136Publishers returns the publishers that use DNS UPDATE, in file order.
func (t *Topology) RFC2136Publishers() []RFC2136Publisher {
	var out []RFC2136Publisher
	for _, p := range t.Spec.DNS.Publish {
		if p.RFC2136 != nil {
			out = append(out, *p.RFC2136)
		}
	}
	return out
}

// ExternalDNSServers returns the permanent DNS servers outside the clusters (host:port) that must resolve the replicas' names:
// spec.dns.authorities, or else the RFC 2136 primaries.
func (t *Topology) ExternalDNSServers() []string {
	if len(t.Spec.DNS.Authorities) > 0 {
		return slices.Clone(t.Spec.DNS.Authorities)
	}
	var out []string
	for _, p := range t.RFC2136Publishers() {
		if !slices.Contains(out, p.Server) {
			out = append(out, p.Server)
		}
	}
	return out
}
