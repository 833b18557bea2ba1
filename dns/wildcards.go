package dns

// existence tracks which names exist in a zone, including empty non-terminals (RFC 4592 §2.2.2).
type existence struct {
	names  map[string]bool // names with records; an ownership record counts for the name it describes
	within map[string]int  // number of such names at or below a name
}

func existing(have map[setKey]RecordSet, more map[string]bool) existence {
	e := existence{names: map[string]bool{}, within: map[string]int{}}
	for key := range have {
		e.add(baseName(key.Name))
	}
	for name := range more {
		e.add(name)
	}
	return e
}

func (e existence) add(name string) {
	if e.names[name] {
		return
	}
	e.names[name] = true
	e.within[name]++
	for _, above := range ancestors(name) {
		e.within[above]++
	}
}

// wildcard returns the wildcard that would match the name if it had no records, and the highest name that would then not exist. Both are
// empty if an existing name in between blocks the wildcard (RFC 4592 §3.3.1).
func (z surroundings) wildcard(name string, e existence) (wildcard, missing string) {
	own := 0
	if e.names[name] {
		own = 1
	}
	missing = name
	for _, above := range ancestors(name) {
		if e.within[missing] > own || z.apex != "" && !Within(above, z.apex) {
			return "", ""
		}
		if z.hasAny("*." + above) {
			return "*." + above, missing
		}
		missing = above
	}
	return "", ""
}

// findHidden marks as obstacles the publishable names that a wildcard would match when they are missing (with all our other names
// present), or that would stop a wildcard from matching other names. Names that we have already published are exempt, because they must
// keep following their pods.
func (r *reconciler) findHidden(zone surroundings) {
	if !zone.wildcards {
		return
	}
	before := existing(r.have, nil)
	for left := -1; left != len(r.open); { // repeat, since a blocked name no longer shields others
		left = len(r.open)
		after := existing(r.have, r.open)
		for name := range r.open {
			if _, ours := r.owners[name]; ours && r.used[name] {
				continue
			}
			if why := r.hidden(zone, name, before, after); why != "" {
				r.obstacles = append(r.obstacles, Obstacle{Name: name, Why: why})
				delete(r.open, name)
			}
		}
	}
}

func (r *reconciler) hidden(zone surroundings, name string, before, after existence) string {
	reverse := r.w.Forward != "" // in a reverse zone, a wildcard's answer for an unused address is correct
	if wildcard, _ := zone.wildcard(name, after); wildcard != "" && !reverse {
		return "the wildcard record " + wildcard + " also matches this name. Whenever the name has no record of its own, clients would " +
			"get the wildcard's answer. Delete the wildcard record, or use another DNS zone"
	}
	wildcard, missing := zone.wildcard(name, before)
	ours := missing == name || !reverse && Within(missing, r.w.Zone)
	if wildcard == "" || ours || r.blind {
		return ""
	}
	return "creating this name would break the wildcard record " + wildcard + ": names under " + missing + " would no longer match it " +
		"(RFC 4592 §3.3.1). To keep those names resolving, first copy the wildcard's records to *." + missing
}
