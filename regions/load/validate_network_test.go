package load

import (
	"net/netip"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

const flatNetwork = "  network: {mode: flat}"

func invalidNetworkCases() []invalidTopologyCase {
	network := func(code, text string) invalidTopologyCase {
		return invalidTopologyCase{code: code, old: flatNetwork, new: "  network: {" + text + "} # here"}
	}
	balanced := func(code, text string) invalidTopologyCase {
		return network(code, "mode: loadBalancer, loadBalancer: {"+text+"}")
	}
	const policy = "  networkPolicy: {clients: [{namespace: shop}]} # here\n"
	return []invalidTopologyCase{
		network(codeNotSupportedYet, "mode: mcs"),
		network(codeNotSupportedYet, "mode: cilium"),
		network(codeUnknownValue, "mode: nodePort"),
		network(codeInvalidLoadBalancer, "mode: loadBalancer"),
		network(codeNotForNetworkMode, "mode: hostNetwork, loadBalancer: {preset: aws}"),
		network(codeUnknownValue, "addresses: {public: enabled}"),
		network(codeInvalidCIDR, "addresses: {privateCIDRs: [198.18.0.1/15]}"),
		network(codePublicAddresses, "addresses: {privateCIDRs: [0.0.0.0/0]}"),
		balanced(codeInvalidLoadBalancer, "className: a/b"),
		balanced(codeUnknownValue, "preset: gke"),
		balanced(codeInvalidLoadBalancer, "preset: none, className: 'a b'"),
		balanced(codeInvalidLoadBalancer, "preset: none, ports: [0]"),
		balanced(codeInvalidLoadBalancer, "preset: none, ports: [80, 80]"),
		balanced(codeInvalidLoadBalancer, "preset: none, annotations: {'a b': c}"),
		balanced(codeInvalidLoadBalancer, "preset: none, annotations: {quorate.dev/dns-target: pod}"),
		balanced(codeUnknownValue, "preset: metallb, nodePorts: none"),
		balanced(codeInvalidLoadBalancer, "preset: aws, nodePorts: disabled"),
		balanced(codeInvalidCIDR, "preset: none, sourceRanges: [10.0.0.1]"),
		balanced(codePublicAddresses, "preset: aws, annotations: {service.beta.kubernetes.io/aws-load-balancer-scheme: internet-facing}"),
		balanced(codePublicAddresses, "preset: azure, annotations: {service.beta.kubernetes.io/azure-load-balancer-internal: 'false'}"),
		{code: codeNotForNetworkMode, old: flatNetwork, new: policy + "  network: {mode: hostNetwork}"},
		{code: codeNotForNetworkMode, old: flatNetwork, new: policy + "  network: {mode: loadBalancer, loadBalancer: {preset: gcp}}"},
		{code: codeNotForNetworkMode, old: "          replicas: 3", new: "          replicas: 3\n          loadBalancer: {} # here"},
		{code: codeInvalidCIDR, old: "          replicas: 3", new: "          replicas: 3\n          nodeCIDRs: [nodes] # here"},
	}
}

// networkTopology has two clusters with the same pod CIDR range.
func networkTopology(tls, network, cluster string) string {
	return `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: ledger}
spec:
  profile: etcd
  image: quay.io/coreos/etcd:v3.6.16
  storage: {size: 10Gi, className: ssd}
  tls: {` + tls + `}
  network: {` + network + `}
  dns: {zone: ledger.example.com, publish: [{serve: {inCluster: {image: "quorate:v1", forwarder: "coredns:v1"}}}]}
  regions:
    - {name: east, clusters: [{name: e1, replicas: 2, dnsServers: [10.96.0.53], podCIDRs: [10.244.0.0/16], ` + cluster + `}]}
    - {name: west, clusters: [{name: w1, replicas: 1, dnsServers: [10.96.0.53], podCIDRs: [10.244.0.0/16], nodeCIDRs: [10.2.0.0/24]}]}
`
}

func TestNetworkModeRequirements(t *testing.T) {
	const (
		secure   = "mode: builtin"
		internal = "mode: loadBalancer, loadBalancer: {preset: aws}"
		public   = "mode: loadBalancer, loadBalancer: {preset: none, ports: [2379, 2380]}, addresses: {public: allowed}"
	)
	for name, tt := range map[string]struct{ tls, network, cluster, code string }{
		"flat with overlapping ranges":    {secure, "mode: flat", "", codeOverlappingPodCIDRs},
		"load balancers":                  {"mode: disabled", internal, "", ""},
		"public with TLS":                 {secure, public, "", ""},
		"public without TLS":              {"mode: disabled", public, "", codePublicAddresses},
		"public with optional TLS":        {secure + ", certificates: optional", public, "", codePublicAddresses},
		"public without a port list":      {secure, internal + ", addresses: {public: allowed}", "", codePublicAddresses},
		"host network":                    {secure, "mode: hostNetwork", "nodeCIDRs: [10.1.0.0/24]", ""},
		"host network without node CIDRs": {secure, "mode: hostNetwork", "", codeMissingNodeCIDRs},
		"a cluster overrides the scheme": {
			secure, internal, "loadBalancer: {annotations: {service.beta.kubernetes.io/aws-load-balancer-scheme: x}}", codePublicAddresses,
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, problems := Parse([]byte(networkTopology(tt.tls, tt.network, tt.cluster)), "topology.yaml")
			var codes []string
			for _, p := range problems {
				if p.Severity == regions.SeverityError {
					codes = append(codes, p.Code)
				}
			}
			assert.Equal(t, strings.Join(codes, " "), tt.code, "%v", problems)
		})
	}
}

func TestClusterOverridesLoadBalancerSettings(t *testing.T) {
	top, problems := Parse([]byte(networkTopology("mode: builtin",
		"mode: loadBalancer, loadBalancer: {preset: aws, annotations: {team: data, tier: a}, sourceRanges: [10.0.0.0/8]}",
		"loadBalancer: {preset: azure, annotations: {tier: b}, ports: [2380]}")), "topology.yaml")
	assert.Assert(t, top != nil, "%v", problems)
	east, _ := top.ClusterByName("e1")
	assert.DeepEqual(t, top.LoadBalancerOf(east), regions.LoadBalancer{
		Preset: "azure", Ports: []int{2380}, SourceRanges: []string{"10.0.0.0/8"},
		Annotations: map[string]string{"service.beta.kubernetes.io/azure-load-balancer-internal": "true", "team": "data", "tier": "b"},
	})
	west, _ := top.ClusterByName("w1")
	assert.Equal(t, top.LoadBalancerOf(west).ClassName, "service.k8s.aws/nlb")
	assert.Assert(t, top.HasOverlappingPodCIDRs())
}

func TestPrivateAddresses(t *testing.T) {
	policy := &regions.AddressPolicy{PrivateCIDRs: []string{"198.18.0.0/15"}}
	top := &regions.Topology{Spec: regions.Spec{Network: regions.Network{Addresses: policy}}}
	for address, private := range map[string]bool{
		"10.0.0.1": true, "172.31.0.1": true, "100.64.0.1": true, "fd00::1": true, "::ffff:192.168.0.1": true, "198.19.0.1": true,
		"172.32.0.1": false, "100.128.0.1": false, "203.0.113.1": false, "2001:db8::1": false, "::ffff:203.0.113.1": false,
	} {
		assert.Check(t, top.IsPrivateAddress(netip.MustParseAddr(address)) == private, address)
	}
}
