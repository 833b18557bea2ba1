package discover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/load"
)

// Propose generates an initial topology. Of several contexts for one cluster, it keeps the first. The result can be invalid if the
// clusters lack something; see Proposal.Problems.
func Propose(c Choices, facts []Facts, unreachable []UnreachableContext) Proposal {
	p := propose(c, facts, unreachable, nil)
	// The pods' names depend on the locality mode, which is chosen after the clusters are named.
	if t, _ := load.ParseWithProfile(p.Text, "", c.OpenProfile); t != nil {
		if limits := clusterNameLimits(t); len(limits) > 0 {
			return propose(c, facts, unreachable, limits)
		}
	}
	return p
}

func propose(c Choices, facts []Facts, unreachable []UnreachableContext, nameLimits map[string]int) Proposal {
	b := &proposalBuilder{choices: c, nameLimits: nameLimits}
	b.profile, _ = load.ReadProfileFacts(c.Profile, c.OpenProfile) // Proposal.Problems reports an invalid profile
	for _, s := range unreachable {
		b.skipContext(s.Context, s.Reason)
	}
	b.defaultDNSZoneForIdentity()
	b.addClusters(facts)
	b.sortClusters()
	b.distributeReplicas()
	b.fitReplicasToKindNodes()
	b.findPodCIDROverlaps()
	b.addClusterComments()
	b.inferNetworks()
	b.chooseLocality()
	return b.buildProposal()
}

type proposalBuilder struct {
	choices  Choices
	profile  profiles.Profile
	clusters []ProposedCluster // in file order
	skipped  []SkippedContext
	// withoutRegion are the skipped clusters that lack only a region.
	withoutRegion []Facts
	nameLimits    map[string]int // see clusterNameLimits

	overlaps   []podCIDROverlap
	locality   localityChoice
	hasWebhook bool
	example    bool // the clusters are placeholders
}

func (b *proposalBuilder) skipContext(context, reason string) {
	b.skipped = append(b.skipped, SkippedContext{Context: context, Reason: toPrintableLine(reason)})
}

// addClusters skips duplicates and clusters without a region, and names the rest.
func (b *proposalBuilder) addClusters(facts []Facts) {
	seen := map[string]string{} // UID → context
	for _, f := range facts {
		first, twice := seen[f.UID]
		windows := lists.Filter(untaintedNodes(f), func(n Node) bool { return n.Windows })
		f.Nodes = lists.Filter(f.Nodes, func(n Node) bool { return !n.Windows })
		l := b.locateCluster(f)
		switch {
		case twice && f.UID != "":
			b.skipContext(f.Context, fmt.Sprintf("it points to the same cluster as context %s (UID %s)", first, f.UID))
		case l.region == "":
			b.skipContext(f.Context, fmt.Sprintf("no node has the label topology.kubernetes.io/region: specify the region with --region "+
				"%s=REGION", f.Context))
			b.withoutRegion = append(b.withoutRegion, f)
		default:
			c := ProposedCluster{
				Context: f.Context, Region: toDNSLabel(l.region, "region"), Zones: l.zones, Version: f.Version, UID: f.UID,
				Nodes: len(f.Nodes), Replicas: b.choices.Replicas, facts: f, apiServer: b.chooseAPIServer(f), windowsNodes: len(windows),
			}
			if l.source != "" {
				c.remarks = []string{"No node has a region label, so the region is taken from " + l.source + "."}
			}
			b.clusters = append(b.clusters, c)
		}
		if !twice {
			seen[f.UID] = f.Context
		}
	}
	taken := lists.Map(b.clusters, func(f ProposedCluster) string { return f.Region })
	for i := range b.clusters {
		b.clusters[i].Cluster = clusterNameFromContext(b.clusters[i].Context, taken)
		if limit, isLimited := b.nameLimits[b.clusters[i].Context]; isLimited {
			b.clusters[i].Cluster = fitClusterName(b.clusters[i].Cluster, taken, limit)
		}
		taken = append(taken, b.clusters[i].Cluster)
	}
}

// sortClusters sorts clusters by region and name, and skipped contexts by name.
func (b *proposalBuilder) sortClusters() {
	slices.SortFunc(b.clusters, func(x, y ProposedCluster) int {
		return cmp.Or(strings.Compare(x.Region, y.Region), strings.Compare(x.Cluster, y.Cluster))
	})
	slices.SortFunc(b.skipped, func(x, y SkippedContext) int { return strings.Compare(x.Context, y.Context) })
}

func (b *proposalBuilder) addClusterComments() {
	for i := range b.clusters {
		f := &b.clusters[i]
		f.remarks = append(f.remarks, fmt.Sprintf("Kubernetes %s, UID %s; %s.", cmp.Or(f.Version, "version unknown"), f.UID,
			describeNodes(*f)))
		for _, what := range f.facts.Forbidden {
			f.remarks = append(f.remarks, fmt.Sprintf("The kubeconfig user lacks permission to list %s, so quorate did not check them.",
				what))
		}
		others := map[string]int{}
		for _, n := range f.facts.Nodes {
			if n.Region != "" && toDNSLabel(n.Region, "region") != f.Region {
				others[n.Region]++
			}
		}
		for _, name := range sortedKeys(others) {
			f.remarks = append(f.remarks, fmt.Sprintf("A different region label (%s) is set on %d of the nodes. quorate treats the "+
				"whole cluster as being in region %s.", name, others[name], f.Region))
		}
		for _, c := range b.overlaps {
			if c.a == f.Cluster || c.b == f.Cluster {
				f.remarks = append(f.remarks, "WARNING: "+c.String()+".")
			}
		}
	}
}

func describeNodes(f ProposedCluster) string {
	text := texts.CountAs(f.Nodes, "node", "nodes")
	ranges := lists.FlatMap(f.facts.Nodes, func(n Node) []string { return n.PodCIDRs })
	slices.Sort(ranges)
	ranges = slices.Compact(ranges)
	switch {
	case f.Nodes == 0:
		return "no nodes found"
	case len(ranges) == 0:
		return text + ", no pod CIDRs reported"
	case len(ranges) > 4:
		return fmt.Sprintf("%s, pod CIDRs %s and %d more", text, strings.Join(ranges[:4], ", "), len(ranges)-4)
	}
	return text + ", pod CIDRs " + strings.Join(ranges, ", ")
}

// buildProposal renders the file twice: first without survival goals and the eviction webhook, to compute which ones apply.
func (b *proposalBuilder) buildProposal() Proposal {
	draft, _ := load.ParseWithProfile(b.renderTopology(survivalGoal{}), "", b.choices.OpenProfile)
	b.hasWebhook = b.canUseWebhook(draft)
	text := b.renderTopology(b.strongestSurvivalGoal(draft))
	_, problems := load.ParseWithProfile(text, "", b.choices.OpenProfile)
	return Proposal{
		Text: text, Profile: b.choices.Profile, Clusters: b.clusters, LeftOut: b.skipped, Problems: problems, Ahead: b.preApplyTasks(),
		MissingFlags: b.missingFlags(),
	}
}

func (b *proposalBuilder) usesInClusterDNS() bool {
	return b.choices.Registry != "" && b.choices.Zone != "" && len(b.choices.DNSServers) == 0
}

func (b *proposalBuilder) allSandboxes() bool {
	return len(b.clusters) > 0 && !slices.ContainsFunc(b.clusters, func(f ProposedCluster) bool { return !f.facts.Sandbox })
}

func toPrintableLine(text string) string {
	printable := func(r rune) rune {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}
	return strings.Join(strings.Fields(strings.Map(printable, text)), " ")
}
