package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// applyObjects applies every cluster's overlay, the namespace first. It restarts no pods, because each partition is pinned before its pod
// template changes.
func applyObjects(pic *picture, d *draft) {
	recordRebuilt(pic, d)
	for _, s := range pic.sites {
		if !s.away() {
			applySite(pic, d, s)
		}
	}
}

func applySite(pic *picture, d *draft, s *site) {
	var namespaces, rest []regions.ObjectRef
	for _, ref := range toApply(d, s) {
		switch {
		case ref.Is("Namespace"):
			namespaces = append(namespaces, ref)
		case !startsNameServer(s, ref): // the DNS server starts once its credentials exist
			rest = append(rest, ref)
		}
	}
	before := ""
	if len(namespaces) > 0 {
		before = d.add(Step{
			ID: s.name + "/namespace", Kind: KindNamespace, Cluster: s.name, Region: s.region,
			Summary: namespaceSummary(s, namespaces), Payload: Payload{Objects: namespaces},
		})
	}
	before = holdBefore(pic, d, s, listWithObjects(pic, d, s, before))
	if before != "" {
		d.applied[s.name] = before
	}
	if len(rest) == 0 && !pic.isStateConfigMapOutdated(s) {
		return
	}
	d.applied[s.name] = d.add(Step{
		ID: s.name + "/apply", Kind: KindApply, Cluster: s.name, Region: s.region,
		Summary: applySummary(d, s, rest), Why: applyReason(s),
		Payload: Payload{Objects: rest, Former: s.former(), Anew: anew(s), TakeOver: shared(s), Force: pic.forcedObjects(s)},
	}, append(slices.Clone(d.rebuilt), before)...)
}

// toApply returns the objects that change, and those that the state ConfigMap's inventory does not list yet.
func toApply(d *draft, s *site) []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, ref := range s.desiredRefs() {
		changed := slices.ContainsFunc(d.plan.Objects, func(c ObjectChange) bool {
			return c.Cluster == s.name && refersTo(c.Object, ref) && (!c.onlyVolumes() || slices.Contains(shared(s), ref))
		})
		if changed || !slices.Contains(s.state.Record.Inventory, ref) {
			out = append(out, ref)
		}
	}
	return out
}

func namespaceSummary(s *site, namespaces []regions.ObjectRef) string {
	verb := "Create"
	if s.state.NamespaceExists {
		verb = "Apply"
	}
	return fmt.Sprintf("%s namespace %s in %s", verb, namespaces[0].Name, s.name)
}

// holdBefore pins the partition of every pool whose pod template changes, so that the apply restarts no pod. Pools whose controller could
// restart pods at any time are pinned too, and first. That state follows a run that crashed just after lowering the partition, or a
// manually applied template.
func holdBefore(pic *picture, d *draft, s *site, before string) string {
	var rolling, others []*pool
	for _, p := range s.pools {
		if p.rollsByItself() {
			rolling = append(rolling, p)
		} else {
			others = append(others, p)
		}
	}
	for _, p := range slices.Concat(rolling, others) {
		if p.live == nil || p.live.Partition >= p.live.Replicas || !p.templateChanged && !(pic.initialised && p.rollsByItself()) {
			continue
		}
		why := "prevents the new pod template from restarting pods automatically"
		if !p.templateChanged {
			why = "the StatefulSet controller could otherwise restart pods at any time"
		}
		held := p.live.Replicas
		before = d.add(Step{
			ID: s.name + "/hold/" + p.name, Kind: KindPartition, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Pin the partition of StatefulSet %s/%s (%d → %d)", s.name, p.name, p.live.Partition, held),
			Why:     why, Payload: Payload{Pool: p.name, Partition: &held, TakeBack: p.released()},
		}, before)
	}
	return before
}

// isStateConfigMapOutdated reports whether the apply would change the cluster's state ConfigMap.
func (pic *picture) isStateConfigMapOutdated(s *site) bool {
	record := s.state.Record
	if !record.Exists || len(Strangers(pic.wide, record, nil)) > 0 || !slices.Equal(record.Database.Slots, pic.slots) ||
		record.Database.Zone != pic.Topology.Spec.DNS.Zone {
		return true
	}
	if pic.initialised && record.Database.Installed == "" || staleReleases(s.state) {
		return true
	}
	return !pic.hasCurrentClusterUIDs(s) ||
		slices.ContainsFunc(pic.sites, func(other *site) bool { return record.Clusters[other.name] == "" })
}

// shared returns the objects in which other field managers own fields with the same values. Taking ownership of these fields needs a
// forced apply.
func shared(s *site) []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, ref := range s.desiredRefs() {
		if slices.ContainsFunc(s.objects, func(o regions.ObjectState) bool { return len(o.Shared) > 0 && refersTo(o.Ref, ref) }) {
			out = append(out, ref)
		}
	}
	return out
}

// forcedObjects returns the objects in which the apply overwrites values of the field managers that --force-manager names.
func (pic *picture) forcedObjects(s *site) []ForcedObject {
	var out []ForcedObject
	for _, ref := range s.desiredRefs() {
		for _, o := range s.objects {
			if managers := pic.forces(o); len(managers) > 0 && refersTo(o.Ref, ref) {
				out = append(out, ForcedObject{ref, managers})
			}
		}
	}
	return out
}

func applySummary(d *draft, s *site, refs []regions.ObjectRef) string {
	created, updated := 0, 0
	for _, c := range d.plan.Objects {
		if c.Cluster != s.name || !slices.ContainsFunc(refs, func(r regions.ObjectRef) bool { return refersTo(r, c.Object) }) {
			continue
		}
		switch c.Action {
		case ActionCreate:
			created++
		case ActionUpdate:
			updated++
		}
	}
	switch {
	case created+updated == 0 && len(refs) == 0:
		return "Update the state ConfigMap in " + s.name
	case created+updated == 0:
		return fmt.Sprintf("Take ownership of %s in %s", count(len(refs), "object"), s.name)
	case updated == 0:
		return fmt.Sprintf("Create %s in %s", count(created, "object"), s.name)
	case created == 0:
		return fmt.Sprintf("Update %s in %s", count(updated, "object"), s.name)
	}
	return fmt.Sprintf("Create %d and update %s in %s", created, count(updated, "object"), s.name)
}

func applyReason(s *site) string {
	for _, p := range s.pools {
		if p.live != nil && p.templateChanged {
			return "changes the pod template; no pod restarts in this step"
		}
	}
	return ""
}
