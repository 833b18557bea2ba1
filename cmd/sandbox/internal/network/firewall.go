//go:build linux

package network

import (
	"fmt"
	"net/netip"
	"strings"

	"quorate.dev/quorate/cmd/sandbox/internal/places"
)

// table contains all of the sandbox's rules on a host. kube-proxy uses its own tables.
const table = "inet quorate"

// Ruleset renders a host's packet filter as an nft(8) script that atomically replaces the previous rules.
//
// Packets are dropped at the receiver, in prerouting, so that a sending host or pod times out as it would on a broken link. A blackhole
// route would make the sender fail immediately with EINVAL. DropNewFrom drops only the first packet of a TCP connection (SYN without ACK;
// RFC 9293, section 3.5) and new flows of other protocols, so established connections keep working.
func Ruleset(filter places.Filter) string {
	var rules strings.Builder
	fmt.Fprintf(&rules, "table %s\ndelete table %s\n", table, table)
	if len(filter.Silent)+len(filter.Deaf) == 0 {
		return rules.String()
	}
	fmt.Fprintf(&rules, "table %s {\n", table)
	if len(filter.Silent) > 0 {
		rules.WriteString("\tchain silent {\n\t\ttype filter hook prerouting priority raw; policy accept;\n")
		for _, from := range senders(filter.Silent) {
			fmt.Fprintf(&rules, "\t\t%s counter drop\n", from)
		}
		rules.WriteString("\t}\n")
	}
	if len(filter.Deaf) > 0 {
		rules.WriteString("\tchain deaf {\n\t\ttype filter hook prerouting priority mangle; policy accept;\n")
		for _, from := range senders(filter.Deaf) {
			fmt.Fprintf(&rules, "\t\t%s tcp flags & (syn | ack) == syn counter drop\n", from)
			fmt.Fprintf(&rules, "\t\t%s meta l4proto != tcp ct state new counter drop\n", from)
		}
		rules.WriteString("\t}\n")
	}
	rules.WriteString("}\n")
	return rules.String()
}

// senders returns one source address match per IP family.
func senders(networks []netip.Prefix) []string {
	var v4, v6, matches []string
	for _, network := range networks {
		if network.Addr().Is4() {
			v4 = append(v4, network.String())
		} else {
			v6 = append(v6, network.String())
		}
	}
	if len(v4) > 0 {
		matches = append(matches, "ip saddr { "+strings.Join(v4, ", ")+" }")
	}
	if len(v6) > 0 {
		matches = append(matches, "ip6 saddr { "+strings.Join(v6, ", ")+" }")
	}
	return matches
}
