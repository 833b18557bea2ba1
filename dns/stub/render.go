package stub

import (
	"fmt"
	"net/netip"
	"strings"
)

// body renders the entry deterministically.
func (e Entry) body(h Host) string {
	var out strings.Builder
	for i, d := range e.Domains {
		if i > 0 {
			out.WriteString("\n")
		}
		if d.Comment != "" {
			fmt.Fprintf(&out, "# %s\n", d.Comment)
		}
		fmt.Fprintf(&out, "%s {\n    errors\n", strings.Join(keys(d.Names, h), " "))
		if len(h.Bind) > 0 {
			fmt.Fprintf(&out, "    bind %s\n", strings.Join(h.Bind, " "))
		}
		if len(d.To) > 0 {
			fmt.Fprintf(&out, "    cache %d\n    forward . %s {\n        max_concurrent %d\n    }\n}\n", cacheSeconds,
				servers(d.To), atOnce)
			continue
		}
		d.own(&out, h)
	}
	return out.String()
}

// cacheSeconds limits the caching of positive and negative answers. A missing name may be created at any moment.
const cacheSeconds = 5

// atOnce matches kubeadm's default. It stops an undetected forwarding loop from exhausting the memory of CoreDNS.
const atOnce = 1000

// own rewrites the domain's names and sends them back to the same CoreDNS, whose other blocks resolve them. Names that match no rule get
// NXDOMAIN, because forwarding them would loop.
func (d Domain) own(out *strings.Builder, h Host) {
	for _, r := range d.Rewrites {
		kind := "regex"
		if r.Exact {
			kind = "exact"
		}
		fmt.Fprintf(out, "    rewrite stop name %s %s %s.%s answer auto\n", kind, r.From, r.To, h.Domain)
	}
	fmt.Fprintf(out, "    template ANY ANY %s {\n        rcode NXDOMAIN\n    }\n", strings.Join(d.Names, " "))
	fmt.Fprintf(out, "    forward . %s\n}\n", h.self())
}

// keys writes the port in the same way as the root zone's block.
func keys(names []string, h Host) []string {
	out := make([]string, 0, len(names))
	for _, name := range names {
		key := bare(name)
		if h.Port != "" {
			key += ":" + h.Port
		}
		out = append(out, key)
	}
	return out
}

// servers omits the default port.
func servers(to []netip.AddrPort) string {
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
