package dns

import (
	"fmt"
	"slices"
	"strings"
)

// existingRecords finds the records of a zone that prevent publishing a name.
type existingRecords struct {
	sets         map[recordSetKey]RecordSet
	apex         string // empty if no SOA was read
	hasWildcards bool
}

func newExistingRecords(have map[recordSetKey]RecordSet) existingRecords {
	z := existingRecords{sets: have}
	for key := range have {
		z.hasWildcards = z.hasWildcards || strings.HasPrefix(key.Name, "*.")
		if key.Type == TypeSOA {
			z.apex = key.Name
		}
	}
	return z
}

// describeObstacle returns why the sets cannot be published at the name, or "". It ignores wildcards.
func (z existingRecords) describeObstacle(name string, sets []RecordSet) string {
	for _, s := range sets {
		if why := describeOversizedSet(s.Type, s.Values); why != "" {
			return why
		}
	}
	if why := z.describeOwnershipObstacle(name); why != "" {
		return why
	}
	if values, ok := z.joinedValuesAt(name, TypeCNAME); ok {
		return "the name has a CNAME record to " + values + ", and no other DNS record can coexist with a CNAME (RFC 1034 §3.6.2). " +
			"Delete the CNAME record"
	}
	for _, above := range ancestorNames(name) {
		if z.apex != "" && !IsInZone(above, z.apex) {
			break
		}
		if why := z.describeAncestorObstacle(above); why != "" {
			return why
		}
	}
	if values, ok := z.joinedValuesAt(name, TypeNS); ok && name != z.apex {
		return "the name is delegated to another DNS server (" + values + "). Publish to that DNS server, or delete the delegation (NS " +
			"record)"
	}
	return ""
}

// describeOwnershipObstacle returns why the name's ownership record cannot be written, or "".
func (z existingRecords) describeOwnershipObstacle(name string) string {
	if values, ok := z.joinedValuesAt(name, TypeDNAME); ok {
		return "quorate cannot create its ownership TXT record under this DNS name, because a DNAME record redirects all its subdomains " +
			"(target " + values + "). Delete the DNAME record"
	}
	for _, t := range []Type{TypeCNAME, TypeDNAME, TypeNS} {
		if values, ok := z.joinedValuesAt(OwnershipRecordName(name), t); ok {
			return "quorate's ownership TXT record " + OwnershipRecordName(name) + " conflicts with an existing " + string(t) +
				" record (" +
				values + "). Delete the " + string(t) + " record"
		}
	}
	return ""
}

func describeOversizedSet(t Type, values []string) string {
	if len(values) <= MaxRecordsPerSet {
		return ""
	}
	return fmt.Sprintf("the %s record set would have %d records, but DNS servers accept at most %d (BIND: max-records-per-type); split "+
		"the region or cluster into smaller ones", t, len(values), MaxRecordsPerSet)
}

// dropOversizedSets drops the changes of names whose set is too large once the records of unread clusters are included, and reports these
// names as obstacles.
func (r *reconciler) dropOversizedSets(changes []Change) []Change {
	large := map[string]bool{}
	for _, c := range changes {
		if why := describeOversizedSet(c.Type, c.After); why != "" && !large[c.Name] {
			large[c.Name] = true
			r.obstacles = append(r.obstacles, Obstacle{Name: c.Name, Why: why})
			delete(r.publishable, c.Name)
		}
	}
	slices.SortFunc(r.obstacles, func(a, b Obstacle) int { return strings.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(changes, func(c Change) bool { return large[c.Name] })
}

// describeAncestorObstacle describes a DNAME or delegation that hides all subdomains of the name, or returns "".
func (z existingRecords) describeAncestorObstacle(name string) string {
	if values, ok := z.joinedValuesAt(name, TypeDNAME); ok {
		return "a DNAME record redirects all subdomains of " + name + " to " + values + "; delete the DNAME record, or use another DNS zone"
	}
	if values, ok := z.joinedValuesAt(name, TypeNS); ok && z.apex != "" && name != z.apex {
		return name + " is delegated to another DNS server (" + values + "). Publish to that DNS server, or delete the delegation (NS " +
			"record)"
	}
	return ""
}

func (z existingRecords) joinedValuesAt(name string, t Type) (string, bool) {
	s, ok := z.sets[recordSetKey{name, t}]
	return strings.Join(s.Values, ", "), ok
}

func (z existingRecords) hasAnswerableRecord(name string) bool {
	for _, t := range []Type{TypeA, TypeAAAA, TypeSRV, TypePTR, TypeCNAME, TypeTXT, "MX", "CAA", "HTTPS", "SVCB", TypeNS} {
		if _, ok := z.sets[recordSetKey{name, t}]; ok {
			return true
		}
	}
	return false
}

// ancestorNames returns the ancestors of a canonical name, nearest first, excluding the root.
func ancestorNames(name string) []string {
	var out []string
	for {
		_, parent, ok := strings.Cut(name, ".")
		if !ok || parent == "" {
			return out
		}
		out = append(out, parent)
		name = parent
	}
}
