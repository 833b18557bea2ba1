package discover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"quorate.dev/quorate/regions"
)

// Propose generates an initial topology. Of several contexts for one cluster, it keeps the first. The result can be invalid if the
// clusters lack something; see Proposal.Problems.
func Propose(c Choices, facts []Facts, silent []Silent) Proposal {
	b := &builder{choices: c}
	for _, s := range silent {
		b.leaveOut(s.Context, s.Reason)
	}
	b.addClusters(facts)
	b.order()
	b.collide()
	b.addRemarks()
	b.addNetworks()
	b.chooseLocality()
	return b.proposal()
}

type builder struct {
	choices Choices
	found   []Found // in file order
	left    []LeftOut

	collisions []collision
	locality   locality
}

func (b *builder) leaveOut(context, reason string) {
	b.left = append(b.left, LeftOut{Context: context, Reason: line(reason)})
}

// addClusters skips duplicates and clusters without a region, and names the rest.
func (b *builder) addClusters(facts []Facts) {
	seen := map[string]string{} // UID → context
	for _, f := range facts {
		first, twice := seen[f.UID]
		region, reason := regionOf(f, b.choices.Regions[f.Context])
		switch {
		case twice && f.UID != "":
			b.leaveOut(f.Context, fmt.Sprintf("it points to the same cluster as context %s (UID %s)", first, f.UID))
		case region == "":
			b.leaveOut(f.Context, reason)
		default:
			b.found = append(b.found, Found{
				Context: f.Context, Region: label(region, "region"), Zones: zones(f), Version: f.Version, UID: f.UID,
				Nodes: len(f.Nodes), Replicas: b.choices.Replicas, facts: f,
			})
		}
		if !twice {
			seen[f.UID] = f.Context
		}
	}
	var taken []string
	for _, f := range b.found {
		taken = append(taken, f.Region)
	}
	for i := range b.found {
		b.found[i].Cluster = clusterName(b.found[i].Context, taken)
		taken = append(taken, b.found[i].Cluster)
	}
}

// regionOf returns the user's choice or the most common node region, or else why there is none.
func regionOf(f Facts, chosen string) (region, reason string) {
	if chosen != "" {
		return chosen, ""
	}
	counts := map[string]int{}
	for _, n := range f.Nodes {
		if n.Region != "" {
			counts[n.Region]++
		}
	}
	if len(counts) == 0 {
		return "", fmt.Sprintf("no node has the label topology.kubernetes.io/region: specify the region with --region %s=REGION", f.Context)
	}
	for name, n := range counts {
		if n > counts[region] || n == counts[region] && (region == "" || name < region) {
			region = name
		}
	}
	return region, ""
}

func zones(f Facts) []string {
	out := []string{}
	for _, n := range f.Nodes {
		if n.Zone != "" {
			out = append(out, n.Zone)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// order sorts clusters by region and name, and skipped contexts by name.
func (b *builder) order() {
	slices.SortFunc(b.found, func(x, y Found) int {
		return cmp.Or(strings.Compare(x.Region, y.Region), strings.Compare(x.Cluster, y.Cluster))
	})
	slices.SortFunc(b.left, func(x, y LeftOut) int { return strings.Compare(x.Context, y.Context) })
}

func (b *builder) addRemarks() {
	for i := range b.found {
		f := &b.found[i]
		f.remarks = append(f.remarks, fmt.Sprintf("Kubernetes %s, UID %s; %s.", cmp.Or(f.Version, "version unknown"), f.UID,
			nodesText(*f)))
		for _, what := range f.facts.NotLooked {
			f.remarks = append(f.remarks, fmt.Sprintf("The kubeconfig user lacks permission to list %s, so quorate did not check them.",
				what))
		}
		others := map[string]int{}
		for _, n := range f.facts.Nodes {
			if n.Region != "" && label(n.Region, "region") != f.Region {
				others[n.Region]++
			}
		}
		for _, name := range sortedKeys(others) {
			f.remarks = append(f.remarks, fmt.Sprintf("A different region label (%s) is set on %d of the nodes. quorate treats the "+
				"whole cluster as being in region %s.", name, others[name], f.Region))
		}
		for _, c := range b.collisions {
			if c.a == f.Cluster || c.b == f.Cluster {
				f.remarks = append(f.remarks, "WARNING: "+c.String()+".")
			}
		}
	}
}

func nodesText(f Found) string {
	text := count(f.Nodes, "node", "nodes")
	var ranges []string
	for _, n := range f.facts.Nodes {
		ranges = append(ranges, n.PodCIDRs...)
	}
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

// proposal renders the file twice: first without survival goals, to compute which ones the layout meets.
func (b *builder) proposal() Proposal {
	draft, _ := regions.Parse(b.text(promise{}), "")
	text := b.text(b.promised(draft))
	_, problems := regions.Parse(text, "")
	return Proposal{Text: text, Clusters: b.found, LeftOut: b.left, Problems: problems, Ahead: b.beforeApply()}
}

// beforeApply returns the remaining tasks that validation does not report.
func (b *builder) beforeApply() []string {
	var out []string
	switch {
	case b.servesInside():
		out = append(out, "push the two DNS server images to "+b.choices.Registry+", using the commands in the comment above "+
			"spec.dns.publish")
	case b.choices.Profile != "generic" && len(b.choices.Authorities) == 0 && !b.sandbox():
		out = append(out, "configure a DNS server for the replicas' DNS names under spec.dns (the comment in the file lists the "+
			"options). Without a DNS server, every plan is refused (no-authority)")
	}
	for _, c := range b.collisions {
		out = append(out, c.String())
	}
	return append(out, classes{b}.slowChoices()...)
}

func (b *builder) servesInside() bool {
	return b.choices.Registry != "" && b.choices.Zone != "" && len(b.choices.Authorities) == 0
}

func (b *builder) sandbox() bool {
	return len(b.found) > 0 && !slices.ContainsFunc(b.found, func(f Found) bool { return !f.facts.Sandbox })
}

func line(text string) string {
	printable := func(r rune) rune {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}
	return strings.Join(strings.Fields(strings.Map(printable, text)), " ")
}

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
