package stub

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
)

// CoreDNSSettings holds the settings of a Corefile that a stub entry must match.
type CoreDNSSettings struct {
	// Port is the root zone's port as written, or empty.
	Port string
	// Bind lists the addresses and interfaces to listen on. Empty means all.
	Bind []string
	// Domain is the cluster domain.
	Domain string
}

const defaultClusterDomain = "cluster.local."

// serverSettings fails if the listen port or addresses cannot be determined: an entry with other values would get no queries, or stop
// CoreDNS from starting. If several root zone blocks share a port, the entry binds to all of their addresses.
func (c *corefile) serverSettings() (CoreDNSSettings, error) {
	out := CoreDNSSettings{Domain: c.clusterDomain()}
	var unknown error
	var bindsAll, found bool
	for _, b := range c.serverBlocks() {
		for _, key := range b.zoneKeys {
			z := parseServerBlockKey(key.text)
			if z.hasEnvVar {
				unknown = &SyntaxError{
					Line: b.line, Why: "quorate cannot determine the DNS zone and port of the Corefile's server block " + key.text +
						", because they come from a variable. Replace the variable with its value",
				}
			}
			if z.name != "." || found && portOrDefault(z.port) != portOrDefault(out.Port) {
				continue
			}
			if !found {
				out.Port, found = z.port, true
			}
			bound, err := c.bindAddresses(b)
			if err != nil {
				return out, err
			}
			bindsAll = bindsAll || len(bound) == 0
			out.Bind = append(out.Bind, slices.DeleteFunc(bound, func(a string) bool { return slices.Contains(out.Bind, a) })...)
			if bindsAll && len(out.Bind) > 0 {
				return out, &SyntaxError{
					Line: b.line, Why: "cannot determine the listen addresses for quorate's DNS forwarding rule (the stub entry), " +
						"because only some server blocks for the root zone (`.`) have a `bind` directive. Set `bind` in all of them",
				}
			}
		}
	}
	if found {
		return out, nil
	}
	return out, unknown
}

// bindAddresses returns nil if the block listens on all addresses.
func (c *corefile) bindAddresses(b serverBlock) ([]string, error) {
	var out []string
	for _, d := range c.expandedDirectives(b) {
		switch {
		case d.name == "bind" && d.nested:
			return nil, &SyntaxError{
				Line: d.line, Why: "quorate cannot copy a `bind` directive with `except` into its DNS forwarding rule (the stub entry). " +
					"List the addresses explicitly in `bind`",
			}
		case d.name == "bind":
			out = append(out, d.args...)
		}
	}
	return out, nil
}

// hasReloadEnabled reports whether a block has the reload plugin with a non-zero interval.
func (c *corefile) hasReloadEnabled() bool {
	for _, b := range c.serverBlocks() {
		for _, d := range c.expandedDirectives(b) {
			if d.name == "reload" && (len(d.args) == 0 || strings.Trim(d.args[0], "0smh") != "") {
				return true
			}
		}
	}
	return false
}

// clusterDomain returns the first zone of the kubernetes plugin that is not a reverse zone.
func (c *corefile) clusterDomain() string {
	for _, b := range c.serverBlocks() {
		for _, d := range c.expandedDirectives(b) {
			if d.name != "kubernetes" {
				continue
			}
			zones := d.args
			if len(zones) == 0 { // defaults to the block's zones
				for _, key := range b.zoneKeys {
					zones = append(zones, key.text)
				}
			}
			for _, text := range zones {
				switch z := parseServerBlockKey(text); {
				case z.hasEnvVar:
					return text // CoreDNS also expands the variable in the entry
				case z.name != "" && z.name != "." && !dns.IsInZone(z.name, "arpa."):
					return z.name
				}
			}
		}
	}
	return defaultClusterDomain
}

func (h CoreDNSSettings) portNumber() uint16 {
	n, err := strconv.ParseUint(h.Port, 10, 16)
	if err != nil {
		return dnsPort
	}
	return uint16(n)
}

// localAddress returns an address at which CoreDNS can query itself.
func (h CoreDNSSettings) localAddress() netip.AddrPort {
	for _, b := range h.Bind {
		if address, err := netip.ParseAddr(b); err == nil {
			return netip.AddrPortFrom(address, h.portNumber())
		}
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), h.portNumber())
}

type serverBlockKey struct {
	name      string // canonical; empty for a CIDR zone or a transport other than plain DNS
	port      string // as written
	hasEnvVar bool
}

// parseServerBlockKey follows coredns, core/dnsserver/address.go.
func parseServerBlockKey(key string) serverBlockKey {
	if strings.Contains(key, "{$") || strings.Contains(key, "{%") {
		return serverBlockKey{hasEnvVar: true}
	}
	if transport, rest, ok := strings.Cut(key, "://"); ok {
		if transport != "dns" {
			return serverBlockKey{}
		}
		key = rest
	}
	if strings.Contains(key, "/") {
		return serverBlockKey{}
	}
	name, port := key, ""
	if i := strings.LastIndexByte(key, ':'); i >= 0 {
		name, port = key[:i], key[i+1:]
	}
	name = cmp.Or(name, ".")
	return serverBlockKey{name: dns.Canonical(name), port: port}
}

// ClusterDomain returns a Corefile's cluster domain without the trailing dot. It returns "" if the Corefile is empty or invalid, or takes
// the domain from the environment.
func ClusterDomain(text string) string {
	c, err := parseCorefile(text)
	if err != nil || len(c.blocks) == 0 {
		return ""
	}
	domain := strings.TrimSuffix(c.clusterDomain(), ".")
	if strings.ContainsAny(domain, "{}") {
		return ""
	}
	return domain
}
