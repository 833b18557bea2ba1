package planner

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// AllowingPolicies names a cluster's NetworkPolicies that allow traffic that a drill should block. NetworkPolicies are additive, so the
// drill cannot override them.
type AllowingPolicies struct {
	Out []string // egress to the other side
	In  []string // ingress from the other side
}

func (r Drill) networkPartitionSummary() string {
	switch r.Fault {
	case FaultDNS:
		return "Disconnect " + r.What + " from all DNS servers"
	case FaultAPI:
		return "Disconnect " + r.What + " from the Kubernetes API"
	default:
		return "Isolate " + r.What + " from the other regions"
	}
}

// BlockedPodCIDRs returns the pod CIDRs on the other side of a network partition from a cluster, whether that cluster is isolated or not.
func BlockedPodCIDRs(t *regions.Topology, isolated []string, cluster string) []string {
	var out []string
	for _, c := range t.OrderedClusters() {
		if slices.Contains(isolated, c.Name) != slices.Contains(isolated, cluster) {
			out = append(out, c.PodCIDRs...)
		}
	}
	return out
}

// refuseIneffectivePartition refuses a network partition that would have no effect, or none that the profile's probes can detect.
func (r Drill) refuseIneffectivePartition(ps *planState, b *planBuilder) {
	if r.refuseDrillInNetworkMode(ps, b) {
		return
	}
	if r.Fault == FaultIsolate {
		refuseMissingPodCIDRs(ps, b)
	}
	commands := ps.Profile.Hooks
	if detectable := map[Fault]bool{
		FaultIsolate: commands.QuorumRead != nil, FaultAPI: commands.Connectivity != nil,
		FaultDNS: commands.HealthCheck != nil && (commands.Connectivity != nil ||
			slices.ContainsFunc(commands.HealthCheck.Tables, profiles.HealthTable.ListsPeers)),
	}; !detectable[r.Fault] {
		b.addRefusal(Refusal{
			Code: "drill-unknown", Message: "cannot verify that this drill takes effect: profile \"" + ps.Profile.Name +
				"\" has no probe that detects the failure",
			Hint: "use the region-loss drill instead",
		})
	}
	r.refuseAllowingPolicies(b)
}

// refuseMissingPodCIDRs refuses if a cluster has no podCIDRs, because remote pods can be identified only by address.
func refuseMissingPodCIDRs(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if len(s.spec.PodCIDRs) == 0 {
			b.addRefusal(Refusal{
				Code: "no-pod-ranges", Cluster: s.name, Message: s.name + ": a network partition drill needs the cluster's pod address " +
					"ranges, but the topology does not set podCIDRs",
				Hint: "set podCIDRs for each cluster in the topology",
			})
		}
	}
}

// refuseAllowingPolicies refuses a network partition that existing NetworkPolicies would defeat. Replicas can connect if one cluster
// allows the egress and the other allows the ingress. For the other faults, only egress matters.
func (r Drill) refuseAllowingPolicies(b *planBuilder) {
	isolated := ClustersOfReplicas(r.Replicas)
	for _, cluster := range isolated {
		here := r.Openings[cluster]
		if r.Fault != FaultIsolate {
			addAllowingPolicyRefusal(b, cluster, here.Out)
			continue
		}
		for _, other := range slices.Sorted(maps.Keys(r.Openings)) {
			if slices.Contains(isolated, other) {
				continue
			}
			there := r.Openings[other]
			if len(here.Out) > 0 && len(there.In) > 0 {
				addAllowingPolicyRefusal(b, cluster, here.Out)
			}
			if len(there.Out) > 0 && len(here.In) > 0 {
				addAllowingPolicyRefusal(b, other, there.Out)
			}
		}
	}
}

func addAllowingPolicyRefusal(b *planBuilder, cluster string, policies []string) {
	if len(policies) == 0 {
		return
	}
	refusal := Refusal{
		Code: "policy-lets-through", Cluster: cluster,
		Message: cluster + ": the drill cannot block traffic, because NetworkPolicies are additive and NetworkPolicy " +
			strings.Join(policies, ", ") + " allows it",
		Hint: "restrict that NetworkPolicy for the duration of the drill, or use the region-loss drill instead",
	}
	if !slices.Contains(b.plan.Refusals, refusal) {
		b.addRefusal(refusal)
	}
}
