package load

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

const maxPort = 65535

// networkValidator checks spec.network and the clusters' settings for it.
type networkValidator struct{ validator }

func (c networkValidator) validate() {
	c.validateMode()
	c.validateAddressPolicy()
	c.validateLoadBalancers()
	c.validateConnectivity()
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		c.validateCIDRs(path+".nodeCIDRs", cl.NodeCIDRs)
		if c.t.UsesHostNetwork() && c.t.InClusterDNSServer() != nil && len(cl.NodeCIDRs) == 0 {
			c.errorf(path+".nodeCIDRs", codeMissingNodeCIDRs, "set nodeCIDRs to the subnets of the cluster's nodes, such as "+
				"[10.101.0.0/20]", "cluster %q has no nodeCIDRs. Replicas in the host network query the in-cluster DNS server from "+
				"their nodes' addresses, and the server refuses queries from unknown ranges", truncateForMessage(cl.Name))
		}
	})
	if c.t.Spec.NetworkPolicy == nil {
		return
	}
	const hint = "remove spec.networkPolicy, and restrict access with "
	switch {
	case c.t.UsesLoadBalancers():
		c.errorf("spec.networkPolicy", codeNotForNetworkMode, hint+"network.loadBalancer.sourceRanges and TLS", "spec.networkPolicy "+
			"cannot be used with `network.mode: %s`: load balancers rewrite source addresses, so a policy cannot identify the replicas "+
			"of other clusters", regions.NetworkLoadBalancer)
	case c.t.UsesHostNetwork():
		c.errorf("spec.networkPolicy", codeNotForNetworkMode, hint+"the nodes' firewall rules and TLS", "spec.networkPolicy cannot be "+
			"used with `network.mode: %s`: most CNI plugins do not apply policies to pods in the host network", regions.NetworkHost)
	}
}

func (c networkValidator) validateMode() {
	const path = "spec.network.mode"
	mode := c.t.Spec.Network.Mode
	replacement := map[string]string{
		"cilium": "use `mode: flat`: Cilium Cluster Mesh routes pod IPs between clusters",
		"mcs":    "use `mode: flat` if pod IPs are routable between the clusters, otherwise `mode: loadBalancer`",
		"istio":  "use `mode: flat` if the mesh has a single network, otherwise `mode: loadBalancer`",
	}
	if hint := replacement[mode]; hint != "" {
		c.errorf(path, codeNotSupportedYet, hint, "%s is not a network mode", mode)
		return
	}
	c.validateEnum(path, mode, networkModes())
	// The planner checks a profile from a directory, whose hook may depend on the TLS mode.
	if facts, isBuiltin := profiles.Of(c.t.Spec.Profile); c.t.UsesLoadBalancers() && isBuiltin && facts.Hooks.MemberIdentity == nil {
		c.errorf(path, codeNotForProfile, "use another network mode, or a profile directory with hooks.memberIdentity",
			"profile %q has no hooks.memberIdentity, so quorate cannot verify that a replica is reachable through its load balancer",
			facts.Name)
	}
}

func (c networkValidator) validateAddressPolicy() {
	const path = "spec.network.addresses"
	policy := c.t.Spec.Network.Addresses
	if policy == nil {
		return
	}
	c.validateEnum(path+".public", policy.Public, publicAddressModes())
	c.validateCIDRs(path+".privateCIDRs", policy.PrivateCIDRs)
	for i, text := range policy.PrivateCIDRs {
		if prefix, err := netip.ParsePrefix(text); err == nil && prefix.Bits() < 7 { // fc00::/7 is the largest private range
			c.errorf(indexPath(path+".privateCIDRs", i), codePublicAddresses, "list only the ranges of your own network",
				"%s includes a large part of the internet", prefix)
		}
	}
	if policy.Public == regions.PublicAddressesAllowed && !regions.RequiresCertificates(c.t) {
		c.errorf(path+".public", codePublicAddresses, "require TLS certificates in spec.tls, or remove this field",
			"public addresses cannot be allowed while the replicas accept connections without TLS")
	}
}

func (c networkValidator) validateLoadBalancers() {
	const path = "spec.network.loadBalancer"
	all := c.t.Spec.Network.LoadBalancer
	switch {
	case all == nil && c.t.UsesLoadBalancers():
		c.errorf(path, codeInvalidLoadBalancer, "add `loadBalancer: {preset: NAME}`, where NAME is one of "+
			strings.Join(loadBalancerPresetNames(), ", "), "`network.mode: %s` requires %s", regions.NetworkLoadBalancer, path)
		return
	case all != nil && c.t.UsesHostNetwork():
		c.errorf(path, codeNotForNetworkMode, "remove it. If the deployment has load balancers, first apply it with `mode: flat`",
			"%s cannot be used with `network.mode: %s`", path, regions.NetworkHost)
		return
	case all != nil:
		c.validateLoadBalancerFields(path, *all)
	}
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, at string) {
		switch at += ".loadBalancer"; {
		case cl.LoadBalancer == nil:
			at = path
		case all == nil:
			c.errorf(at, codeNotForNetworkMode, "remove it, or set "+path, "a cluster's loadBalancer overrides %s, which is not set", path)
		default:
			c.validateLoadBalancerFields(at, *cl.LoadBalancer)
		}
		if c.t.UsesLoadBalancers() && !c.hasErrorAt(at) {
			c.validateEffectiveLoadBalancer(at, cl)
		}
	})
}

