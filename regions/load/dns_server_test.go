package load

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/regions"
)

// invalidDNSServerCases each replace the publisher of good/bank.yaml with an in-cluster DNS server that has one mistake. euw1 has no
// dnsServers or podCIDRs, so several problems are reported at once.
func invalidDNSServerCases() []invalidTopologyCase {
	const listen = `      - serve: {listen: "0.0.0.0:53"}`
	const images = "image: q:1, forwarder: coredns:1"
	const servers = "          dnsServers: [10.96.0.53]\n"
	in := func(fields string) string { return "      - serve: {inCluster: {" + fields + "}} # here" }
	with := func(fields string) string { return servers + "          " + fields + " # here\n" }
	return []invalidTopologyCase{
		{code: codeInvalidPublisher, old: listen, new: "      - serve: {} # here"},
		{code: codeInvalidPublisher, old: listen, new: in(images) + "\n" + strings.Replace(in(images), problemMarker, "", 1), line: 22},
		{code: codeInvalidAddress, old: listen, new: "      - serve: {listen: '', inCluster: {" + images + "}} # here"},
		{
			code: codeInvalidDNSZone, zone: "svc.cluster.local", old: listen, new: strings.Replace(in(images), problemMarker, "", 1),
			line: 18,
		},
		{code: codeInvalidDNSZone, zone: "local", old: listen, new: strings.Replace(in(images), problemMarker, "", 1), line: 18},
		{code: codeMissingImage, old: listen, new: in("forwarder: coredns:1")},
		{code: codeMissingImage, old: listen, new: in("image: q:1")},
		{code: codeInvalidImage, old: listen, new: in("image: 'Q q', forwarder: coredns:1")},
		{code: codeInvalidImage, old: listen, new: in("image: q:1, forwarder: ''")},
		{code: codeImageNotPinned, old: listen, new: in("image: q, forwarder: coredns:1")},
		{code: codeImageNotPinned, old: listen, new: in("image: q:1, forwarder: coredns:latest")},
		{code: codeUnknownValue, old: listen, new: in(images + ", podDNS: stub")},
		{code: codeInvalidPriorityClass, old: listen, new: in(images + ", priorityClassName: High")},
		{code: codeMissingDNSServer, old: listen, new: in(images), line: 40},
		{code: codeMissingPodCIDRs, old: listen, new: in(images), line: 33},
		{code: codeInvalidCIDR, old: servers, new: with("podCIDRs: [10.1.0.0]")},
		{code: codeInvalidCIDR, old: servers, new: with("podCIDRs: [10.1.2.0/16]")},
		{code: codeInvalidCIDR, old: servers, new: with(`podCIDRs: ["::ffff:10.1.0.0/112"]`)},
		{code: codeOverlappingPodCIDRs, old: servers, new: with("podCIDRs: [10.1.0.0/16, 10.1.4.0/24]")},
		{code: codeInvalidAPIServer, old: servers, new: with("apiServer: http://10.0.0.1:6443")},
		{code: codeInvalidAPIServer, old: servers, new: with("apiServer: https://10.0.0.1:6443/k8s")},
		{code: codeInvalidAPIServer, old: servers, new: with("apiServer: https://me:secret@10.0.0.1:6443")},
		{code: codeInvalidAPIServer, old: servers, new: with("apiServer: 10.0.0.1:6443")},
		{code: codeInvalidAPIServer, old: servers, new: with("apiServer: ''")},
	}
}

// These problems need several edits of good/bank.yaml, so they use another fixture.
func TestDNSServerProblemMessages(t *testing.T) {
	shop := string(mustReadFile(t, "../testdata/good/in-cluster.yaml"))
	long := strings.Repeat("a", 52)
	tests := []struct {
		name, old, new, code string
		line                 int
	}{
		{"overlap over clusters", "[10.2.0.0/16,", "[10.1.128.0/17,", codeOverlappingPodCIDRs, 33},
		{"overlap in IPv6", `"fd00:2::/48"`, `"fd00:2::/48", "fd00:2::/64"`, codeOverlappingPodCIDRs, 33},
		{"a range that is none", "[10.3.0.0/16]", "[10.3.7.0/16]", codeInvalidCIDR, 38},
		{"two of IPv6", `[10.97.0.53,`, `["fd00:97::54",`, codeSeveralDNSServers, 32},
		{"a long name", "name: shop", "name: " + long, codeNameTooLong, 4},
	}
	var output strings.Builder
	for _, tt := range tests {
		_, problems := Parse([]byte(strings.Replace(shop, tt.old, tt.new, 1)), "topology.yaml")
		i := slices.IndexFunc(problems, func(p regions.Problem) bool { return p.Code == tt.code && p.Line == tt.line })
		if i < 0 {
			t.Fatalf("%s: no %s on line %d in:\n%v", tt.name, tt.code, tt.line, problems)
		}
		fmt.Fprintf(&output, "%s: %v\n", tt.name, problems[i])
	}
	golden.Assert(t, output.String(), "errors-name-server.golden")
}

