package matrix

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// The kinds of a question. Every other than that for addresses is a type of record.
const (
	ForAddresses = "address" // A and AAAA together
	ForServices  = string(dns.TypeSRV)
	forReverse   = string(dns.TypePTR)
)

// The columns of names that are no cluster's.
const (
	columnRegions  = "regions"
	columnSeeds    = "seeds"
	columnServices = "SRV"
	columnReverse  = "PTR"
)

// Question is one name and what should be answered for it.
type Question struct {
	Name, Kind, column string
	Zone               string   // of PTR records: the reverse zone
	want               []string // sorted
}

// SeenBy adds to what a program in a pod was told what it cannot be told: a lookup leaves out the addresses of a family of which the pod
// has none itself (getaddrinfo(3), AI_ADDRCONFIG). Of a name that has no other addresses nothing is left, and that is wrong.
func (q Question) SeenBy(pod, got []string) []string {
	if len(got) == 0 || len(pod) == 0 {
		return got
	}
	for _, wanted := range q.want {
		six := strings.Contains(wanted, ":")
		of := func(text string) bool { return strings.Contains(text, ":") == six }
		if !slices.ContainsFunc(pod, of) && !slices.Contains(got, wanted) {
			got = append(slices.Clone(got), wanted)
		}
	}
	return slices.Sorted(slices.Values(got))
}

// questions are all that the wanted records of the zone and of the reverse zones make worth asking for, addresses
// first: what is wanted is known, and there is something. Away are the names that are declared and have no address now.
func questions(t *regions.Topology, wanted dns.Wanted, reverseZones []string) (ask []Question, away []string) {
	address := map[string]*Question{}
	skip := unknownNames(t, wanted)
	column := columnsOf(t)
	for _, s := range wanted.Sets {
		switch s.Type {
		case dns.TypeA, dns.TypeAAAA:
			if address[s.Name] == nil {
				address[s.Name] = &Question{Name: s.Name, Kind: ForAddresses, column: column(s)}
			}
			address[s.Name].want = append(address[s.Name].want, s.Values...)
		case dns.TypeSRV:
			if !skip[s.Name] {
				ask = append(ask, Question{
					Name: s.Name, Kind: ForServices, column: columnServices, want: slices.Sorted(slices.Values(s.Values)),
				})
			}
		default: // nothing else is wanted of a zone of names
		}
	}
	for _, n := range wanted.Names {
		if address[n.Name] == nil && len(n.Replicas) > 0 && !skip[n.Name] {
			away = append(away, n.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(address)) {
		if q := address[name]; !skip[name] {
			slices.Sort(q.want)
			ask = append(ask, *q)
		}
	}
	for zone, in := range wanted.InReverse(reverseZones) {
		for _, s := range in.Sets {
			ask = append(ask, Question{
				Name: s.Name, Kind: forReverse, column: columnReverse, Zone: zone, want: slices.Sorted(slices.Values(s.Values)),
			})
		}
	}
	kinds := []string{ForAddresses, ForServices, forReverse}
	slices.SortFunc(ask, func(a, b Question) int {
		return cmp.Or(slices.Index(kinds, a.Kind)-slices.Index(kinds, b.Kind), strings.Compare(a.Name, b.Name))
	})
	return ask, away
}

// unknownNames are those for which it is not known what they should be, since a cluster behind them was not read.
func unknownNames(t *regions.Topology, wanted dns.Wanted) map[string]bool {
	unread := func(c string) bool { return slices.Contains(wanted.Unread, c) }
	out := map[string]bool{}
	for _, n := range wanted.Names {
		if slices.ContainsFunc(n.Clusters(), unread) {
			out[n.Name] = true
		}
	}
	for _, s := range wanted.Sets {
		if s.Type != dns.TypeSRV {
			continue
		}
		below := t.OrderedClusters() // those behind the zone's own
		for _, r := range t.Spec.Regions {
			if strings.HasSuffix(s.Name, "._tcp."+dns.RegionName(t.Spec.DNS.Zone, r.Name)) {
				below = r.Clusters
			}
		}
		if slices.ContainsFunc(below, func(c regions.Cluster) bool { return unread(c.Name) }) {
			out[s.Name] = true
		}
	}
	return out
}

// columnsOf tells in which column a set of addresses is counted: that of its cluster, or those of regions and seeds.
func columnsOf(t *regions.Topology) func(dns.RecordSet) string {
	below := "." + dns.Canonical(t.Spec.DNS.Zone)
	areas := map[string]bool{}
	for _, r := range t.Spec.Regions {
		areas[dns.RegionName(t.Spec.DNS.Zone, r.Name)] = true
	}
	return func(s dns.RecordSet) string {
		label := strings.TrimSuffix(s.Name, below)
		switch {
		case areas[s.Name]:
			return columnRegions
		case strings.HasPrefix(label, "join-") && !strings.Contains(label, "."):
			return columnSeeds
		}
		return s.Cluster
	}
}

// The kinds of a vantage.
const (
	FromAuthority = "authority" // speaks for the zone
	FromResolver  = "resolver"  // may have an answer from a cache
	FromReplica   = "replica"   // a replica of the database, by the way it resolves names itself
)

// Vantage is one place that names are asked for at.
type Vantage struct {
	Kind, Label string
	Parallel    int // maximum number of concurrent queries; values below 1 mean 1
	// Ask gives the sorted values that are told there, or why there are none. Its error is ErrCannotAsk where no answer came.
	Ask func(ctx context.Context, q Question) ([]string, error)
	// Asks tells whether there is any sense in a question there; nil: in all of them.
	Asks func(q Question) bool
}

func (v Vantage) answersFor(q Question) bool { return v.Asks == nil || v.Asks(q) }

// ErrCannotAsk is of a question to which no answer came.
var ErrCannotAsk = errors.New("query failed")

// CannotAsk marks the error of a question to which no answer came; nil stays nil.
func CannotAsk(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrCannotAsk, err)
}
