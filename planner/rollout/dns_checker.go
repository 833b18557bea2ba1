package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// dnsChecker verifies the DNS records of replicas.
type dnsChecker struct{ stepBase }

// describePendingRecords lists the targets that have no pod IP yet, or whose DNS record is wrong.
func (n dnsChecker) describePendingRecords(ctx context.Context, v clusterSnapshot, targets []regions.ReplicaID) []string {
	missing := v.describeUnreachable(planner.ClustersOfReplicas(targets))
	for _, id := range targets {
		state, known := v.states[id.Cluster]
		if !known {
			continue
		}
		pod := planner.FindPod(state, id)
		if pod == nil || len(pod.IPs) == 0 {
			missing = append(missing, id.String()+": pod has no IP address yet")
			continue
		}
		if blocker := n.describeRecordMismatch(ctx, state, *pod); blocker != "" {
			missing = append(missing, blocker)
		}
	}
	return missing
}

// describeRecordMismatch returns "" if the replica's DNS name resolves to exactly its pod's addresses or, where that applies, to its load
// balancer. state is the pod's cluster.
func (n dnsChecker) describeRecordMismatch(ctx context.Context, state regions.ClusterState, pod regions.PodState) string {
	if n.run.Topology.MayHaveLoadBalancers() {
		return n.describeViewMismatch(ctx, pod, state.LoadBalancerOf(pod.ID))
	}
	name := dns.ReplicaName(n.run.Topology, pod.ID)
	answer, err := n.run.DNS.Lookup(ctx, name)
	if err != nil {
		return fmt.Sprintf("%s: DNS lookup failed: %v", pod.ID, err)
	}
	if !dns.ResolvesToPod(answer, pod.IPs) {
		got, want := slices.Sorted(slices.Values(answer)), slices.Sorted(slices.Values(pod.IPs))
		return fmt.Sprintf("%s: DNS name %s resolves to [%s], but the pod's IP addresses are [%s]", pod.ID, strings.TrimSuffix(name,
			"."), strings.Join(got, " "), strings.Join(want, " "))
	}
	return ""
}

const maxParallelLookups = 16

// findRecordMismatches checks every expected replica that is not already known to be unhealthy.
func (n dnsChecker) findRecordMismatches(ctx context.Context, v clusterSnapshot,
	unhealthy map[regions.ReplicaID]string,
) map[regions.ReplicaID]string {
	out := map[regions.ReplicaID]string{}
	var mu sync.Mutex
	group := n.run.Clock.Group()
	group.SetLimit(maxParallelLookups)
	for _, state := range v.sortedStates() {
		for _, id := range planner.ExpectedMembers(state) {
			if unhealthy[id] != "" {
				continue
			}
			pod := *planner.FindPod(state, id)
			group.Go(func() error {
				if reason := n.describeRecordMismatch(ctx, state, pod); reason != "" {
					mu.Lock()
					defer mu.Unlock()
					out[id] = reason
				}
				return nil
			})
		}
	}
	_ = group.Wait() // the goroutines write into out
	return out
}
