package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/regions"
)

// applyObjects applies every cluster's overlay, the namespace first. It restarts no pods, because each partition is pinned before its pod
// template changes.
func applyObjects(ps *planState, b *planBuilder) {
	recordRebuiltClusters(ps, b)
	for _, s := range ps.clusters {
		if !s.isUnavailable() {
			applyClusterObjects(ps, b, s)
		}
	}
}

func applyClusterObjects(ps *planState, b *planBuilder, s *targetCluster) {
	var namespaces, rest []regions.ObjectRef
	for _, ref := range objectsToApply(b, s) {
		switch {
		case ref.IsBuiltinKind("Namespace"):
			namespaces = append(namespaces, ref)
		case isInstalledByAdministrator(b, s, ref):
		case ref == b.postponedPeerLists[s.name], ps.isScriptsObject(ref) && slices.Contains(b.postponedScripts, s.name):
		case b.postponesProxies && (endpoints.IsProxyObject(ps.Topology, ref) || ps.postponesWebhookObject(s, ref)):
		case !isNewDNSServerDeployment(s, ref): // the DNS server starts once its credentials exist
			rest = append(rest, ref)
		}
	}
	before := ""
	if len(namespaces) > 0 {
		before = b.addStep(Step{
			ID: s.name + "/namespace", Kind: KindNamespace, Cluster: s.name, Region: s.region,
			Summary: namespaceSummary(s, namespaces), Payload: Payload{Objects: namespaces},
		})
	}
	before = pinPartitionsBeforeApply(ps, b, s, addMemberListStep(ps, b, s, before))
	if before != "" {
		b.applied[s.name] = before
	}
	if len(rest) == 0 && !ps.isStateConfigMapOutdated(s) {
		return
	}
	b.applied[s.name] = b.addStep(Step{
		ID: s.name + "/apply", Kind: KindApply, Cluster: s.name, Region: s.region,
		Summary: applySummary(b, s, rest), Why: applyReason(s),
		Payload: Payload{
			Objects: rest, PreviousObjects: s.previousTemplateStatefulSets(), Recreate: hookJobsToRecreate(s),
			TakeOver: sharedOwnershipObjects(s), Force: ps.forcedObjects(s), ChangedConfig: ps.changedConfigByPool(s),
		},
	}, append(slices.Clone(b.rebuiltSteps), before)...)
}

// objectsToApply returns the objects that change, and those that the state ConfigMap's inventory does not list yet.
func objectsToApply(b *planBuilder, s *targetCluster) []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, ref := range s.desiredRefs() {
		changed := slices.ContainsFunc(b.plan.Objects, func(c ObjectChange) bool {
			return c.Cluster == s.name && sameObjectNamespaceOptional(c.Object, ref) && (!c.changesOnlyPVCTemplates() ||
				slices.Contains(sharedOwnershipObjects(s), ref))
		})
		if changed || !slices.Contains(s.state.Stored.Inventory, ref) {
			out = append(out, ref)
		}
	}
	return out
}

func namespaceSummary(s *targetCluster, namespaces []regions.ObjectRef) string {
	verb := "Create"
	if s.state.NamespaceExists {
		verb = "Apply"
	}
	names := lists.Map(namespaces, func(ref regions.ObjectRef) string { return ref.Name })
	return fmt.Sprintf("%s namespace %s in %s", verb, strings.Join(names, ", "), s.name)
}

// pinPartitionsBeforeApply pins the partition of every pool whose pod template changes, so that the apply restarts no pod. Pools whose
// controller could restart pods at any time are pinned too, and first. That state follows a run that crashed just after lowering the
// partition, or a manually applied template.
func pinPartitionsBeforeApply(ps *planState, b *planBuilder, s *targetCluster, before string) string {
	var rolling, others []*pool
	for _, p := range s.pools {
		if p.mayRestartAutomatically() {
			rolling = append(rolling, p)
		} else {
			others = append(others, p)
		}
	}
	for _, p := range slices.Concat(rolling, others) {
		if p.live != nil && p.live.Repairing {
			before = restoreUpdateStrategy(b, p, before)
		}
		if p.live == nil || p.live.Partition >= p.live.Replicas ||
			!p.templateChanged && !(ps.stage.IsInstalled() && p.mayRestartAutomatically()) {
			continue
		}
		why := "prevents the new pod template from restarting pods automatically"
		if !p.templateChanged {
			why = "the StatefulSet controller could otherwise restart pods at any time"
		}
		partition := p.live.Replicas
		before = b.addStep(Step{
			ID: s.name + "/hold/" + p.name, Kind: KindPartition, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Pin the partition of StatefulSet %s/%s (%d → %d)", s.name, p.name, p.live.Partition, partition),
			Why:     why, Payload: Payload{Pool: p.name, Partition: &partition, Undo: p.isPartitionReleased()},
		}, before)
	}
	return before
}

