package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// A StatefulSet that was deleted together with its pods is recreated with its previous pod template. Once its replicas have recovered, it
// gets the topology's template in a normal update, with a canary, health checks and the option to roll back. This needs two steps,
// because a StatefulSet without replicas drops its previous revision as soon as its template changes. A previous template that is not
// known to have worked is not used.

// previousRevision is a placeholder for the revision of the recorded template, which has no name while the StatefulSet is missing.
const previousRevision = "former"

// statefulSetWithPreviousTemplate returns the pool's StatefulSet as a run will recreate it. It returns nil if the StatefulSet never
// existed, or if its template is unchanged.
func (p *pool) statefulSetWithPreviousTemplate(ps *planState) *regions.StatefulSetState {
	s, previous := p.cluster, ps.PreviousTemplates[p.cluster.name][p.name]
	desired := s.desiredStatefulSet(p.name)
	existed := s.emptied || countReplicasWithPVCs(s.state, p.name, ps.Topology.Pools(s.spec)) > 0
	if previous == nil || ps.PreviousWasIncomplete || desired == nil || !existed || !ps.stage.IsInstalled() ||
		len(s.state.OrphanedPods(p.name)) > 0 ||
		equalValues(previous, podTemplate(desired)) {
		return nil
	}
	return &regions.StatefulSetState{
		Name: p.name, Generation: 1, ObservedGeneration: 1, Parallel: fieldText(desired, "spec.podManagementPolicy") == "Parallel",
		CurrentRevision: previousRevision, UpdateRevision: previousRevision,
		Revisions:        []regions.Revision{{Name: previousRevision, Template: previous}},
		ReplicasManagers: []string{RolloutManager}, PartitionManagers: []string{RolloutManager},
	}
}

// usesPreviousTemplate reports whether the pool's StatefulSet comes from statefulSetWithPreviousTemplate.
func (p *pool) usesPreviousTemplate() bool {
	return p.live != nil && p.live.CurrentRevision == previousRevision
}

func (s *targetCluster) previousTemplateStatefulSets() []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, ref := range s.desiredRefs() {
		if ref.IsBuiltinKind("StatefulSet") && slices.ContainsFunc(s.pools, func(p *pool) bool {
			return p.name == ref.Name && p.usesPreviousTemplate()
		}) {
			out = append(out, ref)
		}
	}
	return out
}

// applyTemplateAfterRecovery applies the topology's pod template to StatefulSets that were recreated with their previous one. It restarts
// no pods.
func applyTemplateAfterRecovery(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if refs := s.previousTemplateStatefulSets(); len(refs) > 0 {
			b.chainStep(Step{
				ID: s.name + "/renew", Kind: KindApply, Cluster: s.name, Region: s.region,
				Summary: "Apply the new pod template in " + s.name,
				Why:     "the replicas were recreated with the previous template; no pod restarts in this step",
				Payload: Payload{Objects: refs},
			})
		}
	}
}
