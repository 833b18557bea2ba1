package servers

import (
	"cmp"
	"fmt"
	"strings"
)

// Kind is a DNS server implementation.
type Kind string

// The supported servers. CoreDNS and NSD do not support DNS UPDATE. Unbound runs as a resolver or a secondary (auth-zone).
const (
	BIND     Kind = "bind"
	Knot     Kind = "knot"
	PowerDNS Kind = "powerdns"
	NSD      Kind = "nsd"
	Unbound  Kind = "unbound"
	CoreDNS  Kind = "coredns"
)

// UpdatableKinds returns the servers that support DNS UPDATE.
func UpdatableKinds() []Kind { return []Kind{BIND, Knot, PowerDNS} }

// SecondaryKinds returns the servers that can run as a secondary.
func SecondaryKinds() []Kind { return []Kind{BIND, Knot, NSD, CoreDNS} }

// DefaultZone is used if Config.Zone is empty.
const DefaultZone = "bank.test."

// Config configures a primary. The zero value serves an unsigned DefaultZone with only SOA and NS records, and allows updates and
// transfers with a new hmac-sha256 key.
type Config struct {
	Zone     string   // absolute
	Serial   uint32   // initial SOA serial; defaults to 1
	Records  []string // zone file lines with relative names, such as "api 60 A 192.0.2.1"
	ZoneText string   // a complete zone file; overrides Serial and Records
	Reverse  []string // additional empty zones with the same permissions, such as "10.in-addr.arpa."
	Key      TSIGKey  // defaults to a new key named "quorate."
	// Algorithm applies to generated keys and defaults to hmac-sha256.
	Algorithm  string
	NoTransfer bool     // refuse all zone transfers
	AnyReader  bool     // allow transfers without a key, and send unsigned NOTIFY messages
	Signed     bool     // enable DNSSEC signing: BIND dnssec-policy, Knot dnssec-signing, PowerDNS secure-zone
	IPv6       bool     // listen on ::1 instead of 127.0.0.1
	Views      bool     // BIND only: Key and Outside each select their own view of the zone
	Outside    TSIGKey  // key of the second view; defaults to a new key named "outside."
	Extra      []string // raw lines for the server section (BIND: options), such as "minimal-any yes;"
	Workers    int      // number of threads or processes; defaults to 1
	NotifyTo   []string // host:port of each secondary
	// Statements returns configuration that replaces the generated keys, ACLs and zones (PowerDNS: is added to them). It may write files
	// to the server's directory. It must define the zones in Zone and Reverse.
	Statements func(dir string) string
}

func (c Config) withDefaults() Config {
	c.Zone = cmp.Or(c.Zone, DefaultZone)
	c.Serial = cmp.Or(c.Serial, 1)
	c.Algorithm = cmp.Or(c.Algorithm, "hmac-sha256")
	if c.Key.IsZero() {
		c.Key = NewKey("quorate.", c.Algorithm)
	}
	if c.Views && c.Outside.IsZero() {
		c.Outside = NewKey("outside.", c.Algorithm)
	}
	return c
}

// Zones returns Zone, followed by the reverse zones.
func (c Config) Zones() []string { return append([]string{c.Zone}, c.Reverse...) }

// ZoneFile returns a zone file with an SOA (MINIMUM 5 s), an out-of-zone NS and, for Zone, the Records.
func (c Config) ZoneFile(zone string) string {
	if zone == c.Zone && c.ZoneText != "" {
		return c.ZoneText
	}
	lines := []string{
		"$ORIGIN " + zone,
		"$TTL 60",
		fmt.Sprintf("@ 60 IN SOA ns1.servers.test. hostmaster.servers.test. %d 15 5 86400 5", c.Serial),
		"@ 60 IN NS ns1.servers.test.",
	}
	if zone == c.Zone {
		lines = append(lines, c.Records...)
	}
	return strings.Join(lines, "\n") + "\n"
}
