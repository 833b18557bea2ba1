package addresses

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func mustParsePrefixes(texts ...string) []netip.Prefix {
	var out []netip.Prefix
	for _, t := range texts {
		out = append(out, netip.MustParsePrefix(t))
	}
	return out
}

func mustParseAddrs(texts ...string) []netip.Addr {
	var out []netip.Addr
	for _, t := range texts {
		out = append(out, netip.MustParseAddr(t))
	}
	return out
}

func TestInferPodCIDRs(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		pods   Pods
		others []netip.Prefix
		want   []netip.Prefix
		source Source
	}{
		"nothing": {Pods{}, nil, nil, SourceUnknown},
		"each node its own": {
			Pods{Nodes: mustParsePrefixes("10.4.1.0/24", "10.4.0.0/24")},
			nil, mustParsePrefixes("10.4.0.0/16"),
			SourceNodeCIDRs,
		},
		"named for all": {
			Pods{Nodes: mustParsePrefixes("10.4.1.0/24"), Named: mustParsePrefixes("10.4.0.0/14"), Seen: mustParseAddrs("10.4.1.9")},
			nil, mustParsePrefixes("10.4.0.0/14"), SourceClusterCIDR,
		},
		"named, and not used": {
			Pods{Named: mustParsePrefixes("10.244.0.0/16"), Seen: mustParseAddrs("10.0.1.9", "10.0.3.9")},
			nil,
			mustParsePrefixes("10.0.0.0/16"), SourcePodIPs,
		},
		"a network with ranges of its own": {
			Pods{Nodes: mustParsePrefixes("10.244.0.0/24"), Seen: mustParseAddrs("192.168.9.1", "192.168.77.2")},
			nil,
			mustParsePrefixes("192.168.0.0/16"), SourcePodIPs,
		},
		"beside others": {
			Pods{Nodes: mustParsePrefixes("10.4.1.0/24", "10.4.2.0/24")},
			mustParsePrefixes("10.4.64.0/18"),
			mustParsePrefixes("10.4.0.0/18"), SourceNodeCIDRs,
		},
		"in turn with others": {
			Pods{Nodes: mustParsePrefixes("10.4.0.0/24", "10.4.1.0/24", "10.4.4.0/24")},
			mustParsePrefixes("10.4.3.0/24"),
			mustParsePrefixes("10.4.0.0/23", "10.4.4.0/24"), SourceNodeCIDRs,
		},
		"adjacent ranges are merged": {
			Pods{Nodes: mustParsePrefixes("10.4.0.0/24", "10.5.0.0/24")},
			nil,
			mustParsePrefixes("10.4.0.0/15"), SourceNodeCIDRs,
		},
		"both families": {
			Pods{Nodes: mustParsePrefixes("fd00:1::/64", "10.42.0.0/24")},
			nil, mustParsePrefixes("10.42.0.0/16", "fd00:1::/56"),
			SourceNodeCIDRs,
		},
	} {
		if got, source := test.pods.InferCIDRs(test.others); !slices.Equal(got, test.want) || source != test.source {
			t.Errorf("%s: got %v by %q, want %v by %q", name, got, source, test.want, test.source)
		}
	}
}

// A cluster's inferred ranges contain its node CIDRs, and overlap another cluster's only if the used ranges do.
func TestInferredCIDRsAddNoOverlap(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		draw := func(label string) Pods {
			var p Pods
			for _, n := range rapid.SliceOfN(rapid.IntRange(0, 1023), 1, 6).Draw(t, label) {
				p.Nodes = append(p.Nodes, netip.MustParsePrefix(fmt.Sprintf("10.%d.%d.0/24", n>>8, n&255)))
			}
			return p
		}
		a, b := draw("a"), draw("b")
		_, _, share := SharedRange(a.UsedRanges(), b.UsedRanges())
		ofA, _ := a.InferCIDRs(b.Nodes)
		ofB, _ := b.InferCIDRs(a.Nodes)
		for _, n := range a.Nodes {
			if !slices.ContainsFunc(ofA, func(r netip.Prefix) bool { return r.Contains(n.Addr()) }) {
				t.Fatalf("%v is not in %v", n, ofA)
			}
		}
		if shared, overlap := Overlap(ofA, ofB); overlap != share {
			t.Fatalf("%v and %v overlap in %v: %v, and what they are concluded from: %v", ofA, ofB, shared, overlap, share)
		}
	})
}

