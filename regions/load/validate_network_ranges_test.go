package load

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

func TestRangesThatRuleOutConnectivity(t *testing.T) {
	t.Parallel()
	const v4, v6 = "podCIDRs: [10.2.0.0/16], nodeCIDRs: [10.102.0.0/20]", "podCIDRs: ['fd00:2::/48']"
	const second, shared = " spec.regions[1].clusters[0].", " spec.network.loadBalancer."
	const excluded = codeSourceRangesExclude
	const annotation = "service.beta.kubernetes.io/load-balancer-source-ranges"
	balanced := func(fields string) string { return "loadBalancer, loadBalancer: {preset: gcp, " + fields + "}" }
	for _, c := range [][3]string{
		{balanced("sourceRanges: [192.168.0.0/16]"), v4, excluded + shared + "sourceRanges"},
		{balanced("sourceRanges: [10.1.0.0/16]"), v4, excluded + shared + "sourceRanges"},
		{balanced(""), v4 + ", loadBalancer: {sourceRanges: [10.2.0.0/16]}", excluded + second + "loadBalancer.sourceRanges"},
		{balanced("annotations: {" + annotation + ": '::/0'}"), v4, excluded + shared + fieldPath("annotations", annotation)},
		{"flat", v6, codeIPFamilyMismatch + second + "podCIDRs"},
		{"hostNetwork", "nodeCIDRs: ['fd00:2::/48']", codeIPFamilyMismatch + second + "nodeCIDRs"},
		{"flat", v4 + ", dnsServers: ['fd00::53']", codeIPFamilyMismatch + second + "dnsServers[0]"},
		{balanced("sourceRanges: [10.101.0.0/24, 10.102.0.0/16]"), v4, ""},
		{balanced("sourceRanges: [10.1.0.0/16]"), "", ""},
		{"flat", "podCIDRs: [10.2.0.0/16, 'fd00:2::/48'], dnsServers: ['fd00::53']", ""},
		{"hostNetwork", v6 + ", nodeCIDRs: [10.102.0.0/20]", ""},
	} {
		_, problems := Parse(fmt.Appendf(nil, `kind: Topology
spec:
  network: {mode: %s}
  regions:
    - {name: a, clusters: [{name: one, replicas: 1, podCIDRs: [10.1.0.0/16], nodeCIDRs: [10.101.0.0/20]}]}
    - {name: b, clusters: [{name: two, replicas: 1, %s}]}
`, c[0], c[1]), "topology.yaml")
		found := lists.Filter(problems.Warnings(), func(p regions.Problem) bool {
			return p.Code == codeSourceRangesExclude || p.Code == codeIPFamilyMismatch
		})
		got := strings.Join(lists.Map(found, func(p regions.Problem) string { return p.Code + " " + p.Path }), ", ")
		assert.Check(t, got == c[2], "%v: %s", c, got)
	}
}
