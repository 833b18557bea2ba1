package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Part is a kind of infrastructure that fails as a whole.
type Part string

// The failure domains.
const (
	PartRegion  Part = "region"
	PartZone    Part = "zone"
	PartNode    Part = "node"    // the node of one replica
	PartReplica Part = "replica" // only the replica's pod, which is restarted
	PartRunner  Part = "quorate" // the machine that runs quorate
)

// Loss is the loss of one failure domain, with the replicas and clusters that it affects.
type Loss struct {
	Part     Part                `json:"part"`
	Name     string              `json:"name,omitempty"`     // the region, zone or replica; a node is named by its replica
	Replicas []regions.ReplicaID `json:"replicas,omitempty"` // down during the failure
	Clusters []string            `json:"clusters,omitempty"` // unreachable during the failure
}

// String returns the form that ParseFailure accepts.
func (l Loss) String() string {
	if l.Part == PartRunner {
		return string(l.Part)
	}
	return string(l.Part) + ":" + l.Name
}

// Title returns a human-readable name.
func (l Loss) Title() string {
	switch l.Part {
	case PartNode:
		return "the node of " + l.Name
	case PartRunner:
		return "the machine running quorate"
	case PartRegion, PartZone, PartReplica:
	}
	return string(l.Part) + " " + l.Name
}

// Losses lists all failures of a deployment, largest domain first, and within each domain in topology order.
func Losses(t *regions.Topology) []Loss {
	var out []Loss
	for _, region := range t.Spec.Regions {
		l := Loss{Part: PartRegion, Name: region.Name}
		for _, c := range region.Clusters {
			l.Clusters = append(l.Clusters, c.Name)
		}
		out = append(out, l.with(t, func(r regions.Replica) bool { return r.Region == region.Name }))
	}
	out = append(out, zoneLosses(t)...)
	for _, part := range []Part{PartNode, PartReplica} {
		for _, r := range t.Replicas() {
			out = append(out, Loss{Part: part, Name: r.ID.String(), Replicas: []regions.ReplicaID{r.ID}})
		}
	}
	return append(out, Loss{Part: PartRunner})
}

// zoneLosses returns the failures of the declared availability zones. A single-zone cluster loses its API server with the zone.
func zoneLosses(t *regions.Topology) []Loss {
	var out []Loss
	for _, c := range t.OrderedClusters() {
		for _, zone := range c.Zones {
			at := slices.IndexFunc(out, func(l Loss) bool { return l.Name == zone })
			if at < 0 {
				at = len(out)
				out = append(out, Loss{Part: PartZone, Name: zone}.with(t, func(r regions.Replica) bool { return r.Zone == zone }))
			}
			if len(c.Zones) == 1 {
				out[at].Clusters = append(out[at].Clusters, c.Name)
			}
		}
	}
	return out
}

func (l Loss) with(t *regions.Topology, belongs func(regions.Replica) bool) Loss {
	for _, r := range t.Replicas() {
		if belongs(r) {
			l.Replicas = append(l.Replicas, r.ID)
		}
	}
	return l
}

// LossNamed finds a failure by the name that String returns. The domain may be omitted if the name is unambiguous; a replica name then
// means the pod and not its node.
func LossNamed(t *regions.Topology, name string) (Loss, error) {
	var found []Loss
	known := []string{}
	for _, l := range Losses(t) {
		switch {
		case name == l.String():
			return l, nil
		case name == l.Name && name != "" && l.Part != PartNode:
			found = append(found, l)
		}
		if l.Part != PartNode && l.Part != PartReplica {
			known = append(known, cmp.Or(l.Name, l.String()))
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return Loss{}, fmt.Errorf("deployment %s has no region, zone, node or replica named %q (specify a replica as use1/bank-0, and its "+
			"node as node:use1/bank-0): %s", t.Metadata.Name, name, regions.Suggest(name, known))
	}
	var all []string
	for _, l := range found {
		all = append(all, l.String())
	}
	return Loss{}, fmt.Errorf("%q is ambiguous: specify %s", name, strings.Join(all, " or "))
}

// lasts reports whether the failure persists until it is explicitly reverted.
func (l Loss) lasts() bool { return l.Part == PartRegion || l.Part == PartZone || l.Part == PartNode }
