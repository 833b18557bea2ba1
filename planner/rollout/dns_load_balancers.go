package rollout

import (
	"context"
	"fmt"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

func (n dnsChecker) lookupByViewer(ctx context.Context, name string) (map[string][]string, error) {
	if n.run.Topology.MayHaveLoadBalancers() {
		return n.run.DNS.LookupByViewer(ctx, name)
	}
	answer, err := n.run.DNS.Lookup(ctx, name)
	return map[string][]string{"": answer}, err
}

// describeViewMismatch returns "" if every DNS server returns the pod IP or the load balancer's address, whichever applies to it.
func (n dnsChecker) describeViewMismatch(ctx context.Context, pod regions.PodState, lb *regions.LoadBalancerState) string {
	if lb != nil && lb.Published && lb.Terminating {
		return fmt.Sprintf("%s: its DNS name points to Service %s, which is being deleted. Run `quorate apply` to recreate it", pod.ID,
			regions.LoadBalancerName(pod.ID.Pod()))
	}
	name := dns.ReplicaName(n.run.Topology, pod.ID)
	answers, err := n.lookupByViewer(ctx, name)
	if err != nil {
		return fmt.Sprintf("%s: DNS lookup failed: %v", pod.ID, err)
	}
	wrong := loadbalancer.FindMismatch(n.run.Topology, pod.ID, pod.IPs, lb, answers)
	switch name = strings.TrimSuffix(name, "."); {
	case wrong == nil:
		return ""
	case len(pod.IPs) == 0:
		return pod.ID.String() + ": pod has no IP address yet"
	case len(wrong.Want) == 0:
		return fmt.Sprintf("%s: DNS name %s has no address for other clusters: %s", pod.ID, name,
			loadbalancer.MissingAddressReason(pod.ID, lb))
	}
	server, fix := "the shared DNS servers", "restart `quorate dns serve` or `quorate dns sync` with this version of quorate and the "+
		"current topology, and check that it may watch Services"
	if wrong.Viewer != "" {
		server, fix = "the DNS servers in "+wrong.Viewer, "set serve.inCluster.image to this version of quorate, and check their logs"
	}
	text := fmt.Sprintf("%s: %s resolve %s to [%s], but ", pod.ID, server, name, strings.Join(wrong.Got, " "))
	want := texts.SafeLine(strings.Join(wrong.Want, " "))
	if !loadbalancer.IsTarget(n.run.Topology, pod.ID, lb, wrong.Viewer) {
		return text + "the pod's IP addresses are [" + want + "]"
	}
	return text + "the load balancer's addresses are [" + want + "]. If this persists, " + fix
}

// resolvesToPodIP reports whether a DNS server still returns a pod IP for a replica. A load balancer outlives the pod, so its address does
// not count.
func (n dnsChecker) resolvesToPodIP(ctx context.Context, v clusterSnapshot, id regions.ReplicaID) (bool, error) {
	answers, err := n.lookupByViewer(ctx, dns.ReplicaName(n.run.Topology, id))
	if err != nil {
		return false, err
	}
	for viewer, answer := range answers {
		if len(answer) > 0 && !loadbalancer.IsTarget(n.run.Topology, id, v.states[id.Cluster].LoadBalancerOf(id), viewer) {
			return true, nil
		}
	}
	return false, nil
}
