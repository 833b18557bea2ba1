package kustomize_test

import (
	"maps"
	"net/netip"
	"slices"
	"testing"

	"quorate.dev/quorate/regions"
)

// traffic is one connection to or from the pods that a policy selects.
type traffic struct {
	egress   bool
	peer     party
	protocol string
	port     int64
}

type party struct {
	address   string
	namespace string // empty unless the peer is a pod in the same cluster
	labels    map[string]string
}

func podAt(address, namespace string, labels map[string]string) party {
	return party{address, namespace, labels}
}

func elsewhere(address string) party { return party{address: address} }

// network describes how a CNI enforces policies. Some never match the cluster's own pods with an ipBlock (docs.cilium.io, "Known missing
// features for Kubernetes Network Policy").
type network struct{ rangesMissPods bool }

func passesEverywhere(t *testing.T, policy map[string]any, flow traffic, want bool) {
	t.Helper()
	for _, n := range []network{{false}, {true}} {
		if got := n.passes(t, policy, flow); got != want {
			t.Errorf("passes: %t, want %t, where ranges miss pods: %t, by\n%v", got, want, n.rangesMissPods, policy)
		}
	}
}

// passes evaluates a NetworkPolicy as networking.k8s.io/v1 defines it. A direction in policyTypes is denied unless a rule matches both a
// peer and a port. An empty list matches everything.
func (n network) passes(t *testing.T, policy map[string]any, flow traffic) bool {
	t.Helper()
	direction, peers, rules := "Ingress", "from", "ingress"
	if flow.egress {
		direction, peers, rules = "Egress", "to", "egress"
	}
	if !slices.Contains(listAt(policy, "spec", "policyTypes"), any(direction)) {
		return true
	}
	home, _ := at(policy, "metadata", "namespace").(string)
	for _, rule := range listAt(policy, "spec", rules) {
		if allows(listAt(rule, peers), func(peer any) bool { return n.isPeer(t, peer, home, flow.peer) }) &&
			allows(listAt(rule, "ports"), func(port any) bool { return isPort(port, flow) }) {
			return true
		}
	}
	return false
}

func listAt(o any, path ...string) []any {
	list, _ := at(o, path...).([]any)
	return list
}

func allows(list []any, of func(any) bool) bool {
	return len(list) == 0 || slices.ContainsFunc(list, of)
}

func (n network) isPeer(t *testing.T, peer any, home string, who party) bool {
	t.Helper()
	if cidr, ok := at(peer, "ipBlock", "cidr").(string); ok {
		return (who.namespace == "" || !n.rangesMissPods) && netip.MustParsePrefix(cidr).Contains(netip.MustParseAddr(who.address))
	}
	namespaces, pods := at(peer, "namespaceSelector"), at(peer, "podSelector")
	switch {
	case namespaces == nil && pods == nil:
		t.Fatalf("the evaluator does not support this peer: %v", peer)
	case who.namespace == "":
		return false
	case namespaces == nil && who.namespace != home:
		return false
	}
	return selects(namespaces, map[string]string{"kubernetes.io/metadata.name": who.namespace}) && selects(pods, who.labels)
}

// selects supports only matchLabels. A missing selector matches everything.
func selects(selector any, labels map[string]string) bool {
	wanted, _ := at(selector, "matchLabels").(map[string]any)
	for _, key := range slices.Collect(maps.Keys(wanted)) {
		if labels[key] != wanted[key] {
			return false
		}
	}
	return true
}

func isPort(port any, flow traffic) bool {
	protocol, number := "TCP", at(port, "port")
	if p, ok := at(port, "protocol").(string); ok {
		protocol = p
	}
	return protocol == flow.protocol && (number == nil || number == flow.port)
}

// The policy admits only the replicas of all clusters and the peers in the topology.
func TestDatabasePolicy(t *testing.T) {
	for _, profile := range []struct {
		topology                 string
		peer, client, monitoring int64
	}{{"three", 26257, 26257, 8080}, {"members", 2380, 2379, 2381}} {
		t.Run(profile.topology, func(t *testing.T) {
			top := topology(t, profile.topology)
			for i := range top.Spec.Regions {
				for j := range top.Spec.Regions[i].Clusters {
					top.Spec.Regions[i].Clusters[j].PodCIDRs = []string{netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i), byte(j), 0}),
						24).String()}
				}
			}
			here := top.Spec.Regions[0].Clusters[0]
			if objects := built(t, top, here.Name); slices.ContainsFunc(objects, func(o map[string]any) bool {
				return o["kind"] == "NetworkPolicy"
			}) {
				t.Fatal("a policy was rendered without being requested")
			}
			top.Spec.NetworkPolicy = &regions.NetworkPolicy{
				Clients:    []regions.Peer{{Namespace: "shop"}, {Labels: map[string]string{"db": "yes"}}, {CIDR: "192.0.2.0/24"}},
				Monitoring: []regions.Peer{{Namespace: "monitoring", Labels: map[string]string{"app": "prometheus"}}},
			}
			objects := built(t, top, here.Name)
			policy, set := object(t, objects, "NetworkPolicy", top.Metadata.Name), object(t, objects, "StatefulSet", top.Metadata.Name)
			want(t, "pod selector", at(policy, "spec", "podSelector"), at(set, "spec", "selector"))
			labels := map[string]string{}
			for key, value := range at(set, "spec", "template", "metadata", "labels").(map[string]any) {
				labels[key] = value.(string)
			}
			prometheus := map[string]string{"app": "prometheus"}
			for _, test := range []struct {
				name string
				who  party
				port int64
				want bool
			}{
				{"a replica of the cluster", podAt("10.0.0.7", here.Namespace, labels), profile.peer, true},
				{"a replica of another cluster", elsewhere("10.1.0.7"), profile.peer, true},
				{"the same labels in another namespace", podAt("10.0.0.8", "other", labels), profile.peer, false},
				{"a client by namespace", podAt("10.0.0.9", "shop", nil), profile.client, true},
				{"a client by label", podAt("10.0.0.10", "other", map[string]string{"db": "yes"}), profile.client, true},
				{"a client by address", elsewhere("192.0.2.9"), profile.client, true},
				{"any other pod", podAt("10.0.0.11", "other", nil), profile.client, false},
				{"any other address", elsewhere("198.51.100.7"), profile.client, false},
				{"a client that reads metrics", podAt("10.0.0.9", "shop", nil), profile.monitoring, false},
				{"monitoring", podAt("10.0.0.12", "monitoring", prometheus), profile.monitoring, true},
				{"its neighbour", podAt("10.0.0.13", "monitoring", nil), profile.monitoring, false},
				{"monitoring that reads data", podAt("10.0.0.12", "monitoring", prometheus), profile.client, false},
			} {
				t.Run(test.name, func(t *testing.T) { passesEverywhere(t, policy, traffic{false, test.who, "TCP", test.port}, test.want) })
			}
			top.Spec.NetworkPolicy = &regions.NetworkPolicy{}
			alone := object(t, built(t, top, here.Name), "NetworkPolicy", top.Metadata.Name)
			passesEverywhere(t, alone, traffic{false, podAt("10.0.0.9", "shop", nil), "TCP", profile.client}, false)
		})
	}
}
