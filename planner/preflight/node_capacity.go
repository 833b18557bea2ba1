package preflight

import (
	"fmt"
	"math"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

func (ch *checker) checkNodeCapacity() {
	const check = "capacity"
	if ch.skipIfForbidden(check, "nodes", "pods of all namespaces") {
		return
	}
	for _, p := range ch.cluster.Pools {
		fit, autoscaler := CountFittingReplicas(ch.cluster.Resources.Nodes, p), ch.cluster.Resources.Scaler
		shortage := fmt.Sprintf("%s: the nodes have capacity for %d of %d replicas requesting %s CPU and %s memory%s%s", p.Name, fit,
			p.Replicas, formatQuantity("cpu", p.CPU), formatQuantity("memory", p.Memory), onePerNodeSuffix(p),
			describeUntoleratedTaints(ch.cluster.Resources.Nodes, p))
		switch {
		case p.Replicas == 0:
			ch.addFinding(OK, check, p.Name+": no replicas left to schedule", "")
		case fit < int64(p.Replicas) && autoscaler != "":
			ch.addFinding(Warning, check, shortage+"; "+autoscaler+" may add nodes for the rest",
				"check that "+autoscaler+" can add nodes that are large enough and whose taints the pods tolerate")
		case fit < int64(p.Replicas):
			ch.addFinding(Failed, check, shortage, "add nodes, or lower the resource requests in the topology. If the cluster "+
				"autoscales its "+
				"nodes, run `quorate apply --skip-preflight`")
		default:
			ch.checkZoneCapacity(check, p, fit)
		}
	}
}

func onePerNodeSuffix(p Pool) string {
	if p.OnePerNode {
		return ", one per node"
	}
	return ""
}

// checkZoneCapacity warns if a declared zone has no capacity for a replica, because the replicas would then be spread unevenly.
func (ch *checker) checkZoneCapacity(check string, p Pool, fit int64) {
	for _, zone := range ch.cluster.Zones {
		if len(p.Zones) > 0 && !slices.Contains(p.Zones, zone) {
			continue
		}
		nodes := lists.Filter(ch.cluster.Resources.Nodes, func(n regions.NodeHeadroom) bool { return n.Zone == zone && p.canScheduleOn(n) })
		if len(nodes) > 0 && CountFittingReplicas(nodes, p) == 0 {
			ch.addFinding(Warning, check, fmt.Sprintf("%s: no capacity for a replica in availability zone %s", p.Name, zone),
				"add node capacity in that zone. Otherwise the replicas will be spread unevenly across zones")
			return
		}
	}
	ch.addFinding(OK, check, fmt.Sprintf("%s: the nodes have capacity for %d replicas, and %d need to be scheduled%s", p.Name, fit,
		p.Replicas,
		onePerNodeSuffix(p)), "")
}

// CountFittingReplicas returns how many replicas of a pool fit on the nodes if no other pods are scheduled. The replicas are identical,
// so the sum over the nodes is exact.
func CountFittingReplicas(nodes []regions.NodeHeadroom, p Pool) int64 {
	var sum int64
	for _, n := range nodes {
		sum += countFittingOnNode(n, p)
	}
	return sum
}

func countFittingOnNode(n regions.NodeHeadroom, p Pool) int64 {
	if len(p.Zones) > 0 && !slices.Contains(p.Zones, n.Zone) || !p.canScheduleOn(n) {
		return 0
	}
	count := max(0, n.Pods)
	for _, r := range [][2]int64{{n.CPU, p.CPU}, {n.Memory, p.Memory}} {
		limit := int64(math.MaxInt64)
		if r[1] > 0 {
			limit = max(0, r[0]) / r[1]
		}
		count = min(count, limit)
	}
	if p.OnePerNode {
		count = min(count, 1)
	}
	return count
}
