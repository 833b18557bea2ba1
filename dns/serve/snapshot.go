package serve

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// TTLs of the zone's own records, and SOA timers, in seconds (RFC 1035 §3.3.13).
const (
	// NegativeTTL is how long negative answers may be cached (RFC 2308 §5). It is short because a pod's name is often queried just before
	// the pod exists.
	NegativeTTL = 5
	apexTTL     = 60     // of SOA and NS
	refresh     = 15     // how long a secondary that misses a NOTIFY stays stale
	retry       = 5      //
	expire      = 604800 // one week: stale records are better than none
)

// Contents is the input from which a Zone builds its records.
type Contents struct {
	// Topology provides the zone name, the TTL and the declared names.
	Topology *regions.Topology
	Slots    []regions.ReplicaID // the replica of each seed name, in order
	// UnknownSeeds is the number of seed names whose replicas are unknown. If it is set, Slots is empty.
	UnknownSeeds int
	Ports        []dns.Port // ports with SRV records
	// Endpoints are the last known pods of all clusters.
	Endpoints []dns.Endpoint
	// Unread lists the clusters that were never synced and have no saved records.
	Unread []string
	// Unwatched lists, by cluster, the pools without a watched Service. Their records are unknown too.
	Unwatched map[string][]string
	// Restored maps each unsynced cluster whose endpoints come from saved state to the time of its last contact.
	Restored map[string]time.Time
	// Server holds the addresses of ns1.<zone>, if known.
	Server []netip.Addr
}

// snapshot is one version of the zone. It is immutable after buildTable.
type snapshot struct {
	origin   string // canonical
	apex     []byte // origin in lowercase wire format
	serial   uint32
	records  []dns.RecordSet // from [dns.Desired]
	sets     []dns.RecordSet // records plus NS and glue, sorted: a transfer without its SOA
	declared []dns.Name
	services []dns.Name      // exist even without records, like declaredNames
	missing  map[string]bool // unsynced clusters, and unwatched pools as <cluster>/<pool>
	unread   [][]byte        // wire-format names at and below which records are unknown
	history  []diff          // recent changes, oldest first
	*table                   // nil until buildTable
}

// newSnapshot returns a snapshot without serial, history or table.
func newSnapshot(c Contents) *snapshot {
	zone := c.Topology.Spec.DNS.Zone
	s := &snapshot{
		origin:   dns.Canonical(zone),
		records:  dns.Desired(c.Topology, c.Slots, c.Endpoints, c.Ports...),
		declared: dns.Names(c.Topology, c.Slots),
		missing:  map[string]bool{},
	}
	s.apex, _ = appendName(nil, s.origin) // already validated
	for _, cluster := range c.Unread {
		name, _ := appendName(nil, dns.ClusterName(zone, cluster))
		s.unread, s.missing[cluster] = append(s.unread, name), true
	}
	for cluster, pools := range c.Unwatched {
		for _, pool := range pools {
			s.missing[cluster+"/"+pool] = true
		}
	}
	for i := range c.UnknownSeeds {
		name, _ := appendName(nil, dns.SlotName(zone, i))
		s.unread = append(s.unread, name)
	}
	s.sets = slices.Concat(s.records, s.serverSets(c.Server))
	slices.SortFunc(s.sets, dns.CompareSets)
	s.services = serviceNames(c, s.declared)
	if c.UnknownSeeds > 0 {
		s.unread = append(s.unread, s.ofSeeds(c)...)
	}
	return s
}

func (s *snapshot) server() string { return "ns1." + s.origin }

// serverSets returns the zone's NS record and any glue records.
func (s *snapshot) serverSets(addresses []netip.Addr) []dns.RecordSet {
	sets := []dns.RecordSet{{Name: s.origin, Type: dns.TypeNS, TTL: apexTTL, Values: []string{s.server()}}}
	return append(sets, dns.AddressSets(s.server(), apexTTL, addresses)...)
}

// seal builds the lookup table. Call it after setting the serial and before publishing the snapshot.
func (s *snapshot) seal(seed maphash.Seed) *snapshot {
	b := &builder{block: make([]byte, 1, 1+64*(len(s.sets)+len(s.declared)))}
	between := s.emptyNonTerminals()
	for rest := s.sets; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Name == rest[0].Name {
			n++
		}
		delete(between, rest[0].Name)
		s.addNode(b, rest[0].Name, false, rest[:n])
		rest = rest[n:]
	}
	s.addEmpty(b, between)
	s.table = b.table(seed)
	return s
}

