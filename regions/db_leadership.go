package regions

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
)

// LeaderRegions is the value of spec.preferredLeaderRegions that was last applied.
type LeaderRegions []string

// MarshalJSON writes the versioned document.
func (r LeaderRegions) MarshalJSON() ([]byte, error) { return encodeVersionedList("regions", r) }

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (r *LeaderRegions) UnmarshalJSON(data []byte) error {
	return decodeVersionedList("regions", data, r)
}

// LeaderPreference returns a region's position in spec.preferredLeaderRegions. Regions that are not listed share the last position.
func (t *Topology) LeaderPreference(region string) int {
	if at := slices.Index(t.Spec.PreferredLeaderRegions, region); at >= 0 {
		return at
	}
	return len(t.Spec.PreferredLeaderRegions)
}

func (c rolloutValidator) validateLeaderRegions() {
	const field = "spec.preferredLeaderRegions"
	preferred, known := c.t.Spec.PreferredLeaderRegions, lists.Map(c.t.Spec.Regions, func(r Region) string { return r.Name })
	if limit := c.t.ProfileFacts().Hooks.Handover.DescribeLimit(); len(preferred) > 0 && limit != "" {
		c.errorf(field, codeNotForProfile, "remove preferredLeaderRegions", "profile \"%s\" cannot move the leader: %s",
			truncateForMessage(c.t.Spec.Profile), limit)
	}
	for i, name := range preferred {
		switch {
		case !slices.Contains(known, name):
			c.errorf(indexPath(field, i), codeInvalidLeaderRegion, texts.SuggestName(name, known),
				"preferredLeaderRegions lists region %q, which is not in the topology", truncateForMessage(name))
		case c.t.Spec.Regions[slices.Index(known, name)].hasOnlyReadReplicas():
			c.errorf(indexPath(field, i), codeInvalidLeaderRegion, "remove the region from the list",
				"preferredLeaderRegions lists region %q, which has only read replicas", truncateForMessage(name))
		case slices.Index(preferred, name) < i:
			c.errorf(indexPath(field, i), codeInvalidLeaderRegion, "list each region once", "preferredLeaderRegions lists region %q twice",
				truncateForMessage(name))
		}
	}
}
