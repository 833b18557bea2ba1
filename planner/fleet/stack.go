package fleet

import "strings"

// stack determines which IP families pods have, and which of them their Services publish.
type stack int

const (
	singleStack stack = iota
	dualStack         // both families, of which a Service publishes one (ipFamilyPolicy SingleStack, the default)
	dualNamed         // both families, and Services publish both (PreferDualStack)
)

// addresses returns all addresses of the pod with this IPv4 address.
func (s stack) addresses(ip string) []string {
	if s == singleStack {
		return []string{ip}
	}
	return []string{ip, "fd00::" + strings.ReplaceAll(ip, ".", ":")}
}

// published returns the pod's addresses that get DNS records.
func (s stack) published(ip string) []string {
	if s == dualNamed {
		return s.addresses(ip)
	}
	return []string{ip}
}
