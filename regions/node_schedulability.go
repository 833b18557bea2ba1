package regions

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// NodeState is the observed state of a node.
type NodeState struct {
	Name     string
	Zone     string // label topology.kubernetes.io/zone
	Region   string // label topology.kubernetes.io/region
	Ready    bool
	Cordoned bool
	Leaving  bool // the node is being deleted
	// Unreachable is set if its kubelet has stopped reporting, and OutOfService if it has the taint node.kubernetes.io/out-of-service.
	Unreachable, OutOfService bool
	NotReadySince             time.Time // zero if it is ready, or the time is unknown
}

// IsSchedulable reports whether new pods can be scheduled on the node, now or once it is ready.
func (n NodeState) IsSchedulable() bool { return !n.Cordoned && !n.Leaving }

// Entries of ClusterState.Forbidden that affect schedulability.
const (
	UnreadNodes = "nodes"
	// UnreadPVAffinity means that the PVs' node affinity was needed, but reading PVs is forbidden.
	UnreadPVAffinity = "volumes, so it takes each disk to be in the zone where its replica runs"
)

// Schedulability is whether a replica's pod could be scheduled if it were recreated. It ignores the nodes' free capacity.
type Schedulability struct {
	Node string         // a feasible node, preferably the pod's current one; empty if there is none
	Bars []FilterReason // why each node was filtered out, if none is feasible; sorted
}

// FilterReason is a reason why some nodes cannot run a pod.
type FilterReason struct {
	Why   string   // such as FilterCordoned
	Nodes []string // sorted
}

// The reasons that depend only on the node.
const (
	FilterCordoned    = "cordoned"
	FilterNotReady    = "not ready"
	FilterTerminating = "being deleted"
)

// NewSchedulability builds the result from each node's filter reason; an empty reason marks a feasible node. It prefers the pod's own node.
func NewSchedulability(own string, reasons map[string]string) *Schedulability {
	why := map[string][]string{}
	free := ""
	for _, node := range slices.Sorted(maps.Keys(reasons)) {
		switch reason := reasons[node]; {
		case reason != "":
			why[reason] = append(why[reason], node)
		case free == "" || node == own:
			free = node
		}
	}
	if free != "" {
		return &Schedulability{Node: free}
	}
	p := &Schedulability{}
	for _, reason := range slices.Sorted(maps.Keys(why)) {
		p.Bars = append(p.Bars, FilterReason{reason, why[reason]})
	}
	return p
}

// String returns the feasible node, or else the filter reasons, such as "cordoned: a, b; not ready: c".
func (p Schedulability) String() string {
	const shown = 3
	if p.Node != "" {
		return p.Node
	}
	if len(p.Bars) == 0 {
		return "the cluster has no nodes"
	}
	out := make([]string, len(p.Bars))
	for i, reason := range p.Bars {
		out[i] = reason.Why + ": " + strings.Join(reason.Nodes[:min(shown, len(reason.Nodes))], ", ")
		if more := len(reason.Nodes) - shown; more > 0 {
			out[i] += fmt.Sprintf(" and %d more", more)
		}
	}
	return strings.Join(out, "; ")
}
