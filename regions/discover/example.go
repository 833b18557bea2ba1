package discover

import (
	"cmp"
	"net/netip"

	"quorate.dev/quorate/regions/load"
)

const exampleHeader = "An example from `quorate init --example`. Simulate it with `quorate rehearse`. The clusters, their addresses, " +
	"the StorageClass and the image registry are placeholders. To generate a topology for your own clusters, run `quorate init` " +
	"without --example."

// ProposeExample is Propose for three placeholder clusters in three regions. Choices.Image defaults to the profile's example image, and
// Choices.Class to a placeholder.
func ProposeExample(c Choices) Proposal {
	b := &proposalBuilder{choices: c, example: true}
	b.profile, _ = load.ReadProfileFacts(c.Profile, c.OpenProfile) // Proposal.Problems reports an invalid profile
	if b.profile.HasBuiltinManifests() {
		b.choices.Image = cmp.Or(c.Image, b.profile.Topology.Image, "registry.example.com/"+b.profile.Name+":v1.0.0")
		b.choices.Class = cmp.Or(c.Class, "fast-ssd")
	}
	b.defaultDNSZoneForIdentity()
	b.addExampleCluster("use1", "us-east1", "10.1.0.0/16")
	b.addExampleCluster("usw1", "us-west1", "10.2.0.0/16")
	b.addExampleCluster("euw1", "europe-west1", "10.3.0.0/16")
	b.clusters[0].network.comments = []string{
		"Pod CIDRs must not overlap, and must be routable between the clusters.",
		"The ClusterIP for the in-cluster DNS server: a free address in the Service CIDR.",
	}
	b.distributeReplicas()
	b.locality.mode = zoneModePodLabel
	p := b.buildProposal()
	p.Ahead, p.MissingFlags = b.webhookTasks(), nil // the other tasks depend on real clusters
	return p
}

func (b *proposalBuilder) addExampleCluster(name, region, podCIDR string) {
	b.clusters = append(b.clusters, ProposedCluster{
		Context: name, Cluster: name, Region: region, Replicas: b.choices.Replicas,
		Zones: []string{region + "-a", region + "-b", region + "-c"},
		network: clusterNetwork{
			podCIDRs:     []netip.Prefix{netip.MustParsePrefix(podCIDR)},
			dnsServerIPs: []netip.Addr{netip.MustParseAddr("10.96.0.53")},
			comments:     []string{"", ""},
		},
	})
}