// hasErrorAt avoids one report per cluster for a setting that all clusters share.
func (c networkValidator) hasErrorAt(path string) bool {
	return slices.ContainsFunc(c.items, func(p positionedProblem) bool {
		return p.Severity == regions.SeverityError && strings.HasPrefix(p.Path, path)
	})
}

func (c networkValidator) validateLoadBalancerFields(path string, lb regions.LoadBalancer) {
	if preset := regions.PresetOfPlatform(lb.Preset); preset != "" {
		c.errorf(path+".preset", codeUnknownValue, "did you mean "+preset+"?", "%s.preset cannot be %q", path, lb.Preset)
	} else {
		c.validateEnum(path+".preset", lb.Preset, loadBalancerPresetNames())
	}
	c.validateEnum(path+".nodePorts", lb.NodePorts, nodePortModes())
	c.validateCIDRs(path+".sourceRanges", lb.SourceRanges)
	if lb.ClassName != "" && len(validation.IsQualifiedName(lb.ClassName)) > 0 {
		c.errorf(path+".className", codeInvalidLoadBalancer, "use the class of your load balancer controller, such as "+
			"eks.amazonaws.com/nlb", "%q is not a valid loadBalancerClass", truncateForMessage(lb.ClassName))
	}
	for i, port := range lb.Ports {
		if port < 1 || port > maxPort || slices.Index(lb.Ports, port) != i {
			c.errorf(indexPath(path+".ports", i), codeInvalidLoadBalancer, "list each port once, as a number from 1 to 65535",
				"port %d is out of range or repeated", port)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(lb.Annotations)) {
		at := fieldPath(path+".annotations", key)
		switch {
		case len(validation.IsQualifiedName(strings.ToLower(key))) > 0:
			c.errorf(at, codeInvalidLoadBalancer, "use a key of the form example.com/name", "%q is not a valid annotation key",
				truncateForMessage(key))
		case strings.HasPrefix(key, "quorate.dev/"):
			c.errorf(at, codeInvalidLoadBalancer, "remove the annotation", "the prefix quorate.dev/ is reserved for quorate's annotations")
		}
	}
}

// validateEffectiveLoadBalancer checks the combination of the preset, spec.network.loadBalancer and the cluster's overrides.
func (c networkValidator) validateEffectiveLoadBalancer(path string, cl regions.Cluster) {
	lb := c.t.LoadBalancerOf(cl)
	preset := regions.LoadBalancerPresets()[lb.Preset]
	switch key := preset.InternalKey; {
	case lb.Preset == "":
		c.errorf(path+".preset", codeInvalidLoadBalancer, "set preset to one of "+strings.Join(loadBalancerPresetNames(), ", "),
			"cluster %q has no load balancer preset", truncateForMessage(cl.Name))
	case c.t.AllowsPublicAddresses() && len(lb.Ports) == 0:
		c.errorf(path+".ports", codePublicAddresses, "list only the ports that require TLS", "ports is required if public addresses "+
			"are allowed, because the default includes metrics and health ports that have no authentication")
	case !c.t.AllowsPublicAddresses() && !strings.EqualFold(lb.Annotations[key], preset.Annotations[key]):
		c.errorf(path+".annotations", codePublicAddresses, "remove the annotation, or set `network.addresses.public: allowed`",
			"annotation %s would make the load balancers of cluster %q public", key, truncateForMessage(cl.Name))
	case lb.NodePorts == regions.NodePortsDisabled && lb.Annotations[regions.AWSTargetTypeAnnotation] == "instance":
		c.errorf(path+".nodePorts", codeInvalidLoadBalancer, "set `nodePorts: enabled` for this cluster, or set the annotation "+
			regions.AWSTargetTypeAnnotation+" to ip", "the load balancers of cluster %q use instance targets, which need node ports",
			truncateForMessage(cl.Name))
	}
	for _, pool := range c.t.Pools(cl) {
		name := regions.LoadBalancerName(regions.ReplicaID{Pool: pool.Name, Ordinal: max(pool.Replicas-1, 0)}.Pod())
		if len(validation.IsDNS1035Label(name)) > 0 && !c.hasErrorAt(path) {
			c.errorf(path, codeInvalidLoadBalancer, "give the StatefulSet a name that starts with a letter",
				"%q is not a valid name for a replica's Service", truncateForMessage(name))
		}
	}
}

func (c networkValidator) validateCIDRs(path string, cidrs []string) {
	for i, text := range cidrs {
		if prefix, err := netip.ParsePrefix(text); err != nil || prefix.Masked() != prefix || prefix.Addr().Is4In6() {
			c.errorf(indexPath(path, i), codeInvalidCIDR, invalidCIDRHint(prefix), "%q is not a valid CIDR range", truncateForMessage(text))
		}
	}
}
