package planner

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Opening names the NetworkPolicies of a cluster that let traffic of its replicas through although a drill should cut it:
// policies can only allow more, never less.
type Opening struct {
	Out []string // to the other side
	In  []string // from the other side
}

// cutting says what the drill cuts.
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

// Beyond returns the address ranges of the pods that the replicas of a cluster cannot reach while some clusters are cut off,
// whether theirs is one of these or not.
func Beyond(t *regions.Topology, cut []string, cluster string) []string {
	var out []string
	for _, c := range t.OrderedClusters() {
		if slices.Contains(cut, c.Name) != slices.Contains(cut, cluster) {
			out = append(out, c.PodCIDRs...)
		}
	}
	return out
}

// refuseCut refuses a cut that would have no effect, or none that anybody could see: it would prove nothing.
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

// refuseUnknownPods refuses if a cluster has no podCIDRs: pods of other clusters are known only by their addresses.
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

// refuseOpenings refuses a cut that policies would let through. Replicas reach one another if the policies of one cluster let
// them out and those of the other let them in. For the other faults only outgoing traffic matters.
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