// addEmpty adds the names without records: declared names that have no address yet, and empty non-terminals (RFC 4592 §2.2.2).
func (s *snapshot) addEmpty(b *builder, between map[string]bool) {
	for _, names := range [][]dns.Name{s.declared, s.services} {
		sets := s.sets
		for _, n := range names {
			for len(sets) > 0 && sets[0].Name < n.Name {
				sets = sets[1:]
			}
			delete(between, n.Name)
			if len(sets) == 0 || sets[0].Name != n.Name {
				s.addNode(b, n.Name, s.isMissing(n), nil)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(between)) {
		s.addNode(b, name, false, nil)
	}
}

// emptyNonTerminals returns all ancestors of the zone's names below the apex, plus the DNS server's name.
func (s *snapshot) emptyNonTerminals() map[string]bool {
	out := map[string]bool{s.server(): true}
	last := ""
	add := func(name string) {
		_, parent, _ := strings.Cut(name, ".")
		for parent != last && parent != s.origin && strings.HasSuffix(parent, "."+s.origin) && !out[parent] {
			out[parent] = true
			last = parent
			_, parent, _ = strings.Cut(parent, ".")
		}
	}
	for _, set := range s.sets {
		add(set.Name)
	}
	for _, n := range slices.Concat(s.declared, s.services) {
		add(n.Name)
	}
	return out
}

func (s *snapshot) addNode(b *builder, name string, unknown bool, sets []dns.RecordSet) {
	var space [256]byte
	wire, ok := appendName(space[:0], name)
	if !ok {
		return // already validated
	}
	var flags byte
	if unknown || s.isUnreadName(lower(wire)) {
		flags = unknownFlag
	}
	b.node(wire, flags)
	if name == s.origin {
		start := b.set(mdns.TypeSOA)
		b.record(mdns.TypeSOA, apexTTL, s.appendSOA)
		b.end(start, 1)
	}
	for _, set := range sets {
		rrtype, ok := typeOf(set.Type)
		if !ok {
			continue // unknown type; [dns.Desired] produces none
		}
		start, count := b.set(rrtype), 0
		for _, value := range set.Values {
			if b.record(rrtype, set.TTL, func(d []byte) ([]byte, bool) { return appendData(d, rrtype, value) }) {
				count++
			}
		}
		b.end(start, count)
	}
}

// isMissing reports whether a name has replicas in an unsynced cluster or unwatched pool. It is only used for names without records. A
// partly known name returns NODATA for a missing address family, because musl treats SERVFAIL for one family as failure of the whole
// lookup.
func (s *snapshot) isMissing(n dns.Name) bool {
	return len(s.missing) > 0 && slices.ContainsFunc(n.Replicas, func(id regions.ReplicaID) bool {
		return s.missing[id.Cluster] || s.missing[id.Cluster+"/"+id.Pool]
	})
}

// isUnreadName reports whether a name, in lowercase wire format, is at or below one of unknownSubtrees.
func (s *snapshot) isUnreadName(name []byte) bool {
	for _, cluster := range s.unread {
		if isBelow(name, cluster) {
			return true
		}
	}
	return false
}

// complete reports whether all pods and seeds are known, so that an absent record really does not exist.
func (s *snapshot) complete() bool { return len(s.unread)+len(s.missing) == 0 }

func (s *snapshot) soa(ttl uint32) *mdns.SOA {
	return &mdns.SOA{
		Hdr: mdns.RR_Header{Name: s.origin, Rrtype: mdns.TypeSOA, Class: mdns.ClassINET, Ttl: ttl},
		Ns:  s.server(), Mbox: "hostmaster." + s.origin,
		Serial: s.serial, Refresh: refresh, Retry: retry, Expire: expire, Minttl: NegativeTTL,
	}
}

// sameRecords reports whether both snapshots give the same zone transfer.
func (s *snapshot) sameRecords(other *snapshot) bool {
	return s.origin == other.origin && slices.EqualFunc(s.sets, other.sets, sameSet)
}

// sameAnswers reports whether both snapshots answer every query alike.
func (s *snapshot) sameAnswers(other *snapshot) bool {
	return s.sameRecords(other) && slices.EqualFunc(s.unread, other.unread, slices.Equal[[]byte]) && maps.Equal(s.missing, other.missing) &&
		slices.EqualFunc(s.declared, other.declared, sameName) && slices.EqualFunc(s.services, other.services, sameName)
}

func sameName(a, b dns.Name) bool { return a.Name == b.Name && slices.Equal(a.Replicas, b.Replicas) }

func sameSet(a, b dns.RecordSet) bool {
	return a.Name == b.Name && a.Type == b.Type && a.TTL == b.TTL && slices.Equal(a.Values, b.Values)
}
