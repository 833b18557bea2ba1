package discover

import (
	"net/netip"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestRegionOfClusterWithoutNodes(t *testing.T) {
	for _, test := range []struct{ context, entry, host, want string }{
		{"arn:aws:eks:us-west-2:123456789012:cluster/db", "", "", "us-west-2"},
		{"alias", "arn:aws-us-gov:eks:us-gov-east-1:123456789012:cluster/db", "", "us-gov-east-1"},
		{"jane@db.ap-southeast-2.eksctl.io", "", "", "ap-southeast-2"},
		{"a", "a", "0A1B.gr7.eu-west-1.eks.amazonaws.com", "eu-west-1"},
		{"a", "a", "0a1b.eu-west-1.api.aws", "eu-west-1"},
		{"gke_acme_europe-west10_db", "", "203.0.113.1", "europe-west10"},
		{"renamed", "gke_acme_us-east1-b_db", "", "us-east1 us-east1-b"},
		{"a", "a", "gke-0a1b.us-central1.gke.goog", "us-central1"},
		{"a", "a", "db-0a1b.hcp.eastus2.azmk8s.io", "eastus2"},
		{"a", "a", "db.0a1b.privatelink.koreacentral.azmk8s.io", "koreacentral"},
		{"gke_acme_us-east1_db", "gke_acme_us-west1_db", "", "us-west1"},
		{"kind-east", "kind-east", "127.0.0.1", "east"},
		{"kind-of-production", "a", "203.0.113.1", ""},
		{"us-east-1", "us-east-1", "us-east-1.example.com", ""},
	} {
		facts := Facts{Context: test.context, Kubeconfig: KubeconfigEntry{Name: test.entry, Host: test.host}}
		p := Propose(newTestChoices(), []Facts{facts}, nil)
		got := lists.FlatMap(p.Clusters, func(c ProposedCluster) []string { return append([]string{c.Region}, c.Zones...) })
		assert.Check(t, is.Equal(strings.Join(got, " "), test.want), "%+v", test)
	}
}

func TestNodeLabelsOutrankTheKubeconfig(t *testing.T) {
	p := Propose(newTestChoices(), []Facts{newClusterFacts("gke_acme_us-east1-b_db", "r1")}, nil)
	assert.Equal(t, p.Clusters[0].Region, "r1")
	assert.DeepEqual(t, p.Clusters[0].Zones, []string{"r1-a", "r1-b", "r1-c"})
}

func TestAPIServerAddress(t *testing.T) {
	for name, test := range map[string]struct {
		entry     KubeconfigEntry
		sandbox   bool
		endpoints string
		want      string
		needsUser bool
	}{
		"routable":        {KubeconfigEntry{Host: "api.example.com"}, false, "192.0.2.1:6443", "", false},
		"sandbox":         {KubeconfigEntry{Host: "127.0.0.1"}, true, "192.0.2.1:6443", "", false},
		"localhost":       {KubeconfigEntry{Host: "localhost"}, false, "192.0.2.1:6443", "https://192.0.2.1:6443", false},
		"IPv6":            {KubeconfigEntry{Host: "::1"}, false, "[2001:db8::1]:6443", "https://[2001:db8::1]:6443", false},
		"proxy":           {KubeconfigEntry{Host: "a.example", Proxied: true}, false, "192.0.2.1:443", "https://192.0.2.1:443", false},
		"several servers": {KubeconfigEntry{Host: "0.0.0.0"}, false, "192.0.2.2:443 192.0.2.1:443", "https://192.0.2.1:443", true},
		"only loopback":   {KubeconfigEntry{Host: "127.0.0.1"}, false, "127.0.0.1:6443", "", true},
	} {
		p := Propose(newTestChoices(withRegistry), []Facts{newClusterFacts("a", "r1", asGKECluster, func(f *Facts) {
			f.Kubeconfig, f.Sandbox = test.entry, test.sandbox
			f.APIEndpoints = lists.Map(strings.Fields(test.endpoints), netip.MustParseAddrPort)
		})}, nil)
		topology, problems := load.Parse(p.Text, "")
		assert.Assert(t, is.Len(problems.Errors(), 0), name)
		assert.Check(t, is.Equal(topology.Spec.Regions[0].Clusters[0].APIServer, test.want), name)
		assert.Check(t, is.Equal(strings.Contains(strings.Join(p.Ahead, " "), "--api-server"), test.needsUser), name)
	}
}

func TestStorageClassNeedsItsDriver(t *testing.T) {
	const ebs, autoMode = "ebs.csi.aws.com", "ebs.csi.eks.amazonaws.com"
	standard := Class{Name: "standard", Default: true, Provisioner: ebs, Disk: "gp3"}
	withEBS := regions.Platform{DriversListed: true, CSIDrivers: []string{ebs}}
	auto := Class{Name: "auto", Provisioner: autoMode, Disk: "gp3"}
	for name, test := range map[string]struct {
		platform      regions.Platform
		classes       []Class
		flag          string
		want, mention string
	}{
		"installed":             {withEBS, []Class{auto, standard}, "", "standard", ""},
		"missing":               {regions.Platform{DriversListed: true}, []Class{standard}, "", "", ebs},
		"specified but missing": {regions.Platform{DriversListed: true}, []Class{standard}, "standard", "standard", ebs},
		"no class on Auto Mode": {regions.Platform{DriversListed: true, AutoMode: true}, nil, "", "", autoMode},
		"forbidden":             {regions.Platform{}, []Class{standard}, "", "standard", "csidrivers"},
		"forbidden, Auto Mode":  {regions.Platform{AutoMode: true}, []Class{auto, standard}, "", "auto", "csidrivers"},
		"on no node": {
			regions.Platform{DriversListed: true, CSIDrivers: []string{ebs}, NodeDrivers: map[string][]string{"n-a": {autoMode}}},
			[]Class{auto, standard},
			"", "auto", "",
		},
	} {
		choices := newTestChoices(func(c *Choices) { c.Class, c.DNSServers = test.flag, []string{"192.0.2.53:53"} })
		facts := newClusterFacts("a", "r1", func(f *Facts) { f.Platform, f.Classes = test.platform, test.classes })
		p := Propose(choices, []Facts{facts}, nil)
		topology, problems := load.Parse(p.Text, "")
		assert.Check(t, is.Equal(topology.Spec.Storage.ClassName, test.want), name)
		assert.Check(t, is.Equal(len(problems.Errors()) > 0, test.want == ""), name)
		assert.Check(t, is.Contains(strings.Join(p.Ahead, " "), test.mention), name)
		assert.Check(t, is.Equal(len(p.Ahead) == 0, test.mention == ""), "%s: %q", name, p.Ahead)
	}
}

// The pod IPs show only part of the range.
func TestUnreadOpenShiftNetworkIsReported(t *testing.T) {
	p := Propose(newTestChoices(withRegistry), []Facts{newClusterFacts("a", "r1", asGKECluster, func(f *Facts) {
		f.Platform.OpenShift = true
	})}, nil)
	assert.Check(t, is.Contains(strings.Join(p.Ahead, " "), "--pod-cidr"))
}

// OpenShift clusters have the same pod CIDR by default.
func TestLoadBalancersResolveOverlapOnOpenShift(t *testing.T) {
	asOpenShift := func(f *Facts) {
		f.Platform.OpenShift, f.ConfiguredPodCIDRs = true, mustParsePrefixes("10.128.0.0/14")
		f.Services = defaultServices(mustParsePrefixes("172.30.0.0/16"), "172.30.0.10")
	}
	p := Propose(newTestChoices(withRegistry), []Facts{newClusterFacts("a", "r1", asOpenShift), newClusterFacts("b", "r2", asOpenShift)},
		nil)
	assert.DeepEqual(t, lists.Map(p.Problems.Errors(), func(p regions.Problem) string { return p.Code }), []string{"overlapping-pod-cidrs"})
	assert.Check(t, is.Contains(strings.Join(p.Ahead, " "), "spec.network.loadBalancer.preset"))
	_, problems := load.Parse(append(p.Text, "  network: {mode: loadBalancer, loadBalancer: {preset: azure}}\n"...), "")
	assert.Check(t, is.Len(problems.Errors(), 0))
}

func TestTooFewNodes(t *testing.T) {
	for autoscaler, want := range map[string]string{"": "--replicas", "Karpenter": "--zones"} {
		choices := newTestChoices(func(c *Choices) { c.DNSServers, c.PreferProfileReplicas = []string{"192.0.2.53:53"}, true })
		p := Propose(choices, []Facts{newClusterFacts("a", "r1", func(f *Facts) { f.Nodes, f.Autoscaler = f.Nodes[:1], autoscaler })}, nil)
		assert.Equal(t, p.Clusters[0].Replicas, 3)
		assert.Assert(t, is.Len(p.Ahead, 1))
		assert.Check(t, is.Contains(p.Ahead[0], want))
	}
}
