package loadbalancer

import (
	"fmt"
	"net/netip"

	"quorate.dev/quorate/regions"
)

// Addresses returns the IP addresses that a DNS server must return for a replica. viewer is the cluster of an in-cluster DNS server, or
// empty for a server that all clusters share. lb is nil if the replica has no Service.
func Addresses(t *regions.Topology, id regions.ReplicaID, podIPs []string, lb *regions.LoadBalancerState, viewer string) []string {
	switch {
	case !t.MayHaveLoadBalancers(), viewer == id.Cluster: // many load balancers do not hairpin
		return podIPs
	case lb != nil && lb.Published && lb.SelectsPod:
		return lb.IPs
	case lb != nil && lb.Published:
		return nil // its address has not been accepted
	case t.HasOverlappingPodCIDRs():
		return nil // in another cluster, the pod IP may belong to a different pod
	}
	// A DNS server may get the topology of a mode switch before the Services exist, for example from a GitOps controller.
	return podIPs
}

// Rejection returns why the load balancer's addresses must not be used, or "" if the topology accepts all of them.
func Rejection(t *regions.Topology, lb regions.LoadBalancerState) string {
	for _, text := range lb.IPs {
		address, err := netip.ParseAddr(text)
		switch {
		case err == nil && t.IsPrivateAddress(address):
		case err != nil || !address.IsGlobalUnicast():
			return fmt.Sprintf("Service %s has the address %q, which other clusters cannot route to", lb.Name, text)
		case !t.AllowsPublicAddresses():
			return fmt.Sprintf("Service %s has the public address %s", lb.Name, address)
		}
	}
	return ""
}
