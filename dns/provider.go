package dns

import (
	"context"
	"slices"
	"strings"
)

// Provider reads and changes DNS zones, for example on an existing primary server. Every implementation must pass the contract tests in
// dns/dnstest.
type Provider interface {
	// Caps returns the provider's capabilities without connecting.
	Caps() Caps
	// Read returns the whole zone or an error, never a silently truncated zone. A provider that may not read the whole zone queries the
	// given names, their ownership records and possible obstacles, and sets Snapshot.Unread. Server-generated DNSSEC records (RFC 4034,
	// RFC 5155) are omitted.
	Read(ctx context.Context, zone string, names []string) (Snapshot, error)
	// Apply applies each change set independently and returns one result per set, in order. After an error every outcome is unknown; read
	// the zone again.
	Apply(ctx context.Context, zone string, sets []ChangeSet) ([]Result, error)
}

// Caps lists a provider's capabilities.
type Caps struct {
	Atomic        bool // each change set is applied atomically
	Prerequisites bool // a change is refused if its Before does not match the zone
	SRV           bool
	PTR           bool
	MaxBytes      int // maximum message size; 0 means no limit
}

// Snapshot is a zone's content at one point in time.
type Snapshot struct {
	Serial uint32 // SOA serial; compare it as in RFC 1982
	Sets   []RecordSet
	// Unread explains what a partial read could not see. It is empty if the whole zone was read.
	Unread string
}

// ChangeSet holds all changes to one name. It is never split, so the name's A, AAAA and ownership records stay consistent.
type ChangeSet struct {
	Name string // canonical
	// Changes apply to the name and its ownership record, sorted by name and type.
	Changes []Change
	// Fresh means that the name had no records. If it has any by now, the provider returns a *ConflictError (RFC 2136 §2.4.5).
	Fresh bool
}

// Result is the outcome of one change set. Err is a *ConflictError if the zone changed after planning.
type Result struct {
	Name string
	Err  error
}

// ChangeSets groups changes by name, each ownership record with the name it describes. Sets and their changes are sorted by name and
// type.
func ChangeSets(changes []Change) []ChangeSet {
	changes = slices.Clone(changes)
	for i := range changes {
		changes[i].Name = Canonical(changes[i].Name)
	}
	sortChanges(changes)
	var sets []ChangeSet
	at := map[string]int{}
	for _, c := range changes {
		name := stripOwnershipLabel(c.Name)
		i, ok := at[name]
		if !ok {
			i = len(sets)
			at[name] = i
			sets = append(sets, ChangeSet{Name: name})
		}
		sets[i].Changes = append(sets[i].Changes, c)
	}
	slices.SortFunc(sets, func(a, b ChangeSet) int { return strings.Compare(a.Name, b.Name) })
	return sets
}

// stripOwnershipLabel returns the name that an ownership record describes. Other names are only canonicalised.
func stripOwnershipLabel(name string) string {
	if base, ok := trimOwnershipPrefix(name); ok {
		return base
	}
	return Canonical(name)
}

// CoversName reports whether name is the set's name or that of its ownership record.
func (s ChangeSet) CoversName(name string) bool {
	return stripOwnershipLabel(name) == Canonical(s.Name)
}
