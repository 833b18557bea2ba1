package planner

import (
	"slices"
	"strings"
)

// UnavailableReason is the reason why a plan skips a cluster and counts its replicas as down. It is empty for an available cluster.
//
// An emptied cluster is available: its replicas are recreated. So is a reachable cluster in a region that --exclude-region names; it only
// loses its vote in the lock quorum. The type does not apply to clusters that were removed from the topology.
type UnavailableReason string

// The reasons why a cluster is unavailable.
const (
	ReasonUnreachable          UnavailableReason = "silent"         // its API server cannot be reached
	ReasonEvacuated            UnavailableReason = "evacuated"      // its region is evacuated, whether it is reachable or not
	ReasonNamespaceTerminating UnavailableReason = "namespace-goes" // its namespace is being deleted, so nothing can be created
)

func (in Input) unavailableReason(observed Observation) UnavailableReason {
	switch {
	case in.isEvacuated(observed.Cluster):
		return ReasonEvacuated
	case observed.Unreachable != "":
		return ReasonUnreachable
	case observed.State.NamespaceTerminating:
		return ReasonNamespaceTerminating
	}
	return ""
}

// unavailableClusters returns the clusters that the plan skips, in rollout order.
func (in Input) unavailableClusters() []string {
	var out []string
	for _, c := range in.Topology.OrderedClusters() {
		if in.unavailableReason(in.observationOf(c.Name)) != "" {
			out = append(out, c.Name)
		}
	}
	return out
}

// unavailableGroup lists the clusters or regions that are unavailable for one reason. In its messages, %s stands for the names.
type unavailableGroup struct {
	names         []string
	reason        string
	until, remedy string // the condition that ends the unavailability, and the user's next step
}

// unavailableGroups returns one group per reason, starting with those that need no waiting.
func (p *Plan) unavailableGroups() []unavailableGroup {
	return slices.DeleteFunc([]unavailableGroup{
		{p.EvacuatedRegions(), "%s is evacuated", "%s is restored", "run " + RestoreRegionsHint(p.EvacuatedRegions())},
		{p.UnreachableClusters(), "%s is unreachable", "%s is reachable", "wait until %s is reachable"},
		{
			p.ClustersWithTerminatingNamespace(), "the namespace in %s is being deleted", "the namespace in %s is fully deleted",
			"wait until the namespace in %s is fully deleted",
		},
	}, func(a unavailableGroup) bool { return len(a.names) == 0 })
}

// formatUnavailable formats one sentence per group.
func (p *Plan) formatUnavailable(format func(unavailableGroup) string) []string {
	var out []string
	for _, a := range p.unavailableGroups() {
		text := format(a)
		if len(a.names) > 1 {
			text = strings.NewReplacer("the namespace in %s is", "the namespaces in %s are", "%s is", "%s are").Replace(text)
		}
		out = append(out, strings.ReplaceAll(text, "%s", strings.Join(a.names, ", ")))
	}
	return out
}

func (p *Plan) describeUnavailable() string {
	return joinWithAnd(p.formatUnavailable(func(a unavailableGroup) string { return a.reason }))
}

// DeferredUntil describes the condition under which the deferred steps can run. It is empty if nothing is deferred.
func (p *Plan) DeferredUntil() string {
	out := p.formatUnavailable(func(a unavailableGroup) string { return a.until })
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

// availabilityHint tells the user how to make the skipped clusters available again.
func (p *Plan) availabilityHint() string {
	return strings.Join(p.formatUnavailable(func(a unavailableGroup) string { return a.remedy }), ", ")
}
