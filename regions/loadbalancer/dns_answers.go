package loadbalancer

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// Mismatch is a DNS answer that differs from [Addresses].
type Mismatch struct {
	Viewer    string
	Got, Want []string // sorted. Want is empty if the name cannot have an address yet; see [MissingAddressReason]
}

// FindMismatch checks the DNS answers for a replica's name, by viewer. It returns the first wrong answer, or nil.
func FindMismatch(
	t *regions.Topology, id regions.ReplicaID, podIPs []string, lb *regions.LoadBalancerState, answers map[string][]string,
) *Mismatch {
	for _, viewer := range slices.Sorted(maps.Keys(answers)) {
		got, want := answers[viewer], Addresses(t, id, podIPs, lb, viewer)
		// A subset is enough, because a Service may publish only one IP family of a dual-stack pod.
		correct := len(got) > 0 && countContained(got, want) == len(got)
		if IsTarget(t, id, lb, viewer) && len(lb.Hostnames) > 0 {
			// Each lookup of a load balancer's host name can return a different subset of its addresses.
			correct = countContained(got, want) > 0 && countContained(got, podIPs) == 0
		}
		if !correct {
			return &Mismatch{Viewer: viewer, Got: slices.Sorted(slices.Values(got)), Want: slices.Sorted(slices.Values(want))}
		}
	}
	return nil
}

// IsTarget reports whether the viewer must resolve the replica's name to its load balancer, even while the replica has no pod.
func IsTarget(t *regions.Topology, id regions.ReplicaID, lb *regions.LoadBalancerState, viewer string) bool {
	return t.MayHaveLoadBalancers() && viewer != id.Cluster && lb != nil && lb.Published && lb.SelectsPod
}

// MissingAddressReason explains why [Addresses] is empty for other clusters although the replica's pod runs, and names the next step.
func MissingAddressReason(id regions.ReplicaID, lb *regions.LoadBalancerState) string {
	name := regions.LoadBalancerName(id.Pod())
	switch {
	case lb == nil:
		return fmt.Sprintf("Service %s does not exist. Run `quorate apply` to create it", name)
	case lb.ResolveError != "" && len(lb.IPs) == 0:
		return fmt.Sprintf("the host name of Service %s does not resolve (%s). Check that this machine can resolve it", name,
			texts.SafeLine(lb.ResolveError))
	case len(lb.IPs) == 0:
		return fmt.Sprintf("Service %s has no load balancer address yet. Check its events with `kubectl describe service %[1]s`", name)
	}
	return fmt.Sprintf("the address of Service %s has not been accepted and published yet. Run `quorate apply` to publish it", name)
}

// countContained counts the addresses that are in list, in any notation.
func countContained(addresses, list []string) (count int) {
	for _, text := range addresses {
		address, err := netip.ParseAddr(text)
		if err == nil && slices.ContainsFunc(list, func(text string) bool {
			other, err := netip.ParseAddr(text)
			return err == nil && other.Unmap() == address.Unmap()
		}) {
			count++
		}
	}
	return count
}
