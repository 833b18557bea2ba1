package preflight

import (
	"fmt"
	"math"
	"slices"

	"quorate.dev/quorate/regions"
)

func (j *judge) capacity() {
	const check = "capacity"
	if j.unseen(check, "nodes", "pods of all namespaces") {
		return
	}
	for _, p := range j.site.Pools {
		fit, scaler := Fits(j.site.Ground.Nodes, p), j.site.Ground.Scaler
		short := fmt.Sprintf("%s: the nodes have capacity for %d of %d replicas requesting %s CPU and %s memory%s%s", p.Name, fit,
			p.Replicas, shown("cpu", p.CPU), shown("memory", p.Memory), apart(p), keptAway(j.site.Ground.Nodes, p))
		switch {
		case p.Replicas == 0:
			j.say(OK, check, p.Name+": no replicas left to schedule", "")
		case fit < int64(p.Replicas) && scaler != "":
			j.say(Warning, check, short+"; "+scaler+" may add nodes for the rest",
				"check that "+scaler+" can add nodes that are large enough and whose taints the pods tolerate")
		case fit < int64(p.Replicas):
			j.say(Failed, check, short, "add nodes, or lower the resource requests in the topology. If the cluster autoscales its "+
				"nodes, run `quorate apply --skip-preflight`")
		default:
			j.tight(check, p, fit)
		}
	}
}

func apart(p Pool) string {
	if p.OnePerNode {
		return ", one per node"
	}
	return ""
}

// tight warns if a declared zone has no capacity for a replica, because the replicas would then be spread unevenly.
func (j *judge) tight(check string, p Pool, fit int64) {
	for _, zone := range j.site.Zones {
		if len(p.Zones) > 0 && !slices.Contains(p.Zones, zone) {
			continue
		}
		var nodes []regions.NodeRoom
		for _, n := range j.site.Ground.Nodes {
			if n.Zone == zone && p.accepts(n) {
				nodes = append(nodes, n)
			}
		}
		if len(nodes) > 0 && Fits(nodes, p) == 0 {
			j.say(Warning, check, fmt.Sprintf("%s: no capacity for a replica in availability zone %s", p.Name, zone),
				"add node capacity in that zone. Otherwise the replicas will be spread unevenly across zones")
			return
		}
	}
	j.say(OK, check, fmt.Sprintf("%s: the nodes have capacity for %d replicas, and %d need to be scheduled%s", p.Name, fit, p.Replicas,
		apart(p)), "")
}

// Fits returns how many replicas of a pool fit on the nodes if no other pods are scheduled. The replicas are identical, so the sum over
// the nodes is exact.
func Fits(nodes []regions.NodeRoom, p Pool) int64 {
	var sum int64
	for _, n := range nodes {
		sum += fitsOn(n, p)
	}
	return sum
}

func fitsOn(n regions.NodeRoom, p Pool) int64 {
	if len(p.Zones) > 0 && !slices.Contains(p.Zones, n.Zone) || !p.accepts(n) {
		return 0
	}
	most := max(0, n.Pods)
	for _, r := range [][2]int64{{n.CPU, p.CPU}, {n.Memory, p.Memory}} {
		limit := int64(math.MaxInt64)
		if r[1] > 0 {
			limit = max(0, r[0]) / r[1]
		}
		most = min(most, limit)
	}
	if p.OnePerNode {
		most = min(most, 1)
	}
	return most
}
