package guests

import (
	"fmt"
	"net/netip"

	"sigs.k8s.io/yaml"
)

// Home is the topology's entry for the cluster in which a DNS server runs.
type Home struct {
	Context string         // kubeconfig context
	Pods    []netip.Prefix // clients that the forwarder serves
}

// FindHome looks up the cluster in a topology rendered by quorate, in which all defaults are explicit.
func FindHome(topology, cluster string) (Home, error) {
	var read struct {
		Spec struct {
			Regions []struct {
				Clusters []struct {
					Name, Context string
					PodCIDRs      []string
				}
			}
		}
	}
	if err := yaml.Unmarshal([]byte(topology), &read); err != nil {
		return Home{}, fmt.Errorf("read the DNS server's topology: %w", err)
	}
	for _, region := range read.Spec.Regions {
		for _, c := range region.Clusters {
			if c.Name != cluster {
				continue
			}
			home := Home{Context: c.Context}
			for _, text := range c.PodCIDRs {
				if prefix, err := netip.ParsePrefix(text); err == nil {
					home.Pods = append(home.Pods, prefix)
				}
			}
			return home, nil
		}
	}
	return Home{}, fmt.Errorf("the DNS server's topology has no cluster %q", cluster)
}

// Admits reports whether the address is in PodCIDRs, and may therefore query the forwarder.
func (h Home) Admits(address netip.Addr) bool {
	for _, prefix := range h.Pods {
		if prefix.Contains(address) {
			return true
		}
	}
	return false
}
