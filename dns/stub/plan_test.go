package stub

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

// kubeadmCorefile is the default of kubeadm 1.34.
const kubeadmCorefile = `.:53 {
    errors
    health {
       lameduck 5s
    }
    ready
    kubernetes cluster.local in-addr.arpa ip6.arpa {
       pods insecure
       fallthrough in-addr.arpa ip6.arpa
       ttl 30
    }
    prometheus :9153
    forward . /etc/resolv.conf {
       max_concurrent 1000
    }
    cache 30 {
       disable success cluster.local
       disable denial cluster.local
    }
    loop
    reload
    loadbalance
}
`

var aksCorefile = strings.Replace(kubeadmCorefile, "    loadbalance\n}\n", "    loadbalance\n    import "+
	"custom/*.override\n}\nimport custom/*.server\n", 1)

func mustParseServer(text string) netip.AddrPort {
	server, err := ParseServer(text)
	if err != nil {
		panic(err)
	}
	return server
}

// bankTopology has two regions with one cluster each, and one with two.
func bankTopology() *regions.Topology {
	cluster := func(name string) regions.Cluster {
		return regions.Cluster{Name: name, Namespace: "db", Replicas: 2}
	}
	return &regions.Topology{Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{
		DNS: regions.DNS{Zone: "bank.db.example.com"},
		Regions: []regions.Region{
			{Name: "us-west1", Clusters: []regions.Cluster{cluster("usw1")}},
			{Name: "us-east1", Clusters: []regions.Cluster{cluster("use1")}},
			{Name: "europe", Clusters: []regions.Cluster{cluster("euw1"), cluster("euw4")}},
		},
	}}
}

func mustDelegationEntry(t testing.TB, servers ...string) Entry {
	t.Helper()
	var to []netip.AddrPort
	for _, s := range servers {
		to = append(to, mustParseServer(s))
	}
	e, err := DelegationEntry(bankTopology(), to)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func bankChainInput() ChainInput {
	return ChainInput{
		Topology: bankTopology(), Services: map[string]string{"bank": "bank"},
		Slots: []regions.ReplicaID{
			{Cluster: "use1", Pool: "bank"},
			{Cluster: "usw1", Pool: "bank"},
			{Cluster: "euw1", Pool: "bank"},
			{Cluster: "use1", Pool: "bank", Ordinal: 1},
		},
		Servers: map[string][]netip.AddrPort{
			"use1": {mustParseServer("10.1.0.10")}, "usw1": {mustParseServer("10.2.0.10"), mustParseServer("10.2.0.11:5353")},
			"euw1": {mustParseServer("10.3.0.10")},
			"euw4": {mustParseServer("10.4.0.10")},
		},
	}
}

func corefileInput(text string, e Entry) Input {
	return Input{Flavour: Corefile, Entry: e, Main: Config{Object: "ConfigMap coredns", Data: map[string]string{CorefileKey: text}}}
}

func mustPlan(t testing.TB, in Input) Edit {
	t.Helper()
	edit, err := Plan(in)
	if err != nil {
		t.Fatal(err)
	}
	return edit
}

func TestGoldenCorefiles(t *testing.T) {
	t.Parallel()
	golden.Assert(t, mustPlan(t, corefileInput(kubeadmCorefile, mustDelegationEntry(t, "10.96.0.53", "[fd00::53]:5353"))).After,
		"delegation.Corefile")
	chain, err := ForwardingChainEntry(bankChainInput(), "use1")
	if err != nil {
		t.Fatal(err)
	}
	golden.Assert(t, mustPlan(t, corefileInput(kubeadmCorefile, chain)).After, "chain.Corefile")
}

func TestForwardingChainRejectsInvalidInput(t *testing.T) {
	t.Parallel()
	in := bankChainInput()
	delete(in.Servers, "euw4")
	if _, err := ForwardingChainEntry(in, "use1"); err == nil || !strings.Contains(err.Error(), "cluster euw4") {
		t.Errorf("no address of euw4: %v", err)
	}
	in = bankChainInput()
	in.Servers["euw4"] = in.Servers["euw1"]
	var loop *LoopError
	if _, err := ForwardingChainEntry(in, "use1"); !errors.As(err, &loop) || !strings.Contains(err.Error(), "10.3.0.10:53") {
		t.Errorf("one address of two clusters: %v", err)
	}
	in = bankChainInput()
	in.Services = nil
	if _, err := ForwardingChainEntry(in, "use1"); err == nil || !strings.Contains(err.Error(), "StatefulSet bank") {
		t.Errorf("no Service: %v", err)
	}
	if _, err := DelegationEntry(bankTopology(), nil); err == nil {
		t.Error("a delegation without servers was accepted")
	}
}

func TestEntryStates(t *testing.T) {
	t.Parallel()
	e := mustDelegationEntry(t, "10.96.0.53")
	present := mustPlan(t, corefileInput(kubeadmCorefile, e)).After
	edited := strings.Replace(present, "cache 5", "cache 300", 1)
	for name, test := range map[string]struct {
		text    string
		state   State
		refused bool
	}{
		"absent":      {kubeadmCorefile, Absent, false},
		"present":     {present, Present, false},
		"outdated":    {mustPlan(t, corefileInput(kubeadmCorefile, mustDelegationEntry(t, "10.96.0.54"))).After, Outdated, false},
		"edited":      {edited, Edited, true},
		"edited mark": {strings.Replace(present, "# quorate:end bank", "#  quorate:end bank", 1), Edited, true},
		"upgraded":    {strings.Replace(kubeadmCorefile, "ttl 30", "ttl 5", 1), Absent, false},
		"beside another deployment": {
			strings.ReplaceAll(strings.ReplaceAll(present, "bank.db", "shop.db"), "# quorate:begin bank", "# quorate:begin shop"),
			Absent, true,
		},
	} {
		in := corefileInput(test.text, e)
		edit, err := Plan(in)
		if name == "beside another deployment" { // the end marker still names bank, so it is unpaired
			if err == nil {
				t.Errorf("%s: a stray marker caused no error", name)
			}
			continue
		}
		if err != nil || edit.State != test.state || (edit.Refusal != nil) != test.refused {
			t.Errorf("%s: %v %s %v", name, err, edit.State, edit.Refusal)
		}
		if edit.HasChanges() != (test.state == Absent || test.state == Outdated) {
			t.Errorf("%s: changes: %t", name, edit.HasChanges())
		}
		in.Force = true
		if forced := mustPlan(t, in); name != "upgraded" && forced.After != present || forced.State != test.state {
			t.Errorf("%s, forced: %s\n%s", name, forced.State, forced.After)
		}
	}
	// Conflicts after the entry are also detected.
	if edit := mustPlan(t, corefileInput(present+"bank.db.example.com:53 {\n    whoami\n}\n", e)); edit.State != Foreign ||
		edit.HasChanges() {
		t.Errorf("a block behind the entry: %+v", edit)
	}
	in := corefileInput(edited, e)
	in.Remove = true
	if edit := mustPlan(t, in); edit.Refusal == nil || edit.HasChanges() {
		t.Error("an edited entry is removed")
	}
	in.Force = true
	if edit := mustPlan(t, in); edit.After != kubeadmCorefile {
		t.Errorf("removed by force:\n%s", edit.After)
	}
}

func TestDetectFlavour(t *testing.T) {
	t.Parallel()
	of := func(text string) Config { return Config{Data: map[string]string{CorefileKey: text}} }
	for want, test := range map[Flavour]struct {
		config  Config
		labels  map[string]string
		kubeDNS bool
	}{
		Corefile: {of(kubeadmCorefile), nil, true}, AKS: {of(aksCorefile), nil, false},
		EKS: {of(kubeadmCorefile), map[string]string{"eks.amazonaws.com/component": "coredns"}, false}, KubeDNS: {Config{}, nil, true},
		"": {},
	} {
		if got, err := DetectFlavour(test.config, test.labels, test.kubeDNS); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: %s %v", want, got, err)
		}
	}
}

