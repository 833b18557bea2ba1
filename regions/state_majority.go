package regions

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
)

// mostCommon returns the most frequent value and its count. Ties go to the first.
func mostCommon[T any](values []T, same func(a, b T) bool) (value T, times int) {
	for _, one := range values {
		n := 0
		for _, other := range values {
			if same(one, other) {
				n++
			}
		}
		if n > times {
			value, times = one, n
		}
	}
	return value, times
}

// countMatchingStates counts the state ConfigMaps that have the given value, and those that have a different, non-empty one.
func countMatchingStates(states []ClusterState, value string, get func(*StateConfigMap) string) (same, others int) {
	for i := range states {
		switch get(&states[i].Stored) {
		case "":
		case value:
			same++
		default:
			others++
		}
	}
	return same, others
}

// MatchesRecordedUID reports whether more state ConfigMaps, including the cluster's own, record this UID for the cluster than record a
// different one.
func MatchesRecordedUID(cluster, uid string, states []ClusterState) bool {
	same, others := countMatchingStates(states, uid, func(r *StateConfigMap) string {
		if recorded := r.Clusters[cluster]; !r.Rebuilt[cluster].ReplacesUID(recorded, uid) {
			return recorded
		}
		return uid
	})
	return same > others
}

// MatchesRecordedDNSZone reports whether at least as many state ConfigMaps record this DNS zone as record a different one.
func MatchesRecordedDNSZone(zone string, states []ClusterState) bool {
	same, others := countMatchingStates(states, zone, func(r *StateConfigMap) string { return r.Database.Zone })
	return same >= others
}

// RecordedDatabaseID returns the most commonly recorded database ID, or "" if none is recorded. It also returns an error if that ID has no
// majority among the recorded IDs.
func RecordedDatabaseID(states []ClusterState) (id string, err error) {
	withID := slices.DeleteFunc(slices.Clone(states), func(s ClusterState) bool { return s.Stored.Database.ClusterID == "" })
	same := func(a, b ClusterState) bool { return a.Stored.Database.ClusterID == b.Stored.Database.ClusterID }
	most, times := mostCommon(withID, same)
	id = most.Stored.Database.ClusterID
	if 2*times > len(withID) || len(withID) == 0 {
		return id, nil
	}
	other := withID[slices.IndexFunc(withID, func(s ClusterState) bool { return !same(s, most) })]
	return id, fmt.Errorf("the state ConfigMaps disagree on the database ID: cluster %s records %s, but cluster %s records %s. The "+
		"clusters may be running two separate databases. Find out which database is the correct one before you change anything",
		most.Cluster, texts.SafeValue(id), other.Cluster, texts.SafeValue(other.Stored.Database.ClusterID))
}

// RecordedSeeds returns the replicas behind the seed DNS names, in seed order, as a majority of the non-empty recorded lists have them.
// If there is no majority, because a run crashed while writing them, it returns the first longest list.
func RecordedSeeds(states []ClusterState) []ReplicaID {
	var lists [][]ReplicaID
	var longest []ReplicaID
	for _, s := range states {
		seeds := s.Stored.Database.Slots
		if len(seeds) > 0 {
			lists = append(lists, seeds)
		}
		if len(seeds) > len(longest) {
			longest = seeds
		}
	}
	if seeds, times := mostCommon(lists, slices.Equal); 2*times > len(lists) {
		return seeds
	}
	return longest
}

// RecordedUpgrade returns the most commonly recorded unfinalized upgrade, or nil. A crash between two writes can cause a tie; then an
// unset time wins, which restarts the finalization period, and otherwise the later time.
func RecordedUpgrade(states []ClusterState) *UpgradeRecord {
	var upgrades []*UpgradeRecord
	for _, s := range states {
		if s.Stored.Upgrade != nil {
			upgrades = append(upgrades, s.Stored.Upgrade)
		}
	}
	slices.SortStableFunc(upgrades, func(a, b *UpgradeRecord) int {
		if a.Since.IsZero() || b.Since.IsZero() {
			return a.Since.Compare(b.Since)
		}
		return b.Since.Compare(a.Since)
	})
	most, _ := mostCommon(upgrades, func(a, b *UpgradeRecord) bool { return a.From == b.From && a.Since.Equal(b.Since) })
	return most
}
