package discover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
)

const gibibyte = int64(1) << 30

// The requests of a replica: the default if its node does not exist yet, and the bounds. GKE Autopilot rejects a pod that has required
// anti-affinity and less than 500m.
const (
	defaultMilliCPU, minMilliCPU, maxMilliCPU = 2000, 500, 4000
	defaultMemory, minMemory, maxMemory       = 8 * gibibyte, gibibyte / 2, 16 * gibibyte
)

// chooseResourceRequests returns the largest preset size that takes at most half of each node that a replica needs.
func (b *proposalBuilder) chooseResourceRequests() (cpu, memory, why string) {
	milli := b.chooseRequest(func(n Node) int64 { return n.MilliCPU }, defaultMilliCPU, minMilliCPU, maxMilliCPU)
	bytes := b.chooseRequest(func(n Node) int64 { return n.Memory }, defaultMemory, minMemory, maxMemory)
	cpu, memory = fmt.Sprintf(`"%d"`, milli/1000), fmt.Sprintf("%dGi", bytes/gibibyte)
	if milli < 1000 {
		cpu = fmt.Sprintf("%dm", milli)
	}
	if bytes < gibibyte {
		memory = fmt.Sprintf("%dMi", bytes>>20)
	}
	return cpu, memory, b.explainSizing() + " " + b.explainQoS()
}

// chooseRequest halves the highest request until it suits every cluster.
func (b *proposalBuilder) chooseRequest(allocatable func(Node) int64, standard, lowest, highest int64) int64 {
	kindNodes := 0
	for _, f := range b.clusters {
		if f.isKind() {
			kindNodes += len(f.facts.Nodes)
		}
	}
	request := highest
	for _, f := range b.clusters {
		limit := standard
		if capacity := f.replicaNodeCapacity(allocatable); capacity > 0 && f.isKind() {
			limit = capacity / 2 / int64(kindNodes) // every node reports the capacity of the host that they share
		} else if capacity > 0 {
			limit = capacity / 2
		}
		for request > max(limit, lowest) {
			request /= 2
		}
	}
	return request
}

// replicaNodeCapacity returns the capacity of the smallest node that the replicas need, if they take the largest nodes, one each, and use
// every availability zone. It returns 0 if the current nodes do not determine that.
func (f ProposedCluster) replicaNodeCapacity(allocatable func(Node) int64) int64 {
	nodes := lists.Filter(untaintedNodes(f.facts), func(n Node) bool { return allocatable(n) > 0 })
	if len(nodes) == 0 || f.facts.SizesNodesForPods {
		return 0
	}
	slices.SortFunc(nodes, func(x, y Node) int { return cmp.Compare(allocatable(y), allocatable(x)) })
	byZone := map[string][]Node{}
	for _, n := range nodes {
		byZone[n.Zone] = append(byZone[n.Zone], n)
	}
	replicas := max(f.Replicas, 1)
	capacity := allocatable(nodes[min(replicas, len(nodes))-1])
	perZone := (replicas + len(byZone) - 1) / len(byZone)
	for _, inZone := range byZone {
		capacity = min(capacity, allocatable(inZone[min(perZone, len(inZone))-1]))
	}
	return capacity
}

func (b *proposalBuilder) explainSizing() string {
	const floor = ", but at least 500m and 512Mi."
	unknown := b.clusterNamesWhere(func(f ProposedCluster) bool {
		return f.replicaNodeCapacity(func(n Node) int64 { return min(n.MilliCPU, n.Memory) }) == 0
	})
	switch {
	case b.example:
		return ""
	case unknown != "":
		return "An estimate, because the nodes for the replicas of " + unknown + " are unknown or created on demand."
	case slices.ContainsFunc(b.clusters, ProposedCluster.isKind):
		return "At most half the capacity of the host that the kind nodes share, divided among them" + floor
	}
	return "At most half the capacity of the nodes that the replicas need" + floor
}

// explainQoS names the pod's QoS class. The init containers of built-in manifests have the database's resources, so only a sidecar can
// lower the class.
func (b *proposalBuilder) explainQoS() string {
	burstable := lists.Filter(b.profile.Sidecars, func(s profiles.Sidecar) bool {
		return s.Limits["cpu"] == "" || s.Limits["memory"] == "" || !maps.Equal(s.Requests, s.Limits)
	})
	if len(burstable) == 0 {
		return "The limits default to the requests, so the pod's QoS class is Guaranteed."
	}
	names := lists.Map(burstable, func(s profiles.Sidecar) string { return s.Name })
	return "The limits default to the requests. The pod's QoS class is Burstable, because sidecar " + strings.Join(names, ", ") +
		" can use more than it requests."
}
