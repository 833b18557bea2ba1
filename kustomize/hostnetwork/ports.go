package hostnetwork

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// systemConflict describes a port of the pool that a system component uses on the node, or returns "". The scheduler does not know
// these ports, so it would not avoid the node.
func (p pool) systemConflict(n regions.HostNode) string {
	used := map[string]string{fmt.Sprintf("%d/TCP", n.Addresses.KubeletPort): "the kubelet"}
	if n.ControlPlane { // kubernetes.io, "Ports and Protocols"; kubeadm also serves etcd's metrics on 2381
		for _, port := range []string{"2379/TCP", "2380/TCP", "2381/TCP", "6443/TCP", "10257/TCP", "10259/TCP"} {
			used[port] = "the control plane"
		}
	}
	return p.describeConflict(n, used, "")
}

// podConflict describes a port of the pool that another pod reserves on the node, or returns "".
func (p pool) podConflict(n regions.HostNode) string {
	return p.describeConflict(n, n.HostPorts, "pod ")
}

func (p pool) describeConflict(n regions.HostNode, used map[string]string, kind string) string {
	for _, port := range p.ports {
		if used[port] != "" && slices.Contains(n.Pools, p.Name) {
			return port + " is used by " + kind + used[port]
		}
	}
	return ""
}

func (c *checker) checkPortConflicts(p pool) {
	if nodes := c.describeNodes(p.systemConflict); nodes != "" {
		c.add(true, load.CodeHostPortConflict, excludeNodesHint, "replicas of StatefulSet %s could be scheduled on nodes where they "+
			"cannot bind their ports: %s", p.Name, nodes)
		return
	}
	const hint = "move the other pods to other nodes, or change their host ports"
	// The replica's volume may not be attachable elsewhere, so it might not start again after it was terminated.
	occupied := c.describeNodes(func(n regions.HostNode) string {
		if slices.ContainsFunc(c.Replicas, func(pod regions.PodState) bool { return pod.ID.Pool == p.Name && pod.Node == n.Name }) {
			return p.podConflict(n)
		}
		return ""
	})
	if occupied != "" {
		c.add(true, load.CodeHostPortConflict, hint, "replicas of StatefulSet %s could not restart on their current nodes: %s", p.Name,
			occupied)
	} else if nodes := c.describeNodes(p.podConflict); nodes != "" {
		c.add(false, load.CodeHostPortConflict, "if you need these nodes, "+hint, "replicas of StatefulSet %s cannot be scheduled on "+
			"some nodes: %s", p.Name, nodes)
	}
}

// checkNodeCount requires a node for each replica of a pool, and of all pools that have a port in common.
func (c *checker) checkNodeCount() {
	var groups [][]pool
	for _, p := range c.pools {
		if len(p.ports) > 0 {
			groups = append(groups, []pool{p})
		}
	}
	for _, port := range lists.SortedUnique(lists.FlatMap(c.pools, func(p pool) []string { return p.ports })) {
		groups = append(groups, lists.Filter(c.pools, func(p pool) bool { return slices.Contains(p.ports, port) }))
	}
	for _, group := range groups {
		replicas := 0
		for _, p := range group {
			replicas += p.Replicas
		}
		free := lists.Filter(c.eligible, func(n regions.HostNode) bool {
			return slices.ContainsFunc(group, func(p pool) bool { return slices.Contains(n.Pools, p.Name) && p.podConflict(n) == "" })
		})
		if len(free) < replicas {
			c.add(true, CodeTooFewNodes, "add nodes, or free the ports. If an autoscaler adds nodes on demand, pass --expect-nodes to "+
				"`quorate apply`", "each replica of StatefulSet %s needs its own node with free host ports (nodes needed: %d, "+
				"available: %d)", strings.Join(lists.Map(group, func(p pool) string { return p.Name }), " and "), replicas, len(free))
			return
		}
	}
}
