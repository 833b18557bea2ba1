package dns

// existingNameIndex tracks which names exist in a zone, including empty non-terminals (RFC 4592 §2.2.2).
type existingNameIndex struct {
	names       map[string]bool // names with records; an ownership record counts for the name it describes
	subtreeSize map[string]int  // number of such names at or below a name
}

func newExistingNameIndex(have map[recordSetKey]RecordSet, extra map[string]bool) existingNameIndex {
	e := existingNameIndex{names: map[string]bool{}, subtreeSize: map[string]int{}}
	for key := range have {
		e.add(stripOwnershipLabel(key.Name))
	}
	for name := range extra {
		e.add(name)
	}
	return e
}

func (e existingNameIndex) add(name string) {
	if e.names[name] {
		return
	}
	e.names[name] = true
	e.subtreeSize[name]++
	for _, above := range ancestorNames(name) {
		e.subtreeSize[above]++
	}
}

// matchingWildcard returns the wildcard that would match the name if it had no records, and the highest name that would then not exist.
// Both are empty if an existing name in between blocks the wildcard (RFC 4592 §3.3.1).
func (z existingRecords) matchingWildcard(name string, e existingNameIndex) (wildcard, missing string) {
	own := 0
	if e.names[name] {
		own = 1
	}
	missing = name
	for _, above := range ancestorNames(name) {
		if e.subtreeSize[missing] > own || z.apex != "" && !IsInZone(above, z.apex) {
			return "", ""
		}
		if z.hasAnswerableRecord("*." + above) {
			return "*." + above, missing
		}
		missing = above
	}
	return "", ""
}

// findWildcardObstacles marks as obstacles the publishable names that a wildcard would match when they are missing (with all our other
// names present), or that would stop a wildcard from matching other names. Names that we have already published are exempt, because they
// must keep following their pods.
func (r *reconciler) findWildcardObstacles(zone existingRecords) {
	if !zone.hasWildcards {
		return
	}
	before := newExistingNameIndex(r.actual, nil)
	for previous := -1; previous != len(r.publishable); { // repeat, since a blocked name no longer shields others
		previous = len(r.publishable)
		after := newExistingNameIndex(r.actual, r.publishable)
		for name := range r.publishable {
			if _, ours := r.owners[name]; ours && r.existingNames[name] {
				continue
			}
			if why := r.describeWildcardObstacle(zone, name, before, after); why != "" {
				r.obstacles = append(r.obstacles, Obstacle{Name: name, Why: why})
				delete(r.publishable, name)
			}
		}
	}
}

func (r *reconciler) describeWildcardObstacle(zone existingRecords, name string, before, after existingNameIndex) string {
	reverse := r.desired.Forward != "" // in a reverse zone, a wildcard's answer for an unused address is correct
	if wildcard, _ := zone.matchingWildcard(name, after); wildcard != "" && !reverse {
		return "the wildcard record " + wildcard + " also matches this name. Whenever the name has no record of its own, clients would " +
			"get the wildcard's answer. Delete the wildcard record, or use another DNS zone"
	}
	wildcard, missing := zone.matchingWildcard(name, before)
	ours := missing == name || !reverse && IsInZone(missing, r.desired.Zone)
	if wildcard == "" || ours || r.partialRead {
		return ""
	}
	return "creating this name would break the wildcard record " + wildcard + ": names under " + missing + " would no longer match it " +
		"(RFC 4592 §3.3.1). To keep those names resolving, first copy the wildcard's records to *." + missing
}
