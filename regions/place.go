package regions

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// NodeState is one node.
type NodeState struct {
	Name     string
	Zone     string // label topology.kubernetes.io/zone
	Region   string // label topology.kubernetes.io/region
	Ready    bool
	Cordoned bool
	Leaving  bool // it is being deleted
}

// TakesPods reports whether new pods may be placed on the node, now or once it is ready.
func (n NodeState) TakesPods() bool { return !n.Cordoned && !n.Leaving }

// What ClusterState.NotLooked may say about places.
const (
	NotLookedNodes = "nodes"
	// NotLookedVolumes: it mattered from where volumes can be reached, but they may not be read.
	NotLookedVolumes = "volumes, so it takes each disk to be in the zone where its replica runs"
)

// Place says whether some node could take a replica's pod if it were created again. It does not consider how much room a node has left.
type Place struct {
	Node string // a node that could, preferably the pod's own; empty: none
	Bars []Bar  // why each node cannot take the pod, if none can; sorted
}

// Bar is a reason why some nodes do not take a pod.
type Bar struct {
	Why   string   // such as BarCordoned
	Nodes []string // sorted
}

// The reasons that only concern a node itself.
const (
	BarCordoned = "cordoned"
	BarNotReady = "not ready"
	BarLeaving  = "being deleted"
)

// NewPlace returns a place from the reasons why each node does not take a pod; an empty reason means that it does. The pod's
// own node comes before others.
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

// String returns the reasons for all nodes, such as "cordoned: a, b; not ready: c".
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
