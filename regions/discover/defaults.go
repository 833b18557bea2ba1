package discover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

type survivalGoal struct {
	failure, whileUpdating regions.Failure
	voters                 int
	explanation            []string
}

// strongestSurvivalGoal returns the goals that Parse computed for a draft without any.
func (b *proposalBuilder) strongestSurvivalGoal(draft *regions.Topology) survivalGoal {
	if draft == nil || draft.Spec.Survive.Model == regions.ModelNone || draft.Spec.Survive.Failure == "" || len(b.clusters) == 0 {
		return survivalGoal{}
	}
	s := draft.Spec.Survive
	layout := regions.DeclaredLayout(draft) // the defaults ignore the system ranges
	s.Failure, s.WhileUpdating = layout.StrongestGoal(s.Failure), layout.LargestTolerated(draft.Spec.Rollout.MaxUnavailable)
	p := survivalGoal{failure: s.Failure, whileUpdating: s.WhileUpdating, voters: s.Voters}
	replicas := 0
	zones := map[[2]string]bool{} // zone names are unique only within a region
	for _, f := range b.clusters {
		replicas += f.Replicas
		for _, z := range f.Zones {
			zones[[2]string{f.Region, z}] = true
		}
	}
	p.explanation = append(p.explanation, fmt.Sprintf("The database tolerates the loss of one %s in steady state%s. No stronger "+
		"survival goal is "+
		"possible with %s in %s and %s.", s.Failure, describeWhileUpdating(s.WhileUpdating), pluralize(replicas, "replica", "replicas"),
		pluralize(len(b.regionNames()), "region", "regions"), pluralize(len(zones), "zone", "zones")))
	if s.Failure == regions.FailureNone {
		p.explanation[0] = fmt.Sprintf("With %s in %s, the database cannot tolerate the loss of a node.", pluralize(replicas, "replica",
			"replicas"), pluralize(len(b.regionNames()), "region", "regions"))
	}
	if hint := b.regionSurvivalHint(p); hint != "" {
		p.explanation = append(p.explanation, hint)
	}
	return p
}

func describeWhileUpdating(f regions.Failure) string {
	if f == "" || f == regions.FailureNone {
		return ". While a replica restarts, it tolerates no further failure"
	}
	return fmt.Sprintf(", and the loss of one %s while a replica restarts", f)
}

// regionSurvivalHint uses validation to find what tolerating the loss of a region would require.
func (b *proposalBuilder) regionSurvivalHint(p survivalGoal) string {
	if p.failure == regions.FailureRegion {
		return ""
	}
	_, problems := regions.ParseWithProfile(b.renderTopology(survivalGoal{failure: regions.FailureRegion}), "", b.choices.OpenProfile)
	for _, problem := range problems {
		if _, change, known := strings.Cut(problem.Hint, regions.SurvivalHintPrefix(regions.FailureRegion)); known &&
			problem.Path == "spec.survive.failure" {
			return "To tolerate the loss of one region, " + change + "."
		}
	}
	return ""
}

// regionNames returns the regions in file order.
func (b *proposalBuilder) regionNames() []string {
	return slices.Compact(lists.Map(b.clusters, func(f ProposedCluster) string { return f.Region }))
}

// rolloutOrder puts the regions with the fewest replicas first, to limit the impact of a bad change. The leader's region is last.
func (b *proposalBuilder) rolloutOrder() []string {
	sizes := map[string]int{}
	for _, f := range b.clusters {
		sizes[f.Region] += f.Replicas
	}
	out := b.regionNames()
	slices.SortStableFunc(out, func(x, y string) int { return cmp.Compare(sizes[x], sizes[y]) })
	if at := slices.Index(out, b.choices.LeaderRegion); at >= 0 {
		out = append(slices.Delete(out, at, at+1), b.choices.LeaderRegion)
	}
	return out
}

// chooseResourceRequests returns the largest preset size that fits twice on the smallest node.
func (b *proposalBuilder) chooseResourceRequests() (cpu, memory, why string) {
	const gi = int64(1) << 30
	var milli, bytes int64
	for _, f := range b.clusters {
		for _, n := range f.facts.Nodes {
			milli, bytes = minNonZero(milli, n.MilliCPU), minNonZero(bytes, n.Memory)
		}
	}
	cpu, memory = "250m", "512Mi"
	for _, size := range []struct {
		milli int64
		text  string
	}{{500, "500m"}, {1000, `"1"`}, {2000, `"2"`}, {4000, `"4"`}} {
		if milli == 0 && size.milli <= 2000 || 2*size.milli <= milli {
			cpu = size.text
		}
	}
	for _, size := range []struct {
		bytes int64
		text  string
	}{{gi, "1Gi"}, {2 * gi, "2Gi"}, {4 * gi, "4Gi"}, {8 * gi, "8Gi"}, {16 * gi, "16Gi"}} {
		if bytes == 0 && size.bytes <= 8*gi || 2*size.bytes <= bytes {
			memory = size.text
		}
	}
	return cpu, memory, b.explainResourceRequests(milli != 0 && bytes != 0)
}

func (b *proposalBuilder) explainResourceRequests(capacityKnown bool) string {
	const qos = "Requests equal limits (Guaranteed QoS), so other pods cannot starve the database."
	switch {
	case b.example:
		return qos
	case capacityKnown:
		return "At most half the capacity of the smallest node. " + qos
	}
	return "An estimate, because no node reports its capacity. " + qos
}

func minNonZero(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

func sortedKeys(m map[string]int) []string { return slices.Sorted(maps.Keys(m)) }
