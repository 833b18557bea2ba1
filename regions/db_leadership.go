package regions

import "slices"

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
