package kustomize_test

import (
	"testing"

	"quorate.dev/quorate/regions"
)

// Probes and port-forwards are not tested: they come from the node and from loopback, which no NetworkPolicy covers.
func TestDNSServerPolicyAllowsOnlyRequiredTraffic(t *testing.T) {
	pod, cache := localPodPeer("10.1.7.7", "shop", nil), externalPeer("10.1.255.1")
	external, server := externalPeer("198.51.100.7"), externalPeer("203.0.113.5")
	withAPIServers := func(top *regions.Topology) {
		for r := range top.Spec.Regions {
			for c := range top.Spec.Regions[r].Clusters {
				top.Spec.Regions[r].Clusters[c].APIServer = "https://203.0.113.5:16443"
			}
		}
	}
	tests := map[string]struct {
		change func(*regions.Topology)
		flow   trafficFlow
		want   bool
	}{
		"query from a pod":                               {nil, trafficFlow{false, pod, "UDP", 1053}, true},
		"TCP query from a pod":                           {nil, trafficFlow{false, pod, "TCP", 1053}, true},
		"a pod collects metrics":                         {nil, trafficFlow{false, pod, "TCP", 1055}, true},
		"query from a node DNS cache":                    {nil, trafficFlow{false, cache, "UDP", 1053}, true},
		"external query":                                 {nil, trafficFlow{false, external, "UDP", 1053}, false},
		"external metrics scrape":                        {nil, trafficFlow{false, external, "TCP", 1055}, false},
		"a pod bypasses the forwarder":                   {nil, trafficFlow{false, pod, "UDP", regions.DNSServerPort}, false},
		"a pod probes the forwarder's health":            {nil, trafficFlow{false, pod, "TCP", 8080}, false},
		"to the cluster's DNS":                           {nil, trafficFlow{true, server, "UDP", 53}, true},
		"to the cluster's DNS over TCP":                  {nil, trafficFlow{true, server, "TCP", 53}, true},
		"to a DNS that listens elsewhere":                {nil, trafficFlow{true, server, "UDP", 5353}, true},
		"to NodeLocal or another forwarder":              {nil, trafficFlow{true, server, "UDP", 1053}, true},
		"to an API server":                               {nil, trafficFlow{true, server, "TCP", 6443}, true},
		"to an API server on a non-standard port":        {nil, trafficFlow{true, server, "TCP", 16443}, true},
		"anything else over UDP":                         {nil, trafficFlow{true, external, "UDP", 443}, false},
		"known: to an API server":                        {withAPIServers, trafficFlow{true, server, "TCP", 16443}, true},
		"known: to the local API server's endpoint":      {withAPIServers, trafficFlow{true, server, "TCP", 6443}, true},
		"known: to the local API server's Service":       {withAPIServers, trafficFlow{true, server, "TCP", 443}, true},
		"known: to anything else, such as a mail server": {withAPIServers, trafficFlow{true, external, "TCP", 25}, false},
		"known: to the cluster's DNS":                    {withAPIServers, trafficFlow{true, server, "TCP", 53}, true},
		"known: query from a pod":                        {withAPIServers, trafficFlow{false, pod, "UDP", 1053}, true},
		"known: an external client reaches no port":      {withAPIServers, trafficFlow{false, external, "TCP", 1053}, false},
		"known: a pod cannot reach an internal port":     {withAPIServers, trafficFlow{false, pod, "TCP", 22}, false},
		"known: an unused protocol":                      {withAPIServers, trafficFlow{true, server, "SCTP", 53}, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			top := mustParseTopology(t, "inside")
			top.Spec.Regions[0].Clusters[0].PodCIDRs = []string{"10.1.0.0/16"}
			if test.change != nil {
				test.change(top)
			}
			objects := buildDNSServerObjects(t, top, top.Spec.Regions[0].Clusters[0].Name)
			policy := objects["NetworkPolicy"]
			assertEqual(t, "pod selector", valueAt(policy, "spec", "podSelector"), valueAt(objects["Deployment"], "spec", "selector"))
			assertFlowOnAllCNIs(t, policy, test.flow, test.want)
		})
	}
}

func TestDNSServerPolicyPortsMatchContainers(t *testing.T) {
	objects := buildDNSServerObjects(t, mustParseTopology(t, "inside"), "par1")
	listens := map[any]bool{}
	for _, c := range listAt(objects["Deployment"], "spec", "template", "spec", "containers") {
		for _, p := range listAt(c, "ports") {
			listens[[2]any{valueAt(p, "protocol"), valueAt(p, "containerPort")}] = true
		}
	}
	for _, rule := range listAt(objects["NetworkPolicy"], "spec", "ingress") {
		for _, p := range listAt(rule, "ports") {
			if !listens[[2]any{valueAt(p, "protocol"), valueAt(p, "port")}] {
				t.Errorf("nothing listens on %v", p)
			}
		}
	}
}
