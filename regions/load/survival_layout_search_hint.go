package load

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// describeEdits returns the instruction, such as "add 1 replica to cluster use1 and set survive.voters: 5". If votersSet is true, it
// includes the new voter count of a quorum group.
func (c layoutChange) describeEdits(t *regions.Topology, votersSet bool) string {
	parts := lists.FlatMap(c.additions, func(g clusterAddition) []string { return g.describeEdits(t) })
	parts = append(parts, c.describeNewRegions()...)
	if voters := c.votersToSet(t, votersSet); voters > 0 {
		parts = append(parts, fmt.Sprintf("set survive.voters: %d", voters))
	}
	if last := len(parts) - 1; last > 0 {
		return strings.Join(parts[:last], ", ") + " and " + parts[last]
	}
	return strings.Join(parts, "")
}

// votersToSet returns the new value of survive.voters, or 0 if it needs no edit.
func (c layoutChange) votersToSet(t *regions.Topology, votersSet bool) int {
	if total := len(c.applyToTopology(t).VotingReplicas()); t.Spec.Survive.Model == regions.ModelQuorumGroup && votersSet &&
		total != t.Spec.Survive.Voters {
		return total
	}
	return c.voters
}

func (g clusterAddition) describeEdits(t *regions.Topology) []string {
	var parts []string
	declared, _ := t.ClusterByName(g.cluster)
	for _, pool := range slices.Sorted(maps.Keys(g.replicas)) {
		what := "cluster " + truncateForMessage(g.cluster)
		if len(declared.Pools) > 0 {
			what = "pool " + truncateForMessage(pool) + " of " + what
		}
		if n := g.replicas[pool]; n > 0 {
			parts = append(parts, fmt.Sprintf("add %s to %s", formatReplicas(n), what))
		}
	}
	switch {
	case g.zones > 0 && len(declared.Zones) == 0:
		parts = append(parts, fmt.Sprintf("spread cluster %s over %s (list them in the cluster's \"zones\" field)",
			truncateForMessage(g.cluster),
			texts.Count(g.zones,
				"zone")))
	case g.zones > 0:
		parts = append(parts, fmt.Sprintf("spread cluster %s over %s (list all %d in the cluster's \"zones\" field)",
			truncateForMessage(g.cluster), texts.Count(g.zones, "more zone"), len(declared.Zones)+g.zones))
	}
	return parts
}

// describeNewRegions groups regions of equal size, smallest first.
func (c layoutChange) describeNewRegions() []string {
	bySize := map[int]int{}
	for _, size := range c.regions {
		bySize[size]++
	}
	var parts []string
	for _, size := range slices.Sorted(maps.Keys(bySize)) {
		text := fmt.Sprintf("add %s with %s", texts.Count(bySize[size], "region"), formatReplicas(size))
		if bySize[size] > 1 {
			text += " each"
		}
		if size > 1 {
			text += " in separate zones"
		}
		parts = append(parts, text)
	}
	return parts
}
