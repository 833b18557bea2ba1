package stub

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
)

// Host is how the CoreDNS of a cluster is set up, as its Corefile tells.
type Host struct {
	// Port is that of the server block for the root zone, as written; empty: it names none.
	Port string
	// Bind are the addresses and interfaces that it listens on; empty: on all.
	Bind []string
	// Domain is the cluster's domain.
	Domain string
}

// defaultDomain is what clusters call themselves unless somebody chose otherwise.
const defaultDomain = "cluster.local."

// host is an error where it cannot be told at which port and addresses questions come in: an entry elsewhere would
// be asked by nobody, or keep CoreDNS from starting.
//
// Several blocks for the root zone at one port listen on addresses of their own; the entry is for all of these.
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

// bound are the addresses and interfaces that a block listens on; none: on all.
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

// reloads tells whether CoreDNS looks at its Corefile again: some block has plugin reload, with an interval that does not turn it off.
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

// domain is what the cluster calls itself: the first zone of plugin kubernetes that is not for addresses.
func (c *corefile) domain() string {
	for _, b := range c.servers() {
		for _, d := range c.expanded(b) {
			if d.name != "kubernetes" {
				continue
			}
			zones := d.args
			if len(zones) == 0 { // those of the block
				for _, key := range b.keys {
					zones = append(zones, key.text)
				}
			}
			for _, text := range zones {
				switch z := zoneOf(text); {
				case z.unknown:
					return text // the variable holds for the entry, too
				case z.name != "" && z.name != "." && !dns.Within(z.name, "arpa."):
					return z.name
				}
			}
		}
	}
	return defaultDomain
}

// port is the number behind Port.
func (h Host) port() uint16 {
	n, err := strconv.ParseUint(h.Port, 10, 16)
	if err != nil {
		return dnsPort
	}
	return uint16(n)
}

// self is an address at which this CoreDNS answers from within its own pod.
func (h Host) self() netip.AddrPort {
	for _, b := range h.Bind {
		if address, err := netip.ParseAddr(b); err == nil {
			return netip.AddrPortFrom(address, h.port())
		}
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), h.port())
}

// served is one zone of a server block.
type served struct {
	name    string // canonical; empty: a reverse zone in CIDR form, or not plain DNS
	port    string // as written
	unknown bool   // it holds an environment variable
}

// zoneOf takes a key of a server block apart (coredns, core/dnsserver/address.go).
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

// ClusterDomain is what a cluster calls itself, as the Corefile of its CoreDNS says, without a final dot; empty where it does not
// tell, or takes it from the environment.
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