// restoreUpdateStrategy ends the OnDelete of an interrupted repair, unless a pod may have yet to be recreated.
func restoreUpdateStrategy(b *planBuilder, p *pool, before string) string {
	isBeingRecreated := func(ordinal int) bool { return replica{p, ordinal}.isBeingRecreated() }
	if len(p.needsReplace)+len(p.joins) > 0 || slices.ContainsFunc(p.outdatedOrdinals(), isBeingRecreated) {
		return before
	}
	return b.addStep(restoreStrategyStep(p), before)
}

func restoreStrategyStep(p *pool) Step {
	return Step{
		ID: p.cluster.name + "/hold/" + p.name, Kind: KindPartition, Cluster: p.cluster.name, Region: p.cluster.region,
		Summary: fmt.Sprintf("Restore updateStrategy RollingUpdate and the pinned partition of StatefulSet %s/%s", p.cluster.name, p.name),
		Why:     "a repair has switched it to OnDelete", Payload: Payload{Pool: p.name, Partition: new(p.live.Replicas)},
	}
}

// isStateConfigMapOutdated reports whether the apply would change the cluster's state ConfigMap.
func (ps *planState) isStateConfigMapOutdated(s *targetCluster) bool {
	record := s.state.Stored
	if !record.Exists || len(StaleClusterEntries(ps.fullTopology, record, nil)) > 0 || !slices.Equal(record.Database.Slots, ps.seeds) ||
		record.Database.Zone != ps.Topology.Spec.DNS.Zone || !slices.Equal(record.NonVoting, regions.NonVotingPoolsOf(ps.Topology)) {
		return true
	}
	if ps.stage.IsInstalled() && record.Database.Installed == "" || hasStaleReleasedPartition(s.state) || ps.hasOutdatedReplicaIDs(s) {
		return true
	}
	return !ps.hasCurrentClusterUIDs(s) || ps.hasOutdatedTopology(s) ||
		slices.ContainsFunc(ps.clusters, func(other *targetCluster) bool { return record.Clusters[other.name] == "" })
}

// sharedOwnershipObjects returns the objects in which other field managers own fields with the same values. Taking ownership of these
// fields needs a forced apply.
func sharedOwnershipObjects(s *targetCluster) []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, ref := range s.desiredRefs() {
		if slices.ContainsFunc(s.objects, func(o regions.ObjectState) bool {
			return len(o.Shared) > 0 &&
				sameObjectNamespaceOptional(o.Ref, ref)
		}) {
			out = append(out, ref)
		}
	}
	return out
}

// forcedObjects returns the objects in which the apply overwrites values of the field managers that --force-manager names.
func (ps *planState) forcedObjects(s *targetCluster) []ForcedObject {
	var out []ForcedObject
	for _, ref := range s.desiredRefs() {
		for _, o := range s.objects {
			if managers := ps.forcedManagers(o); len(managers) > 0 && sameObjectNamespaceOptional(o.Ref, ref) {
				out = append(out, ForcedObject{ref, managers})
			}
		}
	}
	return out
}

func applySummary(b *planBuilder, s *targetCluster, refs []regions.ObjectRef) string {
	created, updated := 0, 0
	for _, c := range b.plan.Objects {
		if c.Cluster != s.name || !slices.ContainsFunc(refs, func(r regions.ObjectRef) bool {
			return sameObjectNamespaceOptional(r,
				c.Object)
		}) {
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
		return fmt.Sprintf("Take ownership of %s in %s", texts.Count(len(refs), "object"), s.name)
	case updated == 0:
		return fmt.Sprintf("Create %s in %s", texts.Count(created, "object"), s.name)
	case created == 0:
		return fmt.Sprintf("Update %s in %s", texts.Count(updated, "object"), s.name)
	}
	return fmt.Sprintf("Create %d and update %s in %s", created, texts.Count(updated, "object"), s.name)
}

func applyReason(s *targetCluster) string {
	for _, p := range s.pools {
		if p.live != nil && p.templateChanged {
			return "changes the pod template; no pod restarts in this step"
		}
	}
	return ""
}
