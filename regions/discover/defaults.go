package discover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// survivalGoal has zero values for the fields to omit.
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
	s.Failure, s.WhileUpdating = layout.StrongestGoal(s.Failure), layout.LargestTolerated(1)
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
		"possible with %s in %s and %s.", s.Failure, describeWhileUpdating(s.WhileUpdating), texts.CountAs(replicas, "replica", "replicas"),
		texts.CountAs(len(b.regionNames()), "region", "regions"), texts.CountAs(len(zones), "zone", "zones")))
	if s.Failure == regions.FailureNone {
		p.explanation[0] = fmt.Sprintf("With %s in %s, the database cannot tolerate the loss of a node.", texts.CountAs(replicas, "replica",
			"replicas"), texts.CountAs(len(b.regionNames()), "region", "regions"))
	}
	if hint := b.regionSurvivalHint(p); hint != "" {
		p.explanation = append(p.explanation, hint)
	}
	return b.withoutDefaults(p)
}

// withoutDefaults clears each field that parsing would give the same value.
func (b *proposalBuilder) withoutDefaults(goal survivalGoal) survivalGoal {
	want := goal
	for _, omit := range []func(*survivalGoal){
		func(g *survivalGoal) { g.whileUpdating = "" }, func(g *survivalGoal) { g.voters = 0 }, func(g *survivalGoal) { g.failure = "" },
	} {
		shorter := goal
		omit(&shorter)
		if t, _ := load.ParseWithProfile(b.renderTopology(shorter), "", b.choices.OpenProfile); t != nil &&
			t.Spec.Survive.Failure == want.failure && t.Spec.Survive.Voters == want.voters &&
			t.Spec.Survive.WhileUpdating == want.whileUpdating {
			goal = shorter
		}
	}
	return goal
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
	_, problems := load.ParseWithProfile(b.renderTopology(survivalGoal{failure: regions.FailureRegion}), "", b.choices.OpenProfile)
	for _, problem := range problems {
		if _, change, known := strings.Cut(problem.Hint, load.SurvivalHintPrefix(regions.FailureRegion)); known &&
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
	return withLast(out, b.choices.LeaderRegion)
}

// withLast moves a name to the end, if the list has it.
func withLast(names []string, last string) []string {
	if at := slices.Index(names, last); at >= 0 {
		return append(slices.Delete(names, at, at+1), last)
	}
	return names
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
