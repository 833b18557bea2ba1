package dns

import (
	"cmp"
	"slices"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/regions"
)

// Wanted is what a zone should hold, as far as it is known.
type Wanted struct {
	Deployment string
	// Zone is the one of the names: the topology's, or a reverse zone. The zone of the server may be a parent of it.
	Zone string
	// Forward is the zone of the names that a reverse zone points to; empty where Zone is that zone.
	Forward string
	// Names are those that the topology calls for (see Names): one whose pod is away for the moment keeps its records.
	Names []Name
	Sets  []RecordSet
	// Places are the regions, clusters and pools that the topology has. Names of others are kept: another writer may know a
	// newer topology, and taking a cluster away is never an accident of a file (see Options.Forget).
	Places []string
	// Unread are the clusters of which nothing is known now. Their records stay as they are.
	Unread []string
	// Retired are the replicas that a reviewed plan takes away: the delete cap does not count them.
	Retired []regions.ReplicaID
	// Leaving are the clusters that leave the deployment: the delete cap counts none of their names.
	Leaving []string
}

// WantedOf is what a valid topology wants of its zone (see Desired), given which clusters could not be read. Endpoints of those are
// left out: what was so when they last told anything must not be written beside what another hand knows by now.
func WantedOf(t *regions.Topology, slots []regions.ReplicaID, endpoints []Endpoint, unread []string, ports ...Port) Wanted {
	endpoints = slices.DeleteFunc(slices.Clone(endpoints), func(e Endpoint) bool { return slices.Contains(unread, e.Replica.Cluster) })
	w := Wanted{
		Deployment: t.Metadata.Name, Zone: t.Spec.DNS.Zone, Unread: unread,
		Names: Names(t, slots), Sets: Desired(t, slots, endpoints, ports...), Places: t.PoolNames(),
	}
	for _, r := range t.Spec.Regions {
		w.Places = append(w.Places, r.Name)
		for _, c := range r.Clusters {
			w.Places = append(w.Places, c.Name)
		}
	}
	for _, c := range regions.LeavingClusters(t) {
		w.Leaving = append(w.Leaving, c.Name)
	}
	return w
}

// home is the zone of the deployment's names.
func (w Wanted) home() string { return cmp.Or(w.Forward, w.Zone) }

// InReverse is what the same deployment wants of its reverse zones (see Reverse), by zone; a zone without any
// address is among them, since something may have to go from it.
func (w Wanted) InReverse(zones []string) map[string]Wanted {
	ptrs := Reverse(w.Sets, w.Zone, zones)
	out := map[string]Wanted{}
	for _, zone := range zones {
		zone = Canonical(zone)
		out[zone] = Wanted{Deployment: w.Deployment, Zone: zone, Forward: w.Zone, Places: w.Places, Unread: w.Unread, Sets: ptrs[zone]}
	}
	return out
}

// OwnerNames are all names that the caller of Provider.Read cares for, sorted.
func (w Wanted) OwnerNames() []string {
	var names []string
	for _, n := range w.Names {
		names = append(names, Canonical(n.Name))
	}
	for _, s := range w.Sets {
		names = append(names, Canonical(s.Name))
	}
	for _, id := range w.Retired {
		names = append(names, replicaName(w.Zone, id))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Discovered are replicas' names that the zone's services point to and that are not among OwnerNames, sorted: those of
// clusters or pools that the topology does not have. Whoever reads a zone by its names has to ask for them, too, or
// their addresses in a region's name look like nobody's.
func (w Wanted) Discovered(actual Snapshot) []string {
	var out []string
	known := w.OwnerNames()
	for _, s := range actual.Sets {
		if s.Type != TypeSRV {
			continue
		}
		for _, v := range s.Values {
			if name := target(v); clusterLabel(w.Zone, name) != "" && !slices.Contains(known, name) {
				out = append(out, name)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// check reports what cannot be published whatever the zone holds.
func (w Wanted) check() error {
	var problems *multierror.Error
	for _, name := range w.OwnerNames() {
		// both are written together
		problems = multierror.Append(problems, cmp.Or(CheckName(name), CheckName(OwnerName(name))), checkWithin(name, w.Zone))
	}
	return problems.ErrorOrNil()
}

// CheckNameIn tells why a name cannot be published in a zone.
func CheckNameIn(name, zone string) error { return cmp.Or(CheckName(name), checkWithin(name, zone)) }

func checkWithin(name, zone string) error {
	if !Within(name, zone) {
		return &OutsideError{Name: name, Zone: zone}
	}
	return nil
}

// OutsideError says that a name does not lie in the zone that it was to be published in.
type OutsideError struct{ Name, Zone string }

// Error names both.
func (e *OutsideError) Error() string {
	return "DNS name " + e.Name + " is outside zone " + Canonical(e.Zone) + ": correct spec.dns.zone or the publisher's zone"
}
