//go:build linux

package network

import (
	"fmt"
	"net/netip"
	"strings"

	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
)

// nftTable contains all of the sandbox's rules on a host. kube-proxy uses its own tables.
const nftTable = "inet quorate"

// RenderNftRuleset renders a host's packet filter as an nft(8) script that atomically replaces the previous rules.
//
// Packets are dropped at the receiver, in prerouting, so that a sending host or pod times out as it would on a broken link. A blackhole
// route would make the sender fail immediately with EINVAL. DropNewFrom drops only the first packet of a TCP connection (SYN without ACK;
// RFC 9293, section 3.5) and new flows of other protocols, so established connections keep working.
func RenderNftRuleset(filter hosts.PacketFilter) string {
	var rules strings.Builder
	fmt.Fprintf(&rules, "table %s\ndelete table %s\n", nftTable, nftTable)
	if len(filter.DropAllFrom)+len(filter.DropNewFrom) == 0 {
		return rules.String()
	}
	fmt.Fprintf(&rules, "table %s {\n", nftTable)
	if len(filter.DropAllFrom) > 0 {
		rules.WriteString("\tchain silent {\n\t\ttype filter hook prerouting priority raw; policy accept;\n")
		for _, from := range nftSourceMatches(filter.DropAllFrom) {
			fmt.Fprintf(&rules, "\t\t%s counter drop\n", from)
		}
		rules.WriteString("\t}\n")
	}
	if len(filter.DropNewFrom) > 0 {
		rules.WriteString("\tchain deaf {\n\t\ttype filter hook prerouting priority mangle; policy accept;\n")
		for _, from := range nftSourceMatches(filter.DropNewFrom) {
			fmt.Fprintf(&rules, "\t\t%s tcp flags & (syn | ack) == syn counter drop\n", from)
			fmt.Fprintf(&rules, "\t\t%s meta l4proto != tcp ct state new counter drop\n", from)
		}
		rules.WriteString("\t}\n")
	}
	rules.WriteString("}\n")
	return rules.String()
}

// nftSourceMatches returns one source address match per IP family.
func nftSourceMatches(networks []netip.Prefix) []string {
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
