package dns

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
)

// ConflictError reports that another writer changed a record set after the change was planned. Read the zone and plan again.
type ConflictError struct {
	Change Change
	Found  []string // sorted values in the zone; empty if the set does not exist
}

// Error returns the record set with its actual and expected values.
func (e *ConflictError) Error() string {
	return fmt.Sprintf("cannot %s %s %s: the DNS record changed after the plan was made (found %s, expected %s). Re-run the command",
		e.Change.Action, e.Change.Name, e.Change.Type, formatValues(e.Found), formatValues(e.Change.Before))
}

// ConcurrentUpdateError reports that a change was applied and another writer then changed the same name. Unlike with a *ConflictError, the
// change did take effect.
type ConcurrentUpdateError struct {
	Change Change
	Found  []string // sorted values in the zone
}

// Error returns the record set with its actual values.
func (e *ConcurrentUpdateError) Error() string {
	return fmt.Sprintf("%s %s %s: another client changed the DNS record to %s right after quorate updated it. Re-run the command",
		e.Change.Action, e.Change.Name, e.Change.Type, formatValues(e.Found))
}

func formatValues(values []string) string {
	if len(values) == 0 {
		return "nothing"
	}
	return strings.Join(values, ", ")
}

// Apply returns the record sets after the changes, sorted by name and type. Each change's Before is a prerequisite (RFC 2136 §2.4). If
// any fails, nothing is applied and the error has a *ConflictError for each.
func Apply(sets []RecordSet, changes []Change) ([]RecordSet, error) {
	byKey := indexRecordSets(sets)
	var conflicts *multierror.Error
	for _, c := range changes {
		conflicts = multierror.Append(conflicts, applyChange(byKey, c))
	}
	if err := conflicts.ErrorOrNil(); err != nil {
		return nil, err
	}
	return sortedRecordSets(byKey), nil
}

func applyChange(byKey map[recordSetKey]RecordSet, c Change) error {
	key := recordSetKey{Canonical(c.Name), c.Type}
	found := byKey[key].Values
	if !slices.Equal(found, normalizeValues(c.Type, c.Before)) || (c.Action == Create) != (len(found) == 0) {
		return &ConflictError{Change: c, Found: found}
	}
	delete(byKey, key)
	if c.Action != Delete && len(c.After) > 0 {
		byKey[key] = RecordSet{Name: key.Name, Type: key.Type, TTL: c.TTL, Values: normalizeValues(c.Type, c.After), Cluster: c.Cluster}
	}
	return nil
}
