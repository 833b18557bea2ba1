package load

import (
	"maps"
	"net/netip"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/regions"
)

type networkPolicyValidator struct{ validator }

func (c networkPolicyValidator) validate() {
	const path = "spec.networkPolicy"
	p := c.t.Spec.NetworkPolicy
	if p == nil {
		return
	}
	if c.t.NeedsUserManifests() {
		c.errorf(path, codeNotForProfile, "add a NetworkPolicy to the manifests under spec.base instead",
			"%s cannot be used with spec.base: quorate does not know the labels of your pods", path)
		return
	}
	c.validatePeers(path+".clients", p.Clients)
	c.validatePeers(path+".monitoring", p.Monitoring)
	if len(c.t.OrderedClusters()) < 2 {
		return
	}
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, at string) {
		if len(cl.PodCIDRs) == 0 {
			c.errorf(at+".podCIDRs", codeMissingPodCIDRs, "set podCIDRs to the cluster's pod CIDR ranges, such as [10.1.0.0/16]",
				"cluster %q has no podCIDRs; the NetworkPolicies in the other clusters need them to allow traffic from its replicas",
				truncateForMessage(cl.Name))
		}
	})
}

func (c networkPolicyValidator) validatePeers(path string, peers []regions.Peer) {
	for i, p := range peers {
		at := indexPath(path, i)
		switch {
		case p.Namespace == "" && len(p.Labels) == 0 && p.CIDR == "":
			c.errorf(at, codeInvalidPeer, "set \"namespace\", \"labels\" or \"cidr\"", "%s is empty", at)
		case p.CIDR != "" && (p.Namespace != "" || len(p.Labels) > 0):
			c.errorf(at, codeInvalidPeer, "use two separate entries", "%s combines \"cidr\" with \"namespace\" or \"labels\". An entry "+
				"must select either IP addresses or pods", at)
		}
		if p.Namespace != "" {
			c.validateDNSLabel(at+".namespace", p.Namespace, codeInvalidNamespace)
		}
		if prefix, err := netip.ParsePrefix(p.CIDR); p.CIDR != "" && (err != nil || prefix.Masked() != prefix || prefix.Addr().Is4In6()) {
			c.errorf(at+".cidr", codeInvalidCIDR, invalidCIDRHint(prefix), "%q is not a valid CIDR range", truncateForMessage(p.CIDR))
		}
		for _, key := range slices.Sorted(maps.Keys(p.Labels)) {
			value := p.Labels[key]
			if len(validation.IsQualifiedName(key))+len(validation.IsValidLabelValue(value)) > 0 {
				c.errorf(at+".labels", codeInvalidPeer, "use a label from kubectl get pods --show-labels",
					"%s=%s is not a valid label", truncateForMessage(key), truncateForMessage(value))
			}
		}
	}
}
