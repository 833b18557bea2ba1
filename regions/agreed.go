package regions

import (
	"fmt"
	"slices"
)

// commonest returns the value that is reported most often, the first among equals, and how often.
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

// sayingSo counts the records that have the given value, and those that have another one. Some have none.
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

// Identified reports whether more records have this UID for a cluster than have others; its own record counts too. A single
// record that differs from several others does not make the cluster a wrong one, but it does if it is the only one, or one of
// two.
func Identified(cluster, uid string, states []ClusterState) bool {
	same, others := sayingSo(states, uid, func(r *Record) string {
		if told := r.Clusters[cluster]; !r.Rebuilt[cluster].Replaces(told, uid) {
			return told
		}
		return uid
	})
	return same > others
}

// InZone reports whether at least as many records have this DNS zone for the database's replicas as have others: a record that
// differs from most was changed by somebody.
func InZone(zone string, states []ClusterState) bool {
	same, others := sayingSo(states, zone, func(r *Record) string { return r.Database.Zone })
	return same >= others
}

// RecordedDatabase returns the database's own ID, as most records that have one have it. It is empty if none has. If two IDs
// are in equally many records, the error says so.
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

// RecordedSlots returns the replicas behind the seed names, slot 0 first, as most records that have any have them. If no list
// has a majority, because a run died while it wrote them, the longest counts, or the first among equals.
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

// RecordedUpgrade returns an upgrade that is not final yet, as most records that have one have it, or nil if none has. If
// equally many records have different times, because of a crash between two writes, the later time counts, or none: then the
// time starts again.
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
