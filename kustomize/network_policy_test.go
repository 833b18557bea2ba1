package kustomize_test

import (
	"maps"
	"net/netip"
	"slices"
	"testing"

	"quorate.dev/quorate/regions"
)

// trafficFlow is one connection to or from the pods that a policy selects.
type trafficFlow struct {
	egress   bool
	peer     trafficPeer
	protocol string
	port     int64
}

type trafficPeer struct {
	address   string
	namespace string // empty unless the peer is a pod in the same cluster
	labels    map[string]string
}

func localPodPeer(address, namespace string, labels map[string]string) trafficPeer {
	return trafficPeer{address, namespace, labels}
}

func externalPeer(address string) trafficPeer { return trafficPeer{address: address} }

// cniBehaviour describes how a CNI enforces policies. Some never match the cluster's own pods with an ipBlock (docs.cilium.io, "Known
// missing features for Kubernetes Network Policy").
type cniBehaviour struct{ ipBlockExcludesPods bool }

func assertFlowOnAllCNIs(t *testing.T, policy map[string]any, flow trafficFlow, want bool) {
	t.Helper()
	for _, n := range []cniBehaviour{{false}, {true}} {
		if got := n.allowsFlow(t, policy, flow); got != want {
			t.Errorf("passes: %t, want %t, where ranges miss pods: %t, by\n%v", got, want, n.ipBlockExcludesPods, policy)
		}
	}
}

// allowsFlow evaluates a NetworkPolicy as networking.k8s.io/v1 defines it. A direction in policyTypes is denied unless a rule matches
// both a peer and a port. An empty list matches everything.
func (n cniBehaviour) allowsFlow(t *testing.T, policy map[string]any, flow trafficFlow) bool {
	t.Helper()
	direction, peers, rules := "Ingress", "from", "ingress"
	if flow.egress {
		direction, peers, rules = "Egress", "to", "egress"
	}
	if !slices.Contains(listAt(policy, "spec", "policyTypes"), any(direction)) {
		return true
	}
	policyNamespace, _ := valueAt(policy, "metadata", "namespace").(string)
	for _, rule := range listAt(policy, "spec", rules) {
		if emptyOrAnyMatches(listAt(rule, peers), func(peer any) bool { return n.matchesPeer(t, peer, policyNamespace, flow.peer) }) &&
			emptyOrAnyMatches(listAt(rule, "ports"), func(port any) bool { return matchesPort(port, flow) }) {
			return true
		}
	}
	return false
}

func listAt(o any, path ...string) []any {
	list, _ := valueAt(o, path...).([]any)
	return list
}

func emptyOrAnyMatches(list []any, matches func(any) bool) bool {
	return len(list) == 0 || slices.ContainsFunc(list, matches)
}

func (n cniBehaviour) matchesPeer(t *testing.T, peer any, policyNamespace string, remote trafficPeer) bool {
	t.Helper()
	if cidr, ok := valueAt(peer, "ipBlock", "cidr").(string); ok {
		return (remote.namespace == "" || !n.ipBlockExcludesPods) &&
			netip.MustParsePrefix(cidr).Contains(netip.MustParseAddr(remote.address))
	}
	namespaces, pods := valueAt(peer, "namespaceSelector"), valueAt(peer, "podSelector")
	switch {
	case namespaces == nil && pods == nil:
		t.Fatalf("the evaluator does not support this peer: %v", peer)
	case remote.namespace == "":
		return false
	case namespaces == nil && remote.namespace != policyNamespace:
		return false
	}
	return matchesLabels(namespaces, map[string]string{"kubernetes.io/metadata.name": remote.namespace}) && matchesLabels(pods,
		remote.labels)
}

// matchesLabels supports only matchLabels. A missing selector matches everything.
func matchesLabels(selector any, labels map[string]string) bool {
	wanted, _ := valueAt(selector, "matchLabels").(map[string]any)
	for _, key := range slices.Collect(maps.Keys(wanted)) {
		if labels[key] != wanted[key] {
			return false
		}
	}
	return true
}

