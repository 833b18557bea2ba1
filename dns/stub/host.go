package stub

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
)

// Host holds the settings of a Corefile that a stub entry must match.
type Host struct {
	// Port is the root zone's port as written, or empty.
	Port string
	// Bind lists the addresses and interfaces to listen on. Empty means all.
	Bind []string
	// Domain is the cluster domain.
	Domain string
}

const defaultDomain = "cluster.local."

// host fails if the listen port or addresses cannot be determined: an entry with other values would get no queries, or stop CoreDNS from
// starting. If several root zone blocks share a port, the entry binds to all of their addresses.
func (c *corefile) host() (Host, error) {
	out := Host{Domain: c.domain()}
	var unknown error
	var everywhere, found bool
	for _, b := range c.servers() {
		for _, key := range b.keys {
			z := zoneOf(key.text)
			if z.unknown {
				unknown = &SyntaxError{
					Line: b.line, Why: "quorate cannot determine the DNS zone and port of the Corefile's server block " + key.text +
						", because they come from a variable. Replace the variable with its value",
				}
			}
			if z.name != "." || found && portOf(z.port) != portOf(out.Port) {
				continue
			}
			if !found {
				out.Port, found = z.port, true
			}
			bound, err := c.bound(b)
			if err != nil {
				return out, err
			}
			everywhere = everywhere || len(bound) == 0
			out.Bind = append(out.Bind, slices.DeleteFunc(bound, func(a string) bool { return slices.Contains(out.Bind, a) })...)
			if everywhere && len(out.Bind) > 0 {
				return out, &SyntaxError{
					Line: b.line, Why: "cannot determine the listen addresses for the stub entry, because only some server blocks for " +
						"the root zone (`.`) have a `bind` directive. Set `bind` in all of them",
				}
			}
		}
	}
	if found {
		return out, nil
	}
	return out, unknown
}

// bound returns nil if the block listens on all addresses.
func (c *corefile) bound(b block) ([]string, error) {
	var out []string
	for _, d := range c.expanded(b) {
		switch {
		case d.name == "bind" && d.nested:
			return nil, &SyntaxError{
				Line: d.line, Why: "quorate cannot copy a `bind` directive with `except` into the stub entry. List the addresses " +
					"explicitly in `bind`",
			}
		case d.name == "bind":
			out = append(out, d.args...)
		}
	}
	return out, nil
}

// reloads reports whether a block has the reload plugin with a non-zero interval.
func (c *corefile) reloads() bool {
	for _, b := range c.servers() {
		for _, d := range c.expanded(b) {
			if d.name == "reload" && (len(d.args) == 0 || strings.Trim(d.args[0], "0smh") != "") {
				return true
			}
		}
	}
	return false
}

// domain returns the first zone of the kubernetes plugin that is not a reverse zone.
func (c *corefile) domain() string {
	for _, b := range c.servers() {
		for _, d := range c.expanded(b) {
			if d.name != "kubernetes" {
				continue
			}
			zones := d.args
			if len(zones) == 0 { // defaults to the block's zones
				for _, key := range b.keys {
					zones = append(zones, key.text)
				}
			}
			for _, text := range zones {
				switch z := zoneOf(text); {
				case z.unknown:
					return text // CoreDNS also expands the variable in the entry
				case z.name != "" && z.name != "." && !dns.Within(z.name, "arpa."):
					return z.name
				}
			}
		}
	}
	return defaultDomain
}

func (h Host) port() uint16 {
	n, err := strconv.ParseUint(h.Port, 10, 16)
	if err != nil {
		return dnsPort
	}
	return uint16(n)
}

// self returns an address at which CoreDNS can query itself.
func (h Host) self() netip.AddrPort {
	for _, b := range h.Bind {
		if address, err := netip.ParseAddr(b); err == nil {
			return netip.AddrPortFrom(address, h.port())
		}
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), h.port())
}

type served struct {
	name    string // canonical; empty for a CIDR zone or a transport other than plain DNS
	port    string // as written
	unknown bool
}

// zoneOf follows coredns, core/dnsserver/address.go.
func zoneOf(key string) served {
	if strings.Contains(key, "{$") || strings.Contains(key, "{%") {
		return served{unknown: true}
	}
	if transport, rest, ok := strings.Cut(key, "://"); ok {
		if transport != "dns" {
			return served{}
		}
		key = rest
	}
	if strings.Contains(key, "/") {
		return served{}
	}
	name, port := key, ""
	if i := strings.LastIndexByte(key, ':'); i >= 0 {
		name, port = key[:i], key[i+1:]
	}
	if name == "" {
		name = "."
	}
	return served{name: dns.Canonical(name), port: port}
}

// ClusterDomain returns a Corefile's cluster domain without the trailing dot. It returns "" if the Corefile is empty or invalid, or takes
// the domain from the environment.
func ClusterDomain(text string) string {
	c, err := parseCorefile(text)
	if err != nil || len(c.blocks) == 0 {
		return ""
	}
	domain := strings.TrimSuffix(c.domain(), ".")
	if strings.ContainsAny(domain, "{}") {
		return ""
	}
	return domain
}
