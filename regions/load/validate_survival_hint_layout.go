package load

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/regions"
)

const (
	// maxSuggestedLayoutSize limits the regions and the replicas of a suggested layout.
	maxSuggestedLayoutSize = 9
	// suggestedRangeVoters is the number of voters in a suggested layout of model ranges. More would allow fewer regions on paper, but
	// survive.voters does not apply to a database's system ranges, which keep five.
	suggestedRangeVoters = 5
)

// regionTolerantReplicaCounts returns the replicas per region of a layout that tolerates the loss of a region while one more replica is
// down. It adds as few regions as possible, and then uses as few replicas as possible. It is nil if the model has no such layout.
func regionTolerantReplicaCounts(model regions.Model, systemVoters, present int) []int {
	goal := layoutSearch{failure: regions.FailureRegion, whileUpdating: regions.FailureRegion}
	for count := min(present, maxSuggestedLayoutSize); count <= maxSuggestedLayoutSize; count++ {
		for total := count; total <= maxSuggestedLayoutSize; total++ {
			if model == regions.ModelQuorumGroup && total%2 == 0 {
				continue // validation warns about an even number of voters
			}
			layout := regions.Layout{Model: model, Voters: suggestedRangeVoters, SystemVoters: systemVoters, Goal: regions.FailureRegion}
			sizes := make([]int, count)
			for i := range total {
				region := strconv.Itoa(i % count)
				layout.Members = append(layout.Members, regions.Member{
					ID:     regions.ReplicaID{Cluster: region, Ordinal: i / count},
					Region: region,
				})
				sizes[i%count]++
			}
			if goal.meetsGoals(layout) {
				return sizes
			}
		}
	}
	return nil
}

// describeLayout describes a result of regionTolerantReplicaCounts, with the settings that must change with it.
func (c survivalHinter) describeLayout(sizes []int) string {
	total, terms := 0, make([]string, len(sizes))
	for i, size := range sizes {
		total, terms[i] = total+size, strconv.Itoa(size)
	}
	parts := []string{fmt.Sprintf("use %s in %d regions (%s)", formatReplicas(total), len(sizes), strings.Join(terms, "+"))}
	if slices.Max(sizes) == 1 {
		parts[0] = fmt.Sprintf("use %d regions with exactly 1 replica each", len(sizes))
	}
	s, voters := c.t.Spec.Survive, total
	if s.Model == regions.ModelRanges {
		voters = suggestedRangeVoters
	}
	if s.Voters != voters && (s.Model == regions.ModelRanges || c.isSet("spec.survive.voters")) {
		parts = append(parts, fmt.Sprintf("set survive.voters: %d", voters))
	}
	return strings.Join(parts, ", and ")
}
