package quoratepods

import (
	"fmt"
	"net/netip"
	"slices"

	"sigs.k8s.io/yaml"
)

// LocalCluster is the topology's entry for the cluster in which a DNS server runs.
type LocalCluster struct {
	Context  string         // kubeconfig context
	PodCIDRs []netip.Prefix // clients that the forwarder serves
}

// FindLocalCluster looks up the cluster in a topology rendered by quorate, in which all defaults are explicit.
func FindLocalCluster(topology, cluster string) (LocalCluster, error) {
	var parsed struct {
		Spec struct {
			Regions []struct {
				Clusters []struct {
					Name, Context string
					PodCIDRs      []string
				}
			}
		}
	}
	if err := yaml.Unmarshal([]byte(topology), &parsed); err != nil {
		return LocalCluster{}, fmt.Errorf("read the DNS server's topology: %w", err)
	}
	for _, region := range parsed.Spec.Regions {
		for _, c := range region.Clusters {
			if c.Name != cluster {
				continue
			}
			localCluster := LocalCluster{Context: c.Context}
			for _, text := range c.PodCIDRs {
				if prefix, err := netip.ParsePrefix(text); err == nil {
					localCluster.PodCIDRs = append(localCluster.PodCIDRs, prefix)
				}
			}
			return localCluster, nil
		}
	}
	return LocalCluster{}, fmt.Errorf("the DNS server's topology has no cluster %q", cluster)
}

// ContainsPodIP reports whether the address is in PodCIDRs, and may therefore query the forwarder.
func (h LocalCluster) ContainsPodIP(address netip.Addr) bool {
	return slices.ContainsFunc(h.PodCIDRs, func(prefix netip.Prefix) bool { return prefix.Contains(address) })
}
