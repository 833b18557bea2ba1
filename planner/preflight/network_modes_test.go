package preflight

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestNetworkModeFindings(t *testing.T) {
	t.Parallel()
	overlap := func(a, b *TargetCluster) { a.PodCIDRs, b.PodCIDRs = []string{"10.9.0.0/16"}, []string{"10.9.0.0/16"} }
	tcp, identity := ProbeQuery{QueryTCP, "10.2.0.4:7000", "two"}, IdentityQuery("two", "10.2.0.4:7000", "n")
	accepted := ProbeResult{Kind: tcp.Kind, Target: tcp.Target}
	silentPeer := func() *ProbeReport {
		return NewProbeReport("one", "p", []ProbeQuery{tcp, identity},
			[]ProbeResult{accepted, {Kind: identity.Kind, Target: identity.Target, Error: "no reply"}})
	}
	needsQuota := func(resource string, hard int64) func(a, _ *TargetCluster) {
		return func(a, _ *TargetCluster) {
			a.NewLoadBalancers, a.LoadBalancerPorts, a.Resources.Quotas = 3, 2, []regions.Quota{{Resource: resource, Hard: hard}}
		}
	}
	for name, test := range map[string]struct {
		mode string
		edit func(a, b *TargetCluster)
		want []string
	}{
		"overlap":                     {regions.NetworkFlat, overlap, []string{"pod-addresses failed " + CodeUseOtherMode}},
		"overlap with load balancers": {regions.NetworkLoadBalancer, overlap, nil},
		"overlap in the host network": {regions.NetworkHost, overlap, nil},
		"overlap of pods and of nodes": {regions.NetworkFlat, func(a, b *TargetCluster) {
			overlap(a, b)
			a.Resources.Nodes[0].Addresses.InternalIPs, b.Resources.Nodes[1].Addresses.InternalIPs = []string{"10.0.0.4"},
				[]string{"10.0.0.4"}
		}, []string{"pod-addresses failed " + CodeUseLoadBalancer}},
		"overlap with public nodes": {regions.NetworkFlat, func(a, b *TargetCluster) {
			overlap(a, b)
			for i := range a.Resources.Nodes {
				a.Resources.Nodes[i].Addresses.ExternalIPs = []string{"203.0.113.7"}
			}
		}, []string{"pod-addresses failed " + CodeUseLoadBalancer}},
		"another pod accepts": {
			regions.NetworkFlat, func(a, _ *TargetCluster) { a.Probe = silentPeer() },
			[]string{"network failed wrong-peer", "network-mode failed " + CodeUseOtherMode},
		},
		"a load balancer accepts a replica": {regions.NetworkLoadBalancer, func(a, _ *TargetCluster) {
			a.Probe = NewProbeReport("one", "p", []ProbeQuery{tcp}, []ProbeResult{accepted})
		}, []string{"network warning unverified", "hairpin warning not-checked"}},
		"a replica cannot reach an API server": {regions.NetworkFlat, func(a, _ *TargetCluster) {
			a.Probe = &ProbeReport{FromReplica: true, APIServers: []NetworkPath{{To: "two", Error: "i/o timeout"}}}
		}, []string{"api-servers warning unreachable"}},
		"loopback API server": {
			regions.NetworkFlat, func(a, _ *TargetCluster) { a.APIServerProblem = "loopback" },
			[]string{"api-servers failed unusable-address"},
		},
		"load balancer quota": {regions.NetworkLoadBalancer, needsQuota("services.loadbalancers", 2), []string{"quota failed "}},
		"node port quota":     {regions.NetworkLoadBalancer, needsQuota("services.nodeports", 5), []string{"quota failed "}},
		"enough node ports":   {regions.NetworkLoadBalancer, needsQuota("services.nodeports", 6), nil},
		"nodes forbidden": {
			regions.NetworkHost, func(a, _ *TargetCluster) { a.HostNetwork = &regions.HostNetworkState{NodesForbidden: true} },
			[]string{"host-network failed nodes-not-checked"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			clusters := newHealthyClusters()
			test.edit(&clusters[0], &clusters[1])
			topology := &regions.Topology{Spec: regions.Spec{Network: regions.Network{Mode: test.mode}}}
			var got []string
			for _, f := range RunChecks(Settings{Flat: test.mode == regions.NetworkFlat, Topology: topology}, clusters) {
				if f.Level != OK {
					got = append(got, f.Check+" "+string(f.Level)+" "+f.Code)
				}
			}
			assert.DeepEqual(t, got, test.want)
		})
	}
}
