package dns

import (
	"cmp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// ownershipChanges returns the changes that give each name an up-to-date ownership record, or delete it if the name has no records left.
func (r *reconciler) ownershipChanges(changes []Change) []Change {
	after := r.setsByNameAfter(changes)
	clusters := map[string]string{}
	for _, c := range changes {
		if _, known := clusters[c.Name]; !known || c.Action != Delete { // a deleted set may have belonged to another cluster
			clusters[c.Name] = c.Cluster
		}
	}
	var out []Change
	for _, name := range r.namesWithWritableOwnership(changes) {
		var want []string
		cluster, changed := clusters[name]
		if sets := after[name]; len(sets) > 0 {
			if !changed {
				cluster = r.owners[name].Cluster
			}
			want = []string{Ownership{Deployment: r.desired.Deployment, Zone: r.zoneHash, Cluster: cluster, Hash: HashSets(sets)}.Text()}
		}
		c := r.ownershipChange(name, want)
		// even unchanged, it is a prerequisite: the name must still be ours
		if differs := !slices.Equal(c.Before, want); differs || changed {
			out = append(out, c)
		}
	}
	return out
}

// namesWithWritableOwnership returns the changed names, plus owned names that are publishable or empty, except those of unread clusters.
func (r *reconciler) namesWithWritableOwnership(changes []Change) []string {
	names := lists.Map(changes, func(c Change) string { return c.Name })
	for name, owner := range r.owners {
		if (r.publishable[name] || !r.existingNames[name]) && !slices.Contains(r.unread, owner.Cluster) {
			names = append(names, name)
		}
	}
	return lists.SortedUnique(names)
}

// ownershipChange returns the change that sets a name's ownership record, or deletes it if want is empty.
func (r *reconciler) ownershipChange(name string, want []string) Change {
	have := r.actual[recordSetKey{OwnershipRecordName(name), TypeTXT}].Values
	c := Change{Name: OwnershipRecordName(name), Type: TypeTXT, Before: have, After: want, TTL: OwnershipTTL}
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

func (r *reconciler) setsByNameAfter(changes []Change) map[string][]RecordSet {
	after := map[string][]RecordSet{}
	for _, s := range setsAfterChanges(r.managedSets(), changes) {
		after[s.Name] = append(after[s.Name], s)
	}
	return after
}

// findExternalEdits returns the owned names whose records do not match their ownership hash.
func (r *reconciler) findExternalEdits(changes []ChangeSet) []ExternalEdit {
	found := r.setsByNameAfter(nil)
	changed := map[string]bool{}
	for _, set := range changes {
		changed[set.Name] = true
	}
	var out []ExternalEdit
	for name, owner := range r.owners {
		if HashSets(found[name]) != owner.Hash {
			out = append(out, ExternalEdit{Name: name, Found: found[name], Stays: !changed[name]})
		}
	}
	slices.SortFunc(out, func(a, b ExternalEdit) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// keptStaleNames returns the owned names that are not desired but keep their records.
func (r *reconciler) keptStaleNames(changes []Change) []string {
	wanted, changed := map[string]bool{}, map[string]bool{}
	for _, s := range r.desired.Sets {
		wanted[Canonical(s.Name)] = true
	}
	for _, c := range changes {
		changed[c.Name] = true
	}
	var out []string
	for name := range r.owners {
		if r.existingNames[name] && !wanted[name] && !changed[name] {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// setsUnderDeleteCap excludes PTR records, which are deleted on every pod restart.
func (r *reconciler) setsUnderDeleteCap() []RecordSet {
	return slices.DeleteFunc(r.managedSets(), func(s RecordSet) bool { return s.Type == TypePTR })
}

// changesUnderDeleteCap excludes a planned scale-down or cluster removal, including the cluster and SRV names that are deleted with the
// last replica.
func (r *reconciler) changesUnderDeleteCap(changes []Change) []Change {
	names, clusters := map[string]bool{}, map[string]bool{}
	for _, id := range r.desired.Retired {
		names[replicaName(r.desired.Zone, id)], clusters[id.Cluster] = true, true
	}
	return slices.DeleteFunc(slices.Clone(changes), func(c Change) bool {
		return names[c.Name] || clusters[c.Cluster] && clusterFromReplicaName(r.desired.Zone, c.Name) == "" ||
			slices.Contains(r.desired.Leaving, cmp.Or(c.Cluster, clusterFromReplicaName(r.desired.Zone, c.Name)))
	})
}

// deletesSRVAwaitingPods reports whether a change deletes an SRV set whose targets are all waiting for pods. Such a set is kept with its
// targets.
func deletesSRVAwaitingPods(c Change, awaitingPods map[string]bool) bool {
	return c.Action == Delete && c.Type == TypeSRV &&
		!slices.ContainsFunc(c.Before, func(v string) bool { return !awaitingPods[srvTarget(v)] })
}

// ownsName reports whether an ownership record with our deployment name is really ours: a deployment in another zone can have the same
// name. Forgotten zones count as ours.
func (r *reconciler) ownsName(name string, owner Ownership) bool {
	isSubdomainOf := func(zone string) bool { return IsInZone(name, zone) && name != Canonical(zone) }
	return CheckName(name) == nil && (owner.Zone == r.zoneHash || r.isInForgottenZone(owner)) &&
		(isSubdomainOf(r.desired.Zone) || slices.ContainsFunc(r.forget, isSubdomainOf))
}

// isInForgottenZone reports whether the ownership was written for a zone in Options.Forget.
func (r *reconciler) isInForgottenZone(o Ownership) bool {
	return slices.Contains(r.forgottenZoneHashes, o.Zone)
}
