package regions

import (
	"fmt"
	"slices"
)

// commonest returns the most frequent value and its count. Ties go to the first.
func commonest[T any](told []T, same func(a, b T) bool) (what T, times int) {
	for _, one := range told {
		n := 0
		for _, other := range told {
			if same(one, other) {
				n++
			}
		}
		if n > times {
			what, times = one, n
		}
	}
	return what, times
}

// sayingSo counts the state ConfigMaps that have the given value, and those that have a different, non-empty one.
func sayingSo(states []ClusterState, word string, say func(*Record) string) (same, others int) {
	for i := range states {
		switch say(&states[i].Record) {
		case "":
		case word:
			same++
		default:
			others++
		}
	}
	return same, others
}

// Identified reports whether more state ConfigMaps, including the cluster's own, record this UID for the cluster than record a different
// one.
func Identified(cluster, uid string, states []ClusterState) bool {
	same, others := sayingSo(states, uid, func(r *Record) string {
		if told := r.Clusters[cluster]; !r.Rebuilt[cluster].Replaces(told, uid) {
			return told
		}
		return uid
	})
	return same > others
}

// InZone reports whether at least as many state ConfigMaps record this DNS zone as record a different one.
func InZone(zone string, states []ClusterState) bool {
	same, others := sayingSo(states, zone, func(r *Record) string { return r.Database.Zone })
	return same >= others
}

// RecordedDatabase returns the most commonly recorded database ID, or "" if none is recorded. It also returns an error if that ID has no
// majority among the recorded IDs.
func RecordedDatabase(states []ClusterState) (id string, err error) {
	told := slices.DeleteFunc(slices.Clone(states), func(s ClusterState) bool { return s.Record.Database.ClusterID == "" })
	same := func(a, b ClusterState) bool { return a.Record.Database.ClusterID == b.Record.Database.ClusterID }
	most, times := commonest(told, same)
	id = most.Record.Database.ClusterID
	if 2*times > len(told) || len(told) == 0 {
		return id, nil
	}
	other := told[slices.IndexFunc(told, func(s ClusterState) bool { return !same(s, most) })]
	return id, fmt.Errorf("the state ConfigMaps disagree on the database ID: cluster %s records %s, but cluster %s records %s. The "+
		"clusters may be running two separate databases. Find out which database is the correct one before you change anything",
		most.Cluster, InLine(id), other.Cluster, InLine(other.Record.Database.ClusterID))
}

// RecordedSlots returns the replicas behind the seed DNS names, in seed order, as a majority of the non-empty recorded lists have them.
// If there is no majority, because a run crashed while writing them, it returns the first longest list.
func RecordedSlots(states []ClusterState) []ReplicaID {
	var lists [][]ReplicaID
	var longest []ReplicaID
	for _, s := range states {
		slots := s.Record.Database.Slots
		if len(slots) > 0 {
			lists = append(lists, slots)
		}
		if len(slots) > len(longest) {
			longest = slots
		}
	}
	if slots, times := commonest(lists, slices.Equal); 2*times > len(lists) {
		return slots
	}
	return longest
}

// RecordedUpgrade returns the most commonly recorded unfinalized upgrade, or nil. A crash between two writes can cause a tie; then an
// unset time wins, which restarts the finalization period, and otherwise the later time.
func RecordedUpgrade(states []ClusterState) *UpgradeRecord {
	var told []*UpgradeRecord
	for _, s := range states {
		if s.Record.Upgrade != nil {
			told = append(told, s.Record.Upgrade)
		}
	}
	slices.SortStableFunc(told, func(a, b *UpgradeRecord) int {
		if a.Since.IsZero() || b.Since.IsZero() {
			return a.Since.Compare(b.Since)
		}
		return b.Since.Compare(a.Since)
	})
	most, _ := commonest(told, func(a, b *UpgradeRecord) bool { return a.From == b.From && a.Since.Equal(b.Since) })
	return most
}
