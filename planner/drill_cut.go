package planner

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Opening names a cluster's NetworkPolicies that allow traffic that a drill should block. NetworkPolicies are additive, so the drill
// cannot override them.
type Opening struct {
	Out []string // egress to the other side
	In  []string // ingress from the other side
}

func (r Drill) cutting() string {
	switch r.Fault {
	case FaultNames:
		return "Disconnect " + r.What + " from all DNS servers"
	case FaultAPI:
		return "Disconnect " + r.What + " from the Kubernetes API"
	default:
		return "Isolate " + r.What + " from the other regions"
	}
}

// Beyond returns the pod CIDRs on the other side of a network partition from a cluster, whether that cluster is isolated or not.
func Beyond(t *regions.Topology, cut []string, cluster string) []string {
	var out []string
	for _, c := range t.OrderedClusters() {
		if slices.Contains(cut, c.Name) != slices.Contains(cut, cluster) {
			out = append(out, c.PodCIDRs...)
		}
	}
	return out
}

// refuseCut refuses a network partition that would have no effect, or none that the profile's probes can detect.
func (r Drill) refuseCut(pic *picture, d *draft) {
	if r.Fault == FaultIsolate {
		refuseUnknownPods(pic, d)
	}
	hooks := pic.Profile.Hooks
	if seen := map[Fault]bool{
		FaultIsolate: hooks.Serves != nil, FaultNames: hooks.Gate != nil, FaultAPI: hooks.Connects != nil,
	}; !seen[r.Fault] {
		d.refuse(Refusal{
			Code: "drill-unknown", Message: "cannot verify that this drill takes effect: profile \"" + pic.Profile.Name +
				"\" has no probe that detects the failure",
			Hint: "use the region-loss drill instead",
		})
	}
	r.refuseOpenings(d)
}

// refuseUnknownPods refuses if a cluster has no podCIDRs, because remote pods can be identified only by address.
func refuseUnknownPods(pic *picture, d *draft) {
	for _, s := range pic.sites {
		if len(s.cluster.PodCIDRs) == 0 {
			d.refuse(Refusal{
				Code: "no-pod-ranges", Cluster: s.name, Message: s.name + ": a network partition drill needs the cluster's pod address " +
					"ranges, but the topology does not set podCIDRs",
				Hint: "set podCIDRs for each cluster in the topology",
			})
		}
	}
}

// refuseOpenings refuses a network partition that existing NetworkPolicies would defeat. Replicas can connect if one cluster allows the
// egress and the other allows the ingress. For the other faults, only egress matters.
func (r Drill) refuseOpenings(d *draft) {
	cut := ClustersWith(r.Replicas)
	for _, cluster := range cut {
		here := r.Openings[cluster]
		if r.Fault != FaultIsolate {
			refuseOpening(d, cluster, here.Out)
			continue
		}
		for _, other := range slices.Sorted(maps.Keys(r.Openings)) {
			if slices.Contains(cut, other) {
				continue
			}
			there := r.Openings[other]
			if len(here.Out) > 0 && len(there.In) > 0 {
				refuseOpening(d, cluster, here.Out)
			}
			if len(there.Out) > 0 && len(here.In) > 0 {
				refuseOpening(d, other, there.Out)
			}
		}
	}
}

func refuseOpening(d *draft, cluster string, policies []string) {
	if len(policies) == 0 {
		return
	}
	refusal := Refusal{
		Code: "policy-lets-through", Cluster: cluster,
		Message: cluster + ": the drill cannot block traffic, because NetworkPolicies are additive and NetworkPolicy " +
			strings.Join(policies, ", ") + " allows it",
		Hint: "restrict that NetworkPolicy for the duration of the drill, or use the region-loss drill instead",
	}
	if !slices.Contains(d.plan.Refusals, refusal) {
		d.refuse(refusal)
	}
}