func TestSharedRange(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		a, b           Pods
		certain, found bool
	}{
		"apart":             {Pods{Nodes: mustParsePrefixes("10.1.0.0/24")}, Pods{Nodes: mustParsePrefixes("10.2.0.0/24")}, false, false},
		"the nodes' ranges": {Pods{Nodes: mustParsePrefixes("10.1.0.0/16")}, Pods{Nodes: mustParsePrefixes("10.1.9.0/24")}, false, true},
		"the nodes' ranges, which are used": {
			Pods{Nodes: mustParsePrefixes("10.1.0.0/16"), Seen: mustParseAddrs("10.1.7.7")},
			Pods{Nodes: mustParsePrefixes("10.1.9.0/24"), Seen: mustParseAddrs("10.1.9.7")},
			true, true,
		},
		"one address":         {Pods{Seen: mustParseAddrs("10.1.0.1", "10.1.0.7")}, Pods{Seen: mustParseAddrs("10.1.0.7")}, true, true},
		"seen close together": {Pods{Seen: mustParseAddrs("10.1.0.1", "10.1.0.7")}, Pods{Seen: mustParseAddrs("10.1.0.5")}, false, true},
		"the nodes' ranges are not used": {
			Pods{Nodes: mustParsePrefixes("10.1.0.0/24"), Seen: mustParseAddrs("10.7.0.1")},
			Pods{Nodes: mustParsePrefixes("10.1.0.0/24"), Seen: mustParseAddrs("10.8.0.1")},
			false, false,
		},
	} {
		if _, certain, found := SharedRange(test.a.UsedRanges(), test.b.UsedRanges()); found != test.found || found &&
			certain != test.certain {
			t.Errorf("%s: found %v, sure %v", name, found, certain)
		}
	}
}

func TestFindFreeServiceIP(t *testing.T) {
	t.Parallel()
	taken := func(within string, from, to int) map[netip.Addr]string {
		out := map[netip.Addr]string{}
		for n := from; n <= to; n++ {
			out[addressAtOffset(netip.MustParsePrefix(within), n)] = "a/b"
		}
		return out
	}
	for name, test := range map[string]struct {
		within string
		taken  map[netip.Addr]string
		want   string
	}{
		"kubeadm":                      {"10.96.0.0/12", nil, "10.96.0.53"},
		"one is taken":                 {"10.96.0.0/12", taken("10.96.0.0/12", 53, 54), "10.96.0.55"},
		"the upper ones are taken":     {"10.96.0.0/12", taken("10.96.0.0/12", 53, 255), "10.96.0.11"},
		"only the first ones are left": {"10.96.0.0/12", taken("10.96.0.0/12", 11, 255), "10.96.0.2"},
		"none is left":                 {"10.96.0.0/12", taken("10.96.0.0/12", 1, 255), "invalid IP"},
		"a small range":                {"10.96.0.0/24", nil, "10.96.0.11"},
		"of 1024":                      {"10.96.0.0/22", nil, "10.96.0.53"},
		"the smallest":                 {"10.96.0.16/28", nil, "10.96.0.27"},
		"IPv6":                         {"fd00:96::/112", nil, "fd00:96::53"},
		"ours": {
			"10.96.0.0/12", map[netip.Addr]string{netip.MustParseAddr("10.96.0.77"): "bank/dns"}, "10.96.0.77",
		},
	} {
		got, _ := Services{Taken: test.taken}.FindFreeIP(netip.MustParsePrefix(test.within), "bank/dns")
		if got.String() != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestInferServiceCIDR(t *testing.T) {
	t.Parallel()
	own := netip.MustParseAddr("10.96.0.1")
	for _, test := range []struct{ other, want string }{
		{"10.96.0.10", "10.96.0.0/28"}, {"10.107.3.4", "10.96.0.0/12"}, {"fd00::1", "10.96.0.0/28"},
	} {
		if got := InferServiceCIDR(own, map[netip.Addr]string{own: "a", netip.MustParseAddr(test.other): "b"}); got.String() != test.want {
			t.Errorf("beside %s the range is %s, want %s", test.other, got, test.want)
		}
	}
}
