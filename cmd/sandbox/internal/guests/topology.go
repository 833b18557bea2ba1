package guests

import (
	"fmt"
	"net/netip"

	"sigs.k8s.io/yaml"
)

// Home is what the topology says about the cluster of a name server.
type Home struct {
	Context string         // by which the cluster is called in a kubeconfig
	Pods    []netip.Prefix // whose questions the forwarder answers
}

// FindHome reads it in a topology that quorate has rendered, which has all defaults written out.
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

// Admits tells whether the forwarder answers a pod with that address.
func (h Home) Admits(address netip.Addr) bool {
	for _, prefix := range h.Pods {
		if prefix.Contains(address) {
			return true
		}
	}
	return false
}
