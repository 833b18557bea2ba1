package dns

import (
	"cmp"
	"slices"
	"strings"
)

// ownership returns the changes that give each name an up-to-date ownership record, or delete it if the name has no records left.
func (r *reconciler) ownership(changes []Change) []Change {
	after := r.setsAfter(changes)
	clusters := map[string]string{}
	for _, c := range changes {
		if _, known := clusters[c.Name]; !known || c.Action != Delete { // a deleted set may have belonged to another cluster
			clusters[c.Name] = c.Cluster
		}
	}
	var out []Change
	for _, name := range r.touched(changes) {
		var want []string
		cluster, changed := clusters[name]
		if sets := after[name]; len(sets) > 0 {
			if !changed {
				cluster = r.owners[name].Cluster
			}
			want = []string{Ownership{Deployment: r.w.Deployment, Zone: r.home, Cluster: cluster, Hash: HashSets(sets)}.Text()}
		}
		c := r.ownerChange(name, want)
		// even unchanged, it is a prerequisite: the name must still be ours
		if differs := !slices.Equal(c.Before, want); differs || changed {
			out = append(out, c)
		}
	}
	return out
}

// touched returns the changed names, plus owned names that are publishable or empty, except those of unread clusters.
func (r *reconciler) touched(changes []Change) []string {
	var names []string
	for _, c := range changes {
		names = append(names, c.Name)
	}
	for name, owner := range r.owners {
		if (r.open[name] || !r.used[name]) && !slices.Contains(r.unread, owner.Cluster) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ownerChange returns the change that sets a name's ownership record, or deletes it if want is empty.
func (r *reconciler) ownerChange(name string, want []string) Change {
	have := r.have[setKey{OwnerName(name), TypeTXT}].Values
	c := Change{Name: OwnerName(name), Type: TypeTXT, Before: have, After: want, TTL: OwnerTTL}
	switch {
	case len(have) == 0:
		c.Action = Create
	case len(want) == 0:
		c.Action, c.TTL = Delete, 0
	default:
		c.Action = Update
	}
	return c
}

func (r *reconciler) setsAfter(changes []Change) map[string][]RecordSet {
	after := map[string][]RecordSet{}
	for _, s := range remaining(r.managed(), changes) {
		after[s.Name] = append(after[s.Name], s)
	}
	return after
}

// edited returns the owned names whose records do not match their ownership hash.
func (r *reconciler) edited(changes []ChangeSet) []Edit {
	found := r.setsAfter(nil)
	changed := map[string]bool{}
	for _, set := range changes {
		changed[set.Name] = true
	}
	var out []Edit
	for name, owner := range r.owners {
		if HashSets(found[name]) != owner.Hash {
			out = append(out, Edit{Name: name, Found: found[name], Stays: !changed[name]})
		}
	}
	slices.SortFunc(out, func(a, b Edit) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// kept returns the owned names that are not desired but keep their records.
func (r *reconciler) kept(changes []Change) []string {
	wanted, changed := map[string]bool{}, map[string]bool{}
	for _, s := range r.w.Sets {
		wanted[Canonical(s.Name)] = true
	}
	for _, c := range changes {
		changed[c.Name] = true
	}
	var out []string
	for name := range r.owners {
		if r.used[name] && !wanted[name] && !changed[name] {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// counting excludes PTR records, which are deleted on every pod restart.
func (r *reconciler) counting() []RecordSet {
	return slices.DeleteFunc(r.managed(), func(s RecordSet) bool { return s.Type == TypePTR })
}

// counted excludes a planned scale-down or cluster removal, including the cluster and SRV names that are deleted with the last replica.
func (r *reconciler) counted(changes []Change) []Change {
	names, clusters := map[string]bool{}, map[string]bool{}
	for _, id := range r.w.Retired {
		names[replicaName(r.w.Zone, id)], clusters[id.Cluster] = true, true
	}
	return slices.DeleteFunc(slices.Clone(changes), func(c Change) bool {
		return names[c.Name] || clusters[c.Cluster] && clusterLabel(r.w.Zone, c.Name) == "" ||
			slices.Contains(r.w.Leaving, cmp.Or(c.Cluster, clusterLabel(r.w.Zone, c.Name)))
	})
}

// awayTargets reports whether a change deletes an SRV set whose targets are all waiting for pods. Such a set is kept with its targets.
func awayTargets(c Change, away map[string]bool) bool {
	return c.Action == Delete && c.Type == TypeSRV &&
		!slices.ContainsFunc(c.Before, func(v string) bool { return !away[target(v)] })
}

// writes reports whether an ownership record with our deployment name is really ours: a deployment in another zone can have the same
// name. Forgotten zones count as ours.
func (r *reconciler) writes(name string, owner Ownership) bool {
	holds := func(zone string) bool { return Within(name, zone) && name != Canonical(zone) }
	return CheckName(name) == nil && (owner.Zone == r.home || r.isGivenUp(owner)) &&
		(holds(r.w.Zone) || slices.ContainsFunc(r.forget, holds))
}

// isGivenUp reports whether the ownership was written for a zone in Options.Forget.
func (r *reconciler) isGivenUp(o Ownership) bool {
	return slices.Contains(r.givenUp, o.Zone)
}
