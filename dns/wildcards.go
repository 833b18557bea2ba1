package dns

// existence knows which names of a zone exist: those with records and all above them, if only as empty non-terminals (RFC 4592 §2.2.2).
type existence struct {
	names  map[string]bool // with records; an ownership record counts for the name that it is about
	within map[string]int  // how many of these stand at a name or below it
}

// existing are the names of the sets, and more names.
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

// wildcard is the one that answers for a name while nothing stands there, and the highest name that does not exist
// then: whatever is below that has the same answers. Both are empty where a name on the way exists, which no wildcard
// reaches across (RFC 4592 §3.3.1).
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

// findHidden makes obstacles of the open names that a wildcard would answer for as soon as they are missing, with all
// others of ours in place, and of those that would take a wildcard's answers away from names of others. A name that
// stands already must go on following its pod.
func (r *reconciler) findHidden(zone surroundings) {
	if !zone.wildcards {
		return
	}
	before := existing(r.have, nil)
	for left := -1; left != len(r.open); { // a name that cannot be published shields no other one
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
	reverse := r.w.Forward != "" // what a wildcard says there of an address without a replica is right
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
