package stub

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// LoopError reports an entry that would create a forwarding loop.
type LoopError struct{ Why string }

// Error describes the loop.
func (e *LoopError) Error() string { return e.Why }

// checkNotForwardingToSelf rejects forwarding to the cluster's own DNS server. own lists its addresses, including its Service's.
func (e Entry) checkNotForwardingToSelf(h CoreDNSSettings, own []netip.AddrPort) error {
	var problems error
	for _, d := range e.Domains {
		for _, to := range d.To {
			local := to.Port() == h.portNumber() && (to.Addr().IsLoopback() || slices.Contains(h.Bind, to.Addr().String()))
			if local || slices.Contains(own, to) {
				problems = errors.Join(problems, &LoopError{Why: fmt.Sprintf("forwarding %s to %s would create a loop, because that "+
					"address is this cluster's own DNS server", trimTrailingDot(d.Names[0]), to)})
			}
		}
	}
	return problems
}

// loopbackWarnings warns about loopback upstreams, which are reachable only inside the DNS pod.
func (e Entry) loopbackWarnings() []string {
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

// ParseServer parses an IP address with an optional port, which defaults to 53. An IPv6 address with a port needs brackets.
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