func TestAPIServerErrorOmitsPassword(t *testing.T) {
	shop := strings.Replace(string(mustReadFile(t, "../testdata/good/in-cluster.yaml")), "https://10.0.1.10",
		"https://me:hunter2@10.0.1.10", 1)
	if _, problems := Parse([]byte(shop), "topology.yaml"); len(problems.Errors()) != 1 || strings.Contains(problems.Error(), "hunter2") {
		t.Errorf("problems:\n%v", problems)
	}
}

func TestInClusterDNSServerSettings(t *testing.T) {
	bank, _ := mustParseFixture(t, "bank.yaml")
	if bank.InClusterDNSServer() != nil {
		t.Error("bank has an in-cluster DNS server")
	}
	use1, _ := bank.ClusterByName("use1")
	if got := bank.PodDNSServers(use1); !slices.Equal(got, []string{"10.96.0.53"}) {
		t.Errorf("pod DNS servers: %v", got)
	}
	shop, _ := mustParseFixture(t, "in-cluster.yaml")
	in := shop.InClusterDNSServer()
	if in == nil || in.Forwarder != "registry.example.com/coredns:v1.15.0" || in.PodDNS != "dnsConfig" {
		t.Fatalf("name server %+v", in)
	}
	par1, _ := shop.ClusterByName("par1")
	if got := shop.PodDNSServers(par1); !slices.Equal(got, []string{"10.96.0.53"}) {
		t.Errorf("pod DNS servers: %v", got)
	}
	in.PodDNS = "stubDomain"
	if got := shop.PodDNSServers(par1); got != nil {
		t.Errorf("pod DNS servers with a stub domain: %v", got)
	}
}

// Explicit zeros must survive the round trip too.
func TestCanonicalYAMLRoundTrips(t *testing.T) {
	files, err := filepath.Glob("../testdata/good/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		t.Run(file, func(t *testing.T) {
			topology, _ := mustParseFixture(t, filepath.Base(file))
			assertCanonicalRoundTrip(t, topology)
		})
	}
}

func assertCanonicalRoundTrip(t rapid.TB, topology *regions.Topology) {
	t.Helper()
	text, err := CanonicalYAML(topology)
	if err != nil {
		t.Fatal(err)
	}
	again, problems := Parse(text, "canonical.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatalf("%v\n%s", errs, text)
	}
	again.Omitted = topology.Omitted // the canonical form spells out the computed goal
	if !reflect.DeepEqual(topology, again) {
		t.Fatalf("%+v\nis read again as\n%+v\n%s", topology, again, text)
	}
	twice, err := CanonicalYAML(again)
	if err != nil || string(twice) != string(text) {
		t.Fatalf("written again it is\n%s\nnot\n%s", twice, text)
	}
}

// The generated names include some that YAML could parse as other types.
func TestRandomTopologiesRoundTrip(t *testing.T) {
	data, err := os.ReadFile("../testdata/good/in-cluster.yaml")
	if err != nil {
		t.Fatal(err)
	}
	pools, err := os.ReadFile("../testdata/good/pools.yaml")
	if err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		source := rapid.SampledFrom([][]byte{data, pools}).Draw(t, "source")
		topology, problems := Parse(source, "")
		if len(problems.Errors()) > 0 {
			t.Fatal(problems)
		}
		word := rapid.SampledFrom([]string{"on", "null", "e1", "y", "true", "a-b"})
		s := &topology.Spec
		topology.Metadata.Name = word.Draw(t, "name")
		s.Namespace = rapid.SampledFrom([]string{"1", "0x10", "1e3", "no", "2025-01-01"}).Draw(t, "namespace")
		s.Rollout.Canary.Replicas = rapid.IntRange(0, 2).Draw(t, "canary")
		s.Rollout.GateInterval = rapid.SampledFrom([]string{"", "3s"}).Draw(t, "gate interval")
		for i := range s.Regions {
			for j := range s.Regions[i].Clusters {
				c := &s.Regions[i].Clusters[j]
				c.Context = word.Draw(t, "context") + c.Name
				if len(c.Pools) == 0 {
					c.Replicas += rapid.IntRange(0, 2).Draw(t, "replicas")
					continue
				}
				c.Pools = maps.Clone(c.Pools)
				c.Pools["1"] = rapid.IntRange(0, 3).Draw(t, "pool")
			}
		}
		text, err := CanonicalYAML(topology)
		if err != nil {
			t.Fatal(err)
		}
		again, problems := Parse(text, "")
		again.Omitted = topology.Omitted
		if len(problems.Errors()) == 0 && !reflect.DeepEqual(topology, again) {
			t.Fatalf("%+v\nis read again as\n%+v\n%s", topology, again, text)
		} else if len(problems.Errors()) > 0 && !hasOnlyVoterErrors(problems) {
			t.Fatalf("%v\n%s", problems, text)
		}
	})
}

// hasOnlyVoterErrors reports whether the only mistake is a voter count that no longer matches the replicas.
func hasOnlyVoterErrors(problems regions.Problems) bool {
	return !slices.ContainsFunc(problems.Errors(), func(p regions.Problem) bool {
		return p.Code != codeVotersMismatch && p.Code != codeInvalidVoters
	})
}
