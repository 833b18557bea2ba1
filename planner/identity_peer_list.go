package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
)

// A replica reads the peer list when it starts, and may derive its quorum size from it. The list must therefore not gain replicas before
// the rolling update that precedes their start, nor lose replicas that are still members.

// postponePeerListUpdates keeps the identity ConfigMaps out of the apply steps if replicas are added or removed after those steps.
func postponePeerListUpdates(ps *planState, b *planBuilder) {
	if !ps.Topology.HasIdentity() {
		return
	}
	scalesLater := ps.scalesAfterApply()
	b.postponedPeerLists = map[string]regions.ObjectRef{}
	for _, s := range ps.clusters {
		for _, ref := range lists.Filter(s.desiredRefs(), ps.isIdentityConfigMap) {
			updates := slices.ContainsFunc(b.plan.Objects, func(c ObjectChange) bool {
				return c.Cluster == s.name && c.Action == ActionUpdate && sameObjectNamespaceOptional(c.Object, ref)
			})
			// The plan cannot scale an unavailable cluster, so only the list's length shows that the topology does.
			resized := countPeers(ps.liveObjects(s), ref.Name) != countPeers(s.desired, ref.Name)
			if updates && !s.isUnavailable() && (scalesLater || resized && ps.hasUnavailableCluster()) {
				b.postponedPeerLists[s.name] = ref
			}
		}
	}
}

// scalesAfterApply reports whether replicas are added or removed after the overlays are applied.
func (ps *planState) scalesAfterApply() bool {
	return ps.addsReplicas() || len(ps.replicasToRemove()) > 0 && ps.chooseScaleDownPhase() != scaleDownFirst
}

func (ps *planState) isIdentityConfigMap(ref regions.ObjectRef) bool {
	return ref.IsBuiltinKind("ConfigMap") && ref.Name == regions.IdentityConfigMapName(ps.Topology.Metadata.Name)
}

func countPeers(objects []map[string]any, configMap string) int {
	return strings.Count(fieldText(manifest.FindObject(objects, "ConfigMap", configMap), "data."+regions.PeerListKey), "\n")
}

// updatePeerListsAfterScaleDown applies the postponed ConfigMaps, unless a scale-up follows.
func updatePeerListsAfterScaleDown(ps *planState, b *planBuilder) {
	if ps.addsReplicas() {
		return
	}
	steps := takePeerListSteps(ps, b, "the removed replicas have stopped; no pod restarts in this step")
	if ps.hasUnavailableCluster() {
		deferPeerListSteps(b, steps)
		return
	}
	chainInParallel(b, steps)
}

// withPeerListUpdate returns an operation that applies the postponed ConfigMaps and then scales up. If the whole scale-up is deferred,
// so is the update.
func withPeerListUpdate(scaleUp planningPass) planningPass {
	return func(ps *planState, b *planBuilder) {
		before, tail := len(b.plan.Steps), b.chainTail
		steps := takePeerListSteps(ps, b, "new replicas must find themselves in the list; no pod restarts in this step")
		chainInParallel(b, steps)
		scaleUp(ps, b)
		switch {
		case len(steps) == 0:
		case len(b.plan.Steps) == before+len(steps):
			b.plan.Steps, b.chainTail = b.plan.Steps[:before], tail
			deferPeerListSteps(b, steps)
		case len(ps.replicasToRemove()) > 0 && ps.chooseScaleDownPhase() == scaleDownLast:
			b.addNote("the peer list is updated once, before the scale-up, so it omits " + joinIDs(replicaIDs(ps.replicasToRemove())) +
				" before their removal. If the database needs every member in the list, add and remove replicas in separate runs")
		}
	}
}

// takePeerListSteps returns the steps that apply the postponed ConfigMaps. A second call returns none.
func takePeerListSteps(ps *planState, b *planBuilder, why string) []Step {
	var steps []Step
	for _, s := range ps.clusters {
		if ref, postponed := b.postponedPeerLists[s.name]; postponed {
			steps = append(steps, Step{
				ID: s.name + "/peers", Kind: KindApply, Cluster: s.name, Region: s.region,
				Summary: "Update the peer list in " + s.name, Why: why,
				Payload: Payload{
					Objects:  []regions.ObjectRef{ref},
					TakeOver: lists.Filter(sharedOwnershipObjects(s), ps.isIdentityConfigMap),
					Force:    lists.Filter(ps.forcedObjects(s), func(o ForcedObject) bool { return o.Object == ref }),
				},
			})
		}
	}
	b.postponedPeerLists = nil
	return steps
}

// chainInParallel appends steps to the chain that do not depend on each other.
func chainInParallel(b *planBuilder, steps []Step) {
	if before := b.chainDependencies(); len(steps) > 0 {
		b.chainTail = lists.Map(steps, func(s Step) string { return b.addStep(s, before...) })
	}
}

func deferPeerListSteps(b *planBuilder, steps []Step) {
	for _, s := range steps {
		b.deferStep(s, "the peer list changes together with the replicas, so it is deferred until "+b.plan.DeferredUntil())
	}
}

// keepsIdentityConfigMap reports whether an object is the identity ConfigMap, and must not be pruned yet because a replica whose update
// is deferred cannot restart without it.
func (ps *planState) keepsIdentityConfigMap(b *planBuilder, s *targetCluster, ref regions.ObjectRef) bool {
	return ps.isIdentityConfigMap(ref) && slices.ContainsFunc(s.desiredReplicas(), b.plan.DefersUpdateOf)
}
