package planner

import (
	"slices"
	"strings"
)

// Absence says why a plan leaves a cluster alone and counts its replicas as down. It is empty for a cluster that the plan works on.
//
// An emptied cluster is not absent: its replicas are brought back. Nor is a cluster of the region that --without names, if it
// answers; only its vote on who may run does not count. A cluster that is no longer in the topology has no site at all.
type Absence string

// Why a cluster is left alone.
const (
	Silent        Absence = "silent"         // it does not answer
	Evacuated     Absence = "evacuated"      // its region is evacuated, whether it answers or not
	NamespaceGoes Absence = "namespace-goes" // its namespace is being deleted, and nothing can be made there
)

// absence says why a cluster is left alone, judged by what was seen of it.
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

// away returns the clusters that are left alone, in rollout order.
func (in Input) away() []string {
	var out []string
	for _, c := range in.Topology.OrderedClusters() {
		if in.absence(in.seen(c.Name)) != "" {
			out = append(out, c.Name)
		}
	}
	return out
}

// absent lists the clusters or regions that a plan leaves alone for one reason, with the words for that reason. In the words,
// %s stands for the names.
type absent struct {
	names        []string
	is           string // why they are left alone
	until, order string // what ends that, and what people can do about it
}

// absent returns one entry per reason; those that need no waiting come first.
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

// said fills in a sentence for each reason.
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

// whyAway says why the plan leaves clusters alone.
func (p *Plan) whyAway() string { return enumerate(p.said(func(a absent) string { return a.is })) }

// Until says when the parts that a plan leaves out can be done. It is empty if the plan leaves nothing out.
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

// comeBack returns what people can do to bring the absent clusters back.
func (p *Plan) comeBack() string {
	return strings.Join(p.said(func(a absent) string { return a.order }), ", ")
}
