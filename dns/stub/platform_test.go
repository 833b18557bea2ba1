package stub

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
)

// nodeLocalDNSConfig returns the upstream Corefile of NodeLocal DNSCache, with the given bind addresses and root zone upstream.
func nodeLocalDNSConfig(bind, upstream string) Config {
	block := func(zone, to string) string {
		return zone + ":53 {\n    errors\n    cache 30\n    reload\n    loop\n    bind " + bind + "\n    forward . " + to +
			" {\n        force_tcp\n    }\n}\n"
	}
	const cluster = "__PILLAR__CLUSTER__DNS__"
	text := block("cluster.local", cluster) + block("in-addr.arpa", cluster) + block("ip6.arpa", cluster) + block(".", upstream)
	return Config{Object: "ConfigMap node-local-dns", Data: map[string]string{CorefileKey: text}}
}

// The cache needs its own entry unless it forwards all queries to CoreDNS.
func TestPlanNodeLocalDNS(t *testing.T) {
	t.Parallel()
	in := corefileInput(kubeadmCorefile, mustDelegationEntry(t, "10.0.0.53"))
	in.Around.Cache = nodeLocalDNSConfig("169.254.20.10 10.96.0.10", "__PILLAR__UPSTREAM__SERVERS__")
	edit, needed, err := PlanNodeLocalDNS(in)
	if err != nil || !needed || edit.State != Absent || !strings.Contains(edit.After,
		"bind 169.254.20.10 10.96.0.10\n    cache 5\n    forward . 10.0.0.53 {") {
		t.Errorf("%t %v %+v", needed, err, edit)
	}
	in.Around.Cache.Data = map[string]string{CorefileKey: edit.After}
	if again, _, err := PlanNodeLocalDNS(in); err != nil || again.State != Present || again.HasChanges() {
		t.Errorf("%v %+v", err, again)
	}
	in.Around.Cache = nodeLocalDNSConfig("169.254.20.10", "__PILLAR__CLUSTER__DNS__")
	if edit, needed, err := PlanNodeLocalDNS(in); needed || err != nil || len(edit.Notes) != 1 {
		t.Errorf("a cache that forwards everything to CoreDNS: %t %v %+v", needed, err, edit)
	}
}

func TestPlatformOutputAndNotes(t *testing.T) {
	t.Parallel()
	e := mustDelegationEntry(t, "10.0.0.53", "10.0.0.54")
	chain, err := ForwardingChainEntry(bankChainInput(), "use1")
	if err != nil {
		t.Fatal(err)
	}
	google := nodeLocalDNSConfig("169.254.20.10", "169.254.169.254")
	operator := func(block string) Config {
		return Config{
			Object: "ConfigMap openshift-dns/dns-default", Data: map[string]string{CorefileKey: block +
				".:5353 {\n    errors\n    forward . /etc/resolv.conf\n}\n"},
		}
	}
	const existingBlock = "# quorate-x\nbank.db.example.com:5353 {\n    forward . 10.0.0.53 10.0.0.54 {\n        policy random\n    }\n}\n"
	aks := Input{
		Flavour: AKS, Main: Config{Object: "coredns", Data: map[string]string{CorefileKey: aksCorefile}},
		Custom: Config{Object: "coredns-custom"}, Around: Platform{LocalDNS: true},
	}
	var output strings.Builder
	for _, test := range []struct {
		name    string
		entry   Entry
		in      Input
		state   State
		refused bool
	}{
		{"kube-dns", e, Input{Flavour: KubeDNS}, Absent, false},
		{"kube-dns on GKE", e, Input{Flavour: KubeDNS, Around: Platform{GKE: true}}, Absent, false},
		{
			"kube-dns behind a cache", e, Input{
				Flavour: KubeDNS, Around: Platform{Cache: nodeLocalDNSConfig("169.254.20.10 10.96.0.10", "x")},
			}, Absent, false,
		},
		{"Cloud DNS", e, Input{Flavour: KubeDNS, Around: Platform{GKE: true, Cache: google}}, Absent, false},
		{
			"Cloud DNS, another port", mustDelegationEntry(t, "10.0.0.53:5353"),
			Input{Flavour: KubeDNS, Around: Platform{GKE: true, Cache: google}},
			Absent, true,
		},
		{"Autopilot", e, Input{Flavour: CloudDNS, Around: Platform{GKE: true, Autopilot: true}}, Unobservable, false},
		{"Autopilot, removed", e, Input{Flavour: CloudDNS, Remove: true}, Unobservable, false},
		{"Autopilot, another port", mustDelegationEntry(t, "10.0.0.53:5353"), Input{Flavour: CloudDNS}, Unobservable, true},
		{"Autopilot, chained", chain, Input{Flavour: CloudDNS}, Unobservable, true},
		{"AKS LocalDNS", e, aks, Absent, false},
		{"OpenShift", e, Input{Flavour: DNSOperator, Main: operator("")}, Absent, false},
		{"OpenShift, as wanted", e, Input{Flavour: DNSOperator, Main: operator(existingBlock)}, Present, false},
		{
			"OpenShift, another server", mustDelegationEntry(t, "10.0.0.99"),
			Input{Flavour: DNSOperator, Main: operator(existingBlock)},
			Outdated, false,
		},
		{"OpenShift, removed", e, Input{Flavour: DNSOperator, Main: operator(existingBlock), Remove: true}, Present, false},
		{"OpenShift, chained", chain, Input{Flavour: DNSOperator, Main: operator("")}, Absent, true},
	} {
		test.in.Entry = test.entry
		edit := mustPlan(t, test.in)
		if edit.State != test.state || (edit.Refusal != nil) != test.refused {
			t.Errorf("%s: %s %v", test.name, edit.State, edit.Refusal)
		}
		fmt.Fprintf(&output, "# %s: %s\n", test.name, test.in.Around.DescribeResolver(test.in.Flavour))
		if test.in.Flavour.IsAppliedManually() || edit.Refusal != nil {
			fmt.Fprintf(&output, "%s %s\n%s", edit.Object, edit.Key, edit.After)
		}
		for _, line := range append(edit.Notes, edit.Why) {
			if line != "" {
				fmt.Fprintf(&output, "  %s\n", line)
			}
		}
	}
	golden.Assert(t, output.String(), "platforms.golden")
}
