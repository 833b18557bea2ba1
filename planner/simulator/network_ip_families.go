package simulator

import "strings"

// ipFamilyMode determines which IP families pods have, and which of them their Services publish.
type ipFamilyMode int

const (
	singleStack     ipFamilyMode = iota
	dualStack                    // both families, of which a Service publishes one (ipFamilyPolicy SingleStack, the default)
	preferDualStack              // both families, and Services publish both (PreferDualStack)
)

// podIPs returns all addresses of the pod with this IPv4 address.
func (s ipFamilyMode) podIPs(ip string) []string {
	if s == singleStack {
		return []string{ip}
	}
	return []string{ip, "fd00::" + strings.ReplaceAll(ip, ".", ":")}
}

// publishedIPs returns the pod's addresses that get DNS records.
func (s ipFamilyMode) publishedIPs(ip string) []string {
	if s == preferDualStack {
		return s.podIPs(ip)
	}
	return []string{ip}
}
