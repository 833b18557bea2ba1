package simulator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// FailureDomain is a kind of infrastructure that fails as a whole.
type FailureDomain string

// The failure domains.
const (
	DomainRegion  FailureDomain = "region"
	DomainZone    FailureDomain = "zone"
	DomainNode    FailureDomain = "node"    // the node of one replica
	DomainReplica FailureDomain = "replica" // only the replica's pod, which is restarted
	DomainRunner  FailureDomain = "quorate" // the machine that runs quorate
)

// Failure is the loss of one failure domain, with the replicas and clusters that it affects.
type Failure struct {
	Part     FailureDomain       `json:"part"`
	Name     string              `json:"name,omitempty"`     // the region, zone or replica; a node is named by its replica
	Replicas []regions.ReplicaID `json:"replicas,omitempty"` // down during the failure
	Clusters []string            `json:"clusters,omitempty"` // unreachable during the failure
}

// String returns the form that ParseFailure accepts.
func (l Failure) String() string {
	if l.Part == DomainRunner {
		return string(l.Part)
	}
	return string(l.Part) + ":" + l.Name
}

// Title returns a human-readable name.
func (l Failure) Title() string {
	switch l.Part {
	case DomainNode:
		return "the node of " + l.Name
	case DomainRunner:
		return "the machine running quorate"
	case DomainRegion, DomainZone, DomainReplica:
	}
	return string(l.Part) + " " + l.Name
}

// PossibleFailures lists all failures of a deployment, largest domain first, and within each domain in topology order.
func PossibleFailures(t *regions.Topology) []Failure {
	var out []Failure
	for _, region := range t.Spec.Regions {
		l := Failure{Part: DomainRegion, Name: region.Name}
		for _, c := range region.Clusters {
			l.Clusters = append(l.Clusters, c.Name)
		}
		out = append(out, l.withReplicas(t, func(r regions.Replica) bool { return r.Region == region.Name }))
	}
	out = append(out, zoneFailures(t)...)
	for _, part := range []FailureDomain{DomainNode, DomainReplica} {
		for _, r := range t.Replicas() {
			out = append(out, Failure{Part: part, Name: r.ID.String(), Replicas: []regions.ReplicaID{r.ID}})
		}
	}
	return append(out, Failure{Part: DomainRunner})
}

// zoneFailures returns the failures of the declared availability zones. A single-zone cluster loses its API server with the zone.
func zoneFailures(t *regions.Topology) []Failure {
	var out []Failure
	for _, c := range t.OrderedClusters() {
		for _, zone := range c.Zones {
			at := slices.IndexFunc(out, func(l Failure) bool { return l.Name == zone })
			if at < 0 {
				at = len(out)
				out = append(out, Failure{Part: DomainZone, Name: zone}.withReplicas(t,
					func(r regions.Replica) bool { return r.Zone == zone }))
			}
			if len(c.Zones) == 1 {
				out[at].Clusters = append(out[at].Clusters, c.Name)
			}
		}
	}
	return out
}

func (l Failure) withReplicas(t *regions.Topology, belongs func(regions.Replica) bool) Failure {
	for _, r := range t.Replicas() {
		if belongs(r) {
			l.Replicas = append(l.Replicas, r.ID)
		}
	}
	return l
}

// ParseFailure finds a failure by the name that String returns. The domain may be omitted if the name is unambiguous; a replica name then
// means the pod and not its node.
func ParseFailure(t *regions.Topology, name string) (Failure, error) {
	var found []Failure
	known := []string{}
	for _, l := range PossibleFailures(t) {
		switch {
		case name == l.String():
			return l, nil
		case name == l.Name && name != "" && l.Part != DomainNode:
			found = append(found, l)
		}
		if l.Part != DomainNode && l.Part != DomainReplica {
			known = append(known, cmp.Or(l.Name, l.String()))
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return Failure{}, fmt.Errorf("deployment %s has no region, zone, node or replica named %q (specify a replica as use1/bank-0, "+
			"and its "+
			"node as node:use1/bank-0): %s", t.Metadata.Name, name, texts.SuggestName(name, known))
	}
	all := lists.Map(found, Failure.String)
	return Failure{}, fmt.Errorf("%q is ambiguous: specify %s", name, strings.Join(all, " or "))
}

// needsRecovery reports whether the failure persists until it is explicitly reverted.
func (l Failure) needsRecovery() bool {
	return l.Part == DomainRegion || l.Part == DomainZone || l.Part == DomainNode
}
