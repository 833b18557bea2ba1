package kustomize_test

import (
	"testing"

	"quorate.dev/quorate/regions"
)

// Probes and port-forwards are not tested: they come from the node and from loopback, which no NetworkPolicy covers.
func TestPolicyLetsThroughWhatIsNeeded(t *testing.T) {
	pod, cache := podAt("10.1.7.7", "shop", nil), elsewhere("10.1.255.1")
	stranger, server := elsewhere("198.51.100.7"), elsewhere("203.0.113.5")
	known := func(top *regions.Topology) {
		for r := range top.Spec.Regions {
			for c := range top.Spec.Regions[r].Clusters {
				top.Spec.Regions[r].Clusters[c].APIServer = "https://203.0.113.5:16443"
			}
		}
	}
	tests := map[string]struct {
		change func(*regions.Topology)
		flow   traffic
		want   bool
	}{
		"query from a pod":                               {nil, traffic{false, pod, "UDP", 1053}, true},
		"TCP query from a pod":                           {nil, traffic{false, pod, "TCP", 1053}, true},
		"a pod collects metrics":                         {nil, traffic{false, pod, "TCP", 1055}, true},
		"query from a node DNS cache":                    {nil, traffic{false, cache, "UDP", 1053}, true},
		"external query":                                 {nil, traffic{false, stranger, "UDP", 1053}, false},
		"external metrics scrape":                        {nil, traffic{false, stranger, "TCP", 1055}, false},
		"a pod bypasses the forwarder":                   {nil, traffic{false, pod, "UDP", regions.NameServerPort}, false},
		"a pod probes the forwarder's health":            {nil, traffic{false, pod, "TCP", 8080}, false},
		"to the cluster's DNS":                           {nil, traffic{true, server, "UDP", 53}, true},
		"to the cluster's DNS over TCP":                  {nil, traffic{true, server, "TCP", 53}, true},
		"to a DNS that listens elsewhere":                {nil, traffic{true, server, "UDP", 5353}, true},
		"to NodeLocal or another forwarder":              {nil, traffic{true, server, "UDP", 1053}, true},
		"to an API server":                               {nil, traffic{true, server, "TCP", 6443}, true},
		"to an API server on a non-standard port":        {nil, traffic{true, server, "TCP", 16443}, true},
		"anything else over UDP":                         {nil, traffic{true, stranger, "UDP", 443}, false},
		"known: to an API server":                        {known, traffic{true, server, "TCP", 16443}, true},
		"known: to the local API server's endpoint":      {known, traffic{true, server, "TCP", 6443}, true},
		"known: to the local API server's Service":       {known, traffic{true, server, "TCP", 443}, true},
		"known: to anything else, such as a mail server": {known, traffic{true, stranger, "TCP", 25}, false},
		"known: to the cluster's DNS":                    {known, traffic{true, server, "TCP", 53}, true},
		"known: query from a pod":                        {known, traffic{false, pod, "UDP", 1053}, true},
		"known: an external client reaches no port":      {known, traffic{false, stranger, "TCP", 1053}, false},
		"known: a pod cannot reach an internal port":     {known, traffic{false, pod, "TCP", 22}, false},
		"known: an unused protocol":                      {known, traffic{true, server, "SCTP", 53}, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			top := topology(t, "inside")
			top.Spec.Regions[0].Clusters[0].PodCIDRs = []string{"10.1.0.0/16"}
			if test.change != nil {
				test.change(top)
			}
			objects := nameServerOf(t, top, top.Spec.Regions[0].Clusters[0].Name)
			policy := objects["NetworkPolicy"]
			want(t, "pod selector", at(policy, "spec", "podSelector"), at(objects["Deployment"], "spec", "selector"))
			passesEverywhere(t, policy, test.flow, test.want)
		})
	}
}

func TestPolicyNamesThePortsOfItsContainers(t *testing.T) {
	objects := nameServerOf(t, topology(t, "inside"), "par1")
	listens := map[any]bool{}
	for _, c := range listAt(objects["Deployment"], "spec", "template", "spec", "containers") {
		for _, p := range listAt(c, "ports") {
			listens[[2]any{at(p, "protocol"), at(p, "containerPort")}] = true
		}
	}
	for _, rule := range listAt(objects["NetworkPolicy"], "spec", "ingress") {
		for _, p := range listAt(rule, "ports") {
			if !listens[[2]any{at(p, "protocol"), at(p, "port")}] {
				t.Errorf("nothing listens on %v", p)
			}
		}
	}
}
