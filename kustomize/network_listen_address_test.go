package kustomize_test

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// Members must listen on IPv6 if their Service publishes IPv6 addresses. Otherwise the flag must not change, even with dual-stack pod
// CIDRs, because that would restart every replica.
func TestListenAddressFollowsIPFamilies(t *testing.T) {
	both := []string{"10.2.0.0/16", "fd00:2::/48"}
	families := []regions.Patch{{
		Target: &regions.PatchTarget{Kind: "Service", Name: "kv"}, Patch: "- {op: add, path: " +
			"/spec/ipFamilyPolicy, value: RequireDualStack}",
	}}
	labels := []regions.Patch{{
		Target: &regions.PatchTarget{Kind: "Service", Name: "kv"}, Patch: "- {op: add, path: /metadata/labels/team, value: a}",
	}}
	for name, c := range map[string]struct {
		ranges  []string
		patches []regions.Patch
		host    string
	}{
		"no ranges":            {nil, families, "0.0.0.0"},
		"IPv4":                 {both[:1], families, "0.0.0.0"},
		"IPv6":                 {both[1:], nil, "[::]"},
		"IPv6 first":           {[]string{both[1], both[0]}, nil, "[::]"},
		"both":                 {both, nil, "0.0.0.0"},
		"both, another patch":  {both, labels, "0.0.0.0"},
		"both, and both asked": {both, families, "[::]"},
	} {
		t.Run(name, func(t *testing.T) {
			top := mustParseTopology(t, "members")
			top.Spec.Patches = c.patches
			top.Spec.Regions[len(top.Spec.Regions)-1].Clusters[0].PodCIDRs = c.ranges
			p, err := kustomize.ProfileOf(top)
			if err != nil {
				t.Fatal(err)
			}
			assertListenAddress(t, top, p, c.host)
			// Additions are validated against the same overlay without them, so the address must not differ.
			assertListenAddress(t, top.WithCustomizations("", nil), p, c.host)
		})
	}
}

func assertListenAddress(t *testing.T, top *regions.Topology, p profiles.Profile, host string) {
	t.Helper()
	r, err := kustomize.Render(top, p, nil)
	if err != nil {
		t.Fatal(err)
	}
	sts := mustFindObject(t, buildOverlayObjects(t, r, top.OrderedClusters()[0].Name), "StatefulSet", top.Metadata.Name)
	command := listAt(listAt(sts, "spec", "template", "spec", "containers")[0], "command")
	for _, flag := range []string{
		"--listen-peer-urls=http://" + host + ":2380", "--listen-client-urls=http://" + host + ":2379",
		"--listen-metrics-urls=http://" + host + ":2381",
	} {
		if !slices.Contains(command, any(flag)) {
			t.Errorf("no %s in %v", flag, command)
		}
	}
}