func matchesPort(port any, flow trafficFlow) bool {
	protocol, number := "TCP", valueAt(port, "port")
	if p, ok := valueAt(port, "protocol").(string); ok {
		protocol = p
	}
	return protocol == flow.protocol && (number == nil || number == flow.port)
}

// The policy admits only the replicas of all clusters and the peers in the topology.
func TestDatabaseNetworkPolicy(t *testing.T) {
	for _, profile := range []struct {
		topology                 string
		peer, client, monitoring int64
	}{{"three", 26257, 26257, 8080}, {"members", 2380, 2379, 2381}} {
		t.Run(profile.topology, func(t *testing.T) {
			top := mustParseTopology(t, profile.topology)
			for i := range top.Spec.Regions {
				for j := range top.Spec.Regions[i].Clusters {
					top.Spec.Regions[i].Clusters[j].PodCIDRs = []string{netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i), byte(j), 0}),
						24).String()}
				}
			}
			cluster := top.Spec.Regions[0].Clusters[0]
			if objects := renderAndBuild(t, top, cluster.Name); slices.ContainsFunc(objects, func(o map[string]any) bool {
				return o["kind"] == "NetworkPolicy"
			}) {
				t.Fatal("a policy was rendered without being requested")
			}
			top.Spec.NetworkPolicy = &regions.NetworkPolicy{
				Clients:    []regions.Peer{{Namespace: "shop"}, {Labels: map[string]string{"db": "yes"}}, {CIDR: "192.0.2.0/24"}},
				Monitoring: []regions.Peer{{Namespace: "monitoring", Labels: map[string]string{"app": "prometheus"}}},
			}
			objects := renderAndBuild(t, top, cluster.Name)
			policy, sts := mustFindObject(t, objects, "NetworkPolicy", top.Metadata.Name), mustFindObject(t, objects, "StatefulSet",
				top.Metadata.Name)
			assertEqual(t, "pod selector", valueAt(policy, "spec", "podSelector"), valueAt(sts, "spec", "selector"))
			labels := map[string]string{}
			for key, value := range valueAt(sts, "spec", "template", "metadata", "labels").(map[string]any) {
				labels[key] = value.(string)
			}
			prometheus := map[string]string{"app": "prometheus"}
			for _, test := range []struct {
				name   string
				remote trafficPeer
				port   int64
				want   bool
			}{
				{"a replica of the cluster", localPodPeer("10.0.0.7", cluster.Namespace, labels), profile.peer, true},
				{"a replica of another cluster", externalPeer("10.1.0.7"), profile.peer, true},
				{"the same labels in another namespace", localPodPeer("10.0.0.8", "other", labels), profile.peer, false},
				{"a client by namespace", localPodPeer("10.0.0.9", "shop", nil), profile.client, true},
				{"a client by label", localPodPeer("10.0.0.10", "other", map[string]string{"db": "yes"}), profile.client, true},
				{"a client by address", externalPeer("192.0.2.9"), profile.client, true},
				{"any other pod", localPodPeer("10.0.0.11", "other", nil), profile.client, false},
				{"any other address", externalPeer("198.51.100.7"), profile.client, false},
				{"a client that reads metrics", localPodPeer("10.0.0.9", "shop", nil), profile.monitoring, false},
				{"monitoring", localPodPeer("10.0.0.12", "monitoring", prometheus), profile.monitoring, true},
				{"its neighbour", localPodPeer("10.0.0.13", "monitoring", nil), profile.monitoring, false},
				{"monitoring that reads data", localPodPeer("10.0.0.12", "monitoring", prometheus), profile.client, false},
			} {
				t.Run(test.name, func(t *testing.T) {
					assertFlowOnAllCNIs(t, policy, trafficFlow{false, test.remote, "TCP", test.port}, test.want)
				})
			}
			top.Spec.NetworkPolicy = &regions.NetworkPolicy{}
			alone := mustFindObject(t, renderAndBuild(t, top, cluster.Name), "NetworkPolicy", top.Metadata.Name)
			assertFlowOnAllCNIs(t, alone, trafficFlow{false, localPodPeer("10.0.0.9", "shop", nil), "TCP", profile.client}, false)
		})
	}
}
