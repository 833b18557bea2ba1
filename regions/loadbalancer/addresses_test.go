package loadbalancer

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// newTopology returns two clusters in load-balancer mode. Cluster e1 has the pod range 10.1.0.0/16.
func newTopology(westPods string) *regions.Topology {
	return &regions.Topology{Metadata: regions.Metadata{Name: "ledger"}, Spec: regions.Spec{
		TLS:     regions.TLS{Mode: regions.TLSBuiltin},
		Network: regions.Network{Mode: regions.NetworkLoadBalancer, LoadBalancer: &regions.LoadBalancer{Preset: "aws"}},
		Regions: []regions.Region{
			{Name: "east", Clusters: []regions.Cluster{{Name: "e1", Namespace: "db", PodCIDRs: []string{"10.1.0.0/16"}}}},
			{Name: "west", Clusters: []regions.Cluster{{Name: "w1", Namespace: "db", PodCIDRs: []string{westPods}}}},
		},
		Rollout: regions.Rollout{Order: []string{"east", "west"}},
	}}
}

func TestAddresses(t *testing.T) {
	const pod, balancer = "10.1.0.5", "10.9.0.1"
	separate, overlapping, flat := newTopology("10.2.0.0/16"), newTopology("10.1.0.0/17"), newTopology("10.2.0.0/16")
	flat.Spec.Network = regions.Network{Mode: regions.NetworkFlat}
	service := func(selects, published bool) *regions.LoadBalancerState {
		return &regions.LoadBalancerState{IPs: []string{balancer}, SelectsPod: selects, Published: published}
	}
	for name, tt := range map[string]struct {
		topology     *regions.Topology
		lb           *regions.LoadBalancerState
		viewer, want string
	}{
		"another cluster":                 {overlapping, service(true, true), "w1", balancer},
		"a shared server":                 {overlapping, service(true, true), "", balancer},
		"the same cluster":                {overlapping, service(true, true), "e1", pod},
		"not accepted":                    {separate, service(false, true), "w1", ""},
		"not switched yet":                {separate, service(true, false), "w1", pod},
		"no Service":                      {separate, nil, "w1", pod},
		"no Service, ambiguous pod IP":    {overlapping, nil, "w1", ""},
		"flat, with a leftover Service":   {flat, service(true, true), "w1", pod},
		"no Service, in the same cluster": {overlapping, nil, "e1", pod},
	} {
		got := Addresses(tt.topology, regions.ReplicaID{Cluster: "e1", Pool: "ledger"}, []string{pod}, tt.lb, tt.viewer)
		assert.Check(t, strings.Join(got, " ") == tt.want, "%s: %v", name, got)
	}
}

func TestRejection(t *testing.T) {
	internal, public, plaintext := newTopology("10.2.0.0/16"), newTopology("10.2.0.0/16"), newTopology("10.2.0.0/16")
	public.Spec.Network.Addresses = &regions.AddressPolicy{Public: regions.PublicAddressesAllowed}
	plaintext.Spec.Network.Addresses, plaintext.Spec.TLS.Certificates = public.Spec.Network.Addresses, regions.CertificatesOptional
	for name, tt := range map[string]struct {
		topology *regions.Topology
		ips      string
		rejected bool
	}{
		"private":                 {internal, "10.9.0.1 fd00::1", false},
		"one of two is public":    {internal, "10.9.0.1 203.0.113.1", true},
		"public, allowed":         {public, "203.0.113.1", false},
		"public, with plaintext":  {plaintext, "203.0.113.1", true},
		"loopback":                {public, "127.0.0.1", true},
		"unspecified":             {public, "0.0.0.0", true},
		"not an address":          {public, "lb.example.com", true},
		"private, with plaintext": {plaintext, "10.9.0.1", false},
	} {
		reason := Rejection(tt.topology, regions.LoadBalancerState{IPs: strings.Fields(tt.ips)})
		assert.Check(t, (reason != "") == tt.rejected, "%s: %q", name, reason)
	}
}
