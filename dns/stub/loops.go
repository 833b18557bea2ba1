package stub

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// LoopError is an entry by which a question would come back to where it was asked.
type LoopError struct{ Why string }

// Error says how.
func (e *LoopError) Error() string { return e.Why }

// itself refuses to forward a domain to the very server that the entry is for; own are its addresses, the
// cluster's Service for DNS among them.
func (e Entry) itself(h Host, own []netip.AddrPort) error {
	var problems error
	for _, d := range e.Domains {
		for _, to := range d.To {
			local := to.Port() == h.port() && (to.Addr().IsLoopback() || slices.Contains(h.Bind, to.Addr().String()))
			if local || slices.Contains(own, to) {
				problems = errors.Join(problems, &LoopError{Why: fmt.Sprintf("forwarding %s to %s would create a loop, because that "+
					"address is this cluster's own DNS server", bare(d.Names[0]), to)})
			}
		}
	}
	return problems
}

// within are notes on servers at a loopback address: there the DNS server finds what runs beside it in its own pod, and nobody else.
func (e Entry) within() []string {
	var out []string
	for _, d := range e.Domains {
		for _, to := range d.To {
			if to.Addr().IsLoopback() {
				out = append(out, fmt.Sprintf("%s is a loopback address, so the cluster DNS pods would forward queries to themselves. "+
					"Use an address that pods can reach", to))
			}
		}
	}
	return out
}

// ParseServer reads the address of a name server: an IP address, with a port where it is not 53 (an
// IPv6 address then stands in brackets).
func ParseServer(text string) (netip.AddrPort, error) {
	if address, err := netip.ParseAddr(text); err == nil {
		return netip.AddrPortFrom(address.Unmap(), dnsPort), nil
	}
	server, err := netip.ParseAddrPort(text)
	if err != nil || server.Port() == 0 {
		return netip.AddrPort{}, fmt.Errorf("%q is not a valid DNS server address: use an IP address, with a port if it is not %d",
			text, dnsPort)
	}
	return netip.AddrPortFrom(server.Addr().Unmap(), server.Port()), nil
}