func TestCoreDNSSettingsFromCorefile(t *testing.T) {
	t.Parallel()
	var output strings.Builder
	for _, test := range []struct{ text, want string }{ // want is empty if an error is expected
		{".:5353 {\n bind 169.254.20.10\n kubernetes Corp.Local\n}\n", "5353 [169.254.20.10] corp.local."},
		{".:53 {\n bind 10.0.0.1\n bind 10.0.0.2 10.0.0.3\n}\n", "53 [10.0.0.1 10.0.0.2 10.0.0.3] cluster.local."},
		{". {\n bind 10.0.0.1\n}\n.:53 {\n bind 10.0.0.2 10.0.0.1\n}\n.:54 {\n bind 10.0.0.3\n}\n", " [10.0.0.1 10.0.0.2] cluster.local."},
		{"corp.local:53 10.in-addr.arpa:53 {\n kubernetes\n}\n. {\n forward . 1.1.1.1\n}\n", " [] corp.local."},
		{". {\n kubernetes 10.0.0.0/8 in-addr.arpa corp.local\n}\n", " [] corp.local."},
		{". {\n kubernetes {$DOMAIN} in-addr.arpa\n}\n", " [] {$DOMAIN}"},
		{".:{$PORT} {\n}\n", ""},
		{".:53 {\n bind 10.0.0.1\n}\n.:53 {\n}\n", ""},
		{"\n{$ZONES} {\n}\n", ""},
		{". {\n bind eth0 {\n except 10.0.0.1\n }\n}\n", ""},
	} {
		c, err := parseCorefile(test.text)
		if err != nil {
			t.Fatal(err)
		}
		h, err := c.serverSettings()
		if got := fmt.Sprint(h.Port, " ", h.Bind, " ", h.Domain); (err != nil) != (test.want == "") || err == nil && got != test.want {
			t.Errorf("%q: %s %v", test.text, got, err)
		}
		if err != nil {
			fmt.Fprintf(&output, "%q: %v\n", test.text, err)
		}
	}
	golden.Assert(t, output.String(), "errors-host.golden")
}
