package dns

import (
	"cmp"
	"slices"
	"strings"
)

// Action is what a change does to a record set.
type Action string

// The actions of a Change.
const (
	Create Action = "create"
	Update Action = "update"
	Delete Action = "delete"
)

// Change replaces the whole record set of one name and type.
type Change struct {
	Action Action   `json:"action"`
	Name   string   `json:"name"` // canonical
	Type   Type     `json:"type"`
	Before []string `json:"before,omitempty"` // sorted values in the zone; the prerequisite of the change
	After  []string `json:"after,omitempty"`  // sorted desired values
	TTL    int      `json:"ttl,omitempty"`    // new TTL in seconds; 0 for a delete
	// Cluster is the cluster that the set belongs to, or empty if it spans clusters.
	Cluster string `json:"cluster,omitempty"`
}

// recordSetKey identifies a record set by canonical name and type.
type recordSetKey struct {
	Name string
	Type Type
}

// Diff returns the changes that turn the actual sets into the desired ones, sorted by name and type. It ignores the case of names and the
// order of values. It does not check ownership; Reconcile does.
func Diff(desired, actual []RecordSet) []Change {
	want, have := indexRecordSets(desired), indexRecordSets(actual)
	var changes []Change
	for key, set := range want {
		old, exists := have[key]
		if exists && old.TTL == set.TTL && slices.Equal(old.Values, set.Values) {
			continue
		}
		c := Change{Action: Create, Name: key.Name, Type: key.Type, After: set.Values, TTL: set.TTL, Cluster: set.Cluster}
		if exists {
			c.Action, c.Before = Update, old.Values
		}
		changes = append(changes, c)
	}
	for key, old := range have {
		if _, keep := want[key]; keep {
			continue
		}
		changes = append(changes, Change{Action: Delete, Name: key.Name, Type: key.Type, Before: old.Values, Cluster: old.Cluster})
	}
	sortChanges(changes)
	return changes
}

// indexRecordSets normalises sets and drops empty ones. Sets with the same name and type are merged and get the lower TTL (RFC 2181 §5.2).
func indexRecordSets(sets []RecordSet) map[recordSetKey]RecordSet {
	byKey := map[recordSetKey]RecordSet{}
	for _, s := range sets {
		if len(s.Values) == 0 {
			continue
		}
		key := recordSetKey{Canonical(s.Name), Type(strings.ToUpper(string(s.Type)))}
		values := s.Values
		if other, ok := byKey[key]; ok {
			values = slices.Concat(other.Values, s.Values)
			s.TTL = min(s.TTL, other.TTL)
			if s.Cluster != other.Cluster {
				s.Cluster = ""
			}
		}
		s.Name, s.Type, s.Values = key.Name, key.Type, normalizeValues(key.Type, values)
		byKey[key] = s
	}
	return byKey
}

// sortedRecordSets returns the sets ordered by name and type.
func sortedRecordSets(byKey map[recordSetKey]RecordSet) []RecordSet {
	sets := make([]RecordSet, 0, len(byKey))
	for _, s := range byKey {
		sets = append(sets, s)
	}
	slices.SortFunc(sets, CompareSets)
	return sets
}

// CompareSets orders canonical sets by name and type.
func CompareSets(a, b RecordSet) int {
	return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Type, b.Type))
}

func sortChanges(changes []Change) {
	slices.SortFunc(changes, func(a, b Change) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Type, b.Type))
	})
}
