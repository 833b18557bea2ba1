package regions

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// NodeState is the observed state of a node.
type NodeState struct {
	Name     string
	Zone     string // label topology.kubernetes.io/zone
	Region   string // label topology.kubernetes.io/region
	Ready    bool
	Cordoned bool
	Leaving  bool // the node is being deleted
}

// TakesPods reports whether new pods can be scheduled on the node, now or once it is ready.
func (n NodeState) TakesPods() bool { return !n.Cordoned && !n.Leaving }

// Entries of ClusterState.NotLooked that affect schedulability.
const (
	NotLookedNodes = "nodes"
	// NotLookedVolumes means that the PVs' node affinity was needed, but reading PVs is forbidden.
	NotLookedVolumes = "volumes, so it takes each disk to be in the zone where its replica runs"
)

// Place is whether a replica's pod could be scheduled if it were recreated. It ignores the nodes' free capacity.
type Place struct {
	Node string // a feasible node, preferably the pod's current one; empty if there is none
	Bars []Bar  // why each node was filtered out, if none is feasible; sorted
}

// Bar is a reason why some nodes cannot run a pod.
type Bar struct {
	Why   string   // such as FilterCordoned
	Nodes []string // sorted
}

// The reasons that depend only on the node.
const (
	BarCordoned = "cordoned"
	BarNotReady = "not ready"
	BarLeaving  = "being deleted"
)

// NewPlace builds the result from each node's filter reason; an empty reason marks a feasible node. It prefers the pod's own node.
func NewPlace(own string, bars map[string]string) *Place {
	why := map[string][]string{}
	free := ""
	for _, node := range slices.Sorted(maps.Keys(bars)) {
		switch bar := bars[node]; {
		case bar != "":
			why[bar] = append(why[bar], node)
		case free == "" || node == own:
			free = node
		}
	}
	if free != "" {
		return &Place{Node: free}
	}
	p := &Place{}
	for _, bar := range slices.Sorted(maps.Keys(why)) {
		p.Bars = append(p.Bars, Bar{bar, why[bar]})
	}
	return p
}

// String returns the feasible node, or else the filter reasons, such as "cordoned: a, b; not ready: c".
func (p Place) String() string {
	const shown = 3
	if p.Node != "" {
		return p.Node
	}
	if len(p.Bars) == 0 {
		return "the cluster has no nodes"
	}
	out := make([]string, len(p.Bars))
	for i, bar := range p.Bars {
		out[i] = bar.Why + ": " + strings.Join(bar.Nodes[:min(shown, len(bar.Nodes))], ", ")
		if more := len(bar.Nodes) - shown; more > 0 {
			out[i] += fmt.Sprintf(" and %d more", more)
		}
	}
	return strings.Join(out, "; ")
}
