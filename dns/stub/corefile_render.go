package stub

import (
	"fmt"
	"net/netip"
	"strings"
)

// renderServerBlocks renders the entry deterministically.
func (e Entry) renderServerBlocks(h CoreDNSSettings) string {
	var out strings.Builder
	for i, d := range e.Domains {
		if i > 0 {
			out.WriteString("\n")
		}
		if d.Comment != "" {
			fmt.Fprintf(&out, "# %s\n", d.Comment)
		}
		fmt.Fprintf(&out, "%s {\n    errors\n", strings.Join(formatZoneKeys(d.Names, h), " "))
		if len(h.Bind) > 0 {
			fmt.Fprintf(&out, "    bind %s\n", strings.Join(h.Bind, " "))
		}
		if len(d.To) > 0 {
			fmt.Fprintf(&out, "    cache %d\n    forward . %s {\n        max_concurrent %d\n    }\n}\n", cacheSeconds,
				formatUpstreams(d.To), maxConcurrentQueries)
			continue
		}
		d.writeLocalRewrites(&out, h)
	}
	return out.String()
}

// cacheSeconds limits the caching of positive and negative answers. A missing name may be created at any moment.
const cacheSeconds = 5

// maxConcurrentQueries matches kubeadm's default. It stops an undetected forwarding loop from exhausting the memory of CoreDNS.
const maxConcurrentQueries = 1000

// writeLocalRewrites rewrites the domain's names and sends them back to the same CoreDNS, whose other blocks resolve them. Names that
// match no rule get NXDOMAIN, because forwarding them would loop.
func (d Domain) writeLocalRewrites(out *strings.Builder, h CoreDNSSettings) {
	for _, r := range d.Rewrites {
		kind := "regex"
		if r.Exact {
			kind = "exact"
		}
		fmt.Fprintf(out, "    rewrite stop name %s %s %s.%s answer auto\n", kind, r.From, r.To, h.Domain)
	}
	fmt.Fprintf(out, "    template ANY ANY %s {\n        rcode NXDOMAIN\n    }\n", strings.Join(d.Names, " "))
	fmt.Fprintf(out, "    forward . %s\n}\n", h.localAddress())
}

// formatZoneKeys writes the port in the same way as the root zone's block.
func formatZoneKeys(names []string, h CoreDNSSettings) []string {
	out := make([]string, 0, len(names))
	for _, name := range names {
		key := trimTrailingDot(name)
		if h.Port != "" {
			key += ":" + h.Port
		}
		out = append(out, key)
	}
	return out
}

// formatUpstreams omits the default port.
func formatUpstreams(to []netip.AddrPort) string {
	out := make([]string, 0, len(to))
	for _, server := range to {
		if server.Port() == dnsPort {
			out = append(out, server.Addr().String())
			continue
		}
		out = append(out, server.String())
	}
	return strings.Join(out, " ")
}
