package planner

import (
	"slices"
	"strings"
)

// Absence is the reason why a plan skips a cluster and counts its replicas as down. It is empty for an available cluster.
//
// An emptied cluster is available: its replicas are recreated. So is a reachable cluster in a region that --exclude-region names; it only
// loses its vote in the lock quorum. The type does not apply to clusters that were removed from the topology.
type Absence string

// The reasons why a cluster is unavailable.
const (
	Silent        Absence = "silent"         // its API server cannot be reached
	Evacuated     Absence = "evacuated"      // its region is evacuated, whether it is reachable or not
	NamespaceGoes Absence = "namespace-goes" // its namespace is being deleted, so nothing can be created
)

func (in Input) absence(seen Observation) Absence {
	switch {
	case in.evacuated(seen.Cluster):
		return Evacuated
	case seen.Unreachable != "":
		return Silent
	case seen.State.NamespaceTerminating:
		return NamespaceGoes
	}
	return ""
}

// away returns the clusters that the plan skips, in rollout order.
func (in Input) away() []string {
	var out []string
	for _, c := range in.Topology.OrderedClusters() {
		if in.absence(in.seen(c.Name)) != "" {
			out = append(out, c.Name)
		}
	}
	return out
}

// absent lists the clusters or regions that are unavailable for one reason. In its messages, %s stands for the names.
type absent struct {
	names        []string
	is           string
	until, order string // the condition that ends the unavailability, and the user's next step
}

// absent returns one group per reason, starting with those that need no waiting.
func (p *Plan) absent() []absent {
	return slices.DeleteFunc([]absent{
		{p.Evacuated(), "%s is evacuated", "%s is restored", "run " + BringBack(p.Evacuated())},
		{p.Mute(), "%s is unreachable", "%s is reachable", "wait until %s is reachable"},
		{
			p.NamespacesGoing(), "the namespace in %s is being deleted", "the namespace in %s is fully deleted",
			"wait until the namespace in %s is fully deleted",
		},
	}, func(a absent) bool { return len(a.names) == 0 })
}

// said formats one sentence per group.
func (p *Plan) said(words func(absent) string) []string {
	var out []string
	for _, a := range p.absent() {
		text := words(a)
		if len(a.names) > 1 {
			text = strings.NewReplacer("the namespace in %s is", "the namespaces in %s are", "%s is", "%s are").Replace(text)
		}
		out = append(out, strings.ReplaceAll(text, "%s", strings.Join(a.names, ", ")))
	}
	return out
}

func (p *Plan) whyAway() string { return enumerate(p.said(func(a absent) string { return a.is })) }

// Until describes the condition under which the deferred steps can run. It is empty if nothing is deferred.
func (p *Plan) Until() string {
	out := p.said(func(a absent) string { return a.until })
	if len(out) == 0 && len(p.ToReplace) > 0 {
		return "`quorate replace` has replaced " + joinIDs(p.ToReplace)
	}
	if len(out) == 0 && len(p.DisksAtRisk) > 0 {
		return "no pod uses a terminating or lost PVC"
	}
	if len(out) == 0 {
		for _, h := range p.Held {
			if h.Until != "" && !slices.Contains(out, h.Until) {
				out = append(out, h.Until)
			}
		}
	}
	return strings.Join(out, " and ")
}

// comeBack tells the user how to make the skipped clusters available again.
func (p *Plan) comeBack() string {
	return strings.Join(p.said(func(a absent) string { return a.order }), ", ")
}
