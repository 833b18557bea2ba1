package stub

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
)

// nodeCache returns the upstream Corefile of NodeLocal DNSCache, with the given bind addresses and root zone upstream.
func nodeCache(bind, others string) Config {
	block := func(zone, to string) string {
		return zone + ":53 {\n    errors\n    cache 30\n    reload\n    loop\n    bind " + bind + "\n    forward . " + to +
			" {\n        force_tcp\n    }\n}\n"
	}
	const cluster = "__PILLAR__CLUSTER__DNS__"
	text := block("cluster.local", cluster) + block("in-addr.arpa", cluster) + block("ip6.arpa", cluster) + block(".", others)
	return Config{Object: "ConfigMap node-local-dns", Data: map[string]string{CorefileKey: text}}
}

// The cache needs its own entry unless it forwards all queries to CoreDNS.
func TestPlanCache(t *testing.T) {
	t.Parallel()
	in := corefileInput(kubeadm, delegation(t, "10.0.0.53"))
	in.Around.Cache = nodeCache("169.254.20.10 10.96.0.10", "__PILLAR__UPSTREAM__SERVERS__")
	edit, needed, err := PlanCache(in)
	if err != nil || !needed || edit.State != Absent || !strings.Contains(edit.After,
		"bind 169.254.20.10 10.96.0.10\n    cache 5\n    forward . 10.0.0.53 {") {
		t.Errorf("%t %v %+v", needed, err, edit)
	}
	in.Around.Cache.Data = map[string]string{CorefileKey: edit.After}
	if again, _, err := PlanCache(in); err != nil || again.State != Present || again.Changes() {
		t.Errorf("%v %+v", err, again)
	}
	in.Around.Cache = nodeCache("169.254.20.10", "__PILLAR__CLUSTER__DNS__")
	if edit, needed, err := PlanCache(in); needed || err != nil || len(edit.Notes) != 1 {
		t.Errorf("a cache that forwards everything to CoreDNS: %t %v %+v", needed, err, edit)
	}
}

func TestPlatforms(t *testing.T) {
	t.Parallel()
	e := delegation(t, "10.0.0.53", "10.0.0.54")
	chain, err := Chain(chainInput(), "use1")
	if err != nil {
		t.Fatal(err)
	}
	google := nodeCache("169.254.20.10", "169.254.169.254")
	operator := func(block string) Config {
		return Config{
			Object: "ConfigMap openshift-dns/dns-default", Data: map[string]string{CorefileKey: block +
				".:5353 {\n    errors\n    forward . /etc/resolv.conf\n}\n"},
		}
	}
	const held = "# quorate-x\nbank.db.example.com:5353 {\n    forward . 10.0.0.53 10.0.0.54 {\n        policy random\n    }\n}\n"
	aks := Input{
		Flavour: AKS, Main: Config{Object: "coredns", Data: map[string]string{CorefileKey: custom}},
		Custom: Config{Object: "coredns-custom"}, Around: Surroundings{LocalDNS: true},
	}
	var said strings.Builder
	for _, test := range []struct {
		name    string
		entry   Entry
		in      Input
		state   State
		refused bool
	}{
		{"kube-dns", e, Input{Flavour: KubeDNS}, Absent, false},
		{"kube-dns on GKE", e, Input{Flavour: KubeDNS, Around: Surroundings{GKE: true}}, Absent, false},
		{
			"kube-dns behind a cache", e, Input{
				Flavour: KubeDNS, Around: Surroundings{Cache: nodeCache("169.254.20.10 10.96.0.10", "x")},
			}, Absent, false,
		},
		{"Cloud DNS", e, Input{Flavour: KubeDNS, Around: Surroundings{GKE: true, Cache: google}}, Absent, false},
		{
			"Cloud DNS, another port", delegation(t, "10.0.0.53:5353"),
			Input{Flavour: KubeDNS, Around: Surroundings{GKE: true, Cache: google}},
			Absent, true,
		},
		{"Autopilot", e, Input{Flavour: CloudDNS, Around: Surroundings{GKE: true, Autopilot: true}}, Unseen, false},
		{"Autopilot, removed", e, Input{Flavour: CloudDNS, Remove: true}, Unseen, false},
		{"Autopilot, another port", delegation(t, "10.0.0.53:5353"), Input{Flavour: CloudDNS}, Unseen, true},
		{"Autopilot, chained", chain, Input{Flavour: CloudDNS}, Unseen, true},
		{"AKS LocalDNS", e, aks, Absent, false},
		{"OpenShift", e, Input{Flavour: DNSOperator, Main: operator("")}, Absent, false},
		{"OpenShift, as wanted", e, Input{Flavour: DNSOperator, Main: operator(held)}, Present, false},
		{"OpenShift, another server", delegation(t, "10.0.0.99"), Input{Flavour: DNSOperator, Main: operator(held)}, Outdated, false},
		{"OpenShift, removed", e, Input{Flavour: DNSOperator, Main: operator(held), Remove: true}, Present, false},
		{"OpenShift, chained", chain, Input{Flavour: DNSOperator, Main: operator("")}, Absent, true},
	} {
		test.in.Entry = test.entry
		edit := planned(t, test.in)
		if edit.State != test.state || (edit.Refusal != nil) != test.refused {
			t.Errorf("%s: %s %v", test.name, edit.State, edit.Refusal)
		}
		fmt.Fprintf(&said, "# %s: %s\n", test.name, test.in.Around.Program(test.in.Flavour))
		if test.in.Flavour.IsPrinted() || edit.Refusal != nil {
			fmt.Fprintf(&said, "%s %s\n%s", edit.Object, edit.Key, edit.After)
		}
		for _, line := range append(edit.Notes, edit.Why) {
			if line != "" {
				fmt.Fprintf(&said, "  %s\n", line)
			}
		}
	}
	golden.Assert(t, said.String(), "platforms.golden")
}
