package clusterdns

import (
	"net/netip"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// On EKS Auto Mode a Route 53 Resolver rule is printed, and the ConfigMap of a leftover CoreDNS add-on is not edited.
func TestEKSAutoMode(t *testing.T) {
	t.Parallel()
	entry := stub.Entry{Deployment: "bank", Zone: "bank.db.example.com.", Domains: []stub.Domain{{
		Names: []string{"bank.db.example.com."},
		To:    []netip.AddrPort{netip.MustParseAddrPort("192.0.2.53:53"), netip.MustParseAddrPort("192.0.2.54:5353")},
	}}}
	plan := func(cluster fakeDNSCluster, opts StubOptions, entry stub.Entry) *ConfigMapEdit {
		p := &ConfigMapEdit{ClusterEdit: stub.ClusterEdit{Cluster: "use1"}, cluster: cluster}
		assert.NilError(t, p.planEdit(t.Context(), cluster, opts, entry))
		return p
	}
	plain := fakeDNSCluster{platform: kube.DNSPlatform{EKSAutoMode: true}}
	leftover := plain
	leftover.corefiles = map[string]string{"coredns": ".:53 {\n    forward . /etc/resolv.conf\n}\n"}
	for _, cluster := range []fakeDNSCluster{plain, leftover} {
		p := plan(cluster, StubOptions{}, entry)
		assert.Equal(t, p.Flavour, stub.Route53)
		assert.Equal(t, p.Edit.State, stub.Unobservable)
		assert.Equal(t, stub.CombinedVerdict([]stub.ClusterEdit{p.ClusterEdit}), stub.VerdictManualChange, "--apply must be refused")
		const targets = "--target-ips Ip=192.0.2.53,Port=53 Ip=192.0.2.54,Port=5353\n"
		for _, flag := range []string{"--domain-name bank.db.example.com ", targets} {
			assert.Check(t, strings.Contains(p.Edit.After, flag), p.Edit.After)
		}
		removal := plan(cluster, StubOptions{Remove: true}, entry)
		assert.Check(t, removal.NeedsManualChange() && !removal.Edit.Exists)
		assert.Equal(t, DetectDNSService(t.Context(), cluster, &regions.Topology{}).Program, stub.Platform{}.DescribeResolver(stub.Route53))
	}
	forced := plan(leftover, StubOptions{Flavour: stub.Corefile}, entry)
	assert.Check(t, forced.HasChanges() && len(forced.Edit.Notes) == 1, "an explicit flavour works, with a warning: %v", forced.Edit.Notes)
	entry.Domains = append(entry.Domains, entry.Domains[0])
	assert.Check(t, plan(plain, StubOptions{Chain: true}, entry).IsRefused())
}
