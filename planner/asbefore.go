package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// A StatefulSet that was deleted together with its pods is recreated with its previous pod template. Once its replicas have recovered, it
// gets the topology's template in a normal update, with a canary, health checks and the option to roll back. This needs two steps,
// because a StatefulSet without replicas drops its previous revision as soon as its template changes. A previous template that is not
// known to have worked is not used.

// formerRevision is a placeholder for the revision of the recorded template, which has no name while the StatefulSet is missing.
const formerRevision = "former"

// asBefore returns the pool's StatefulSet as a run will recreate it. It returns nil if the StatefulSet never existed, or if its template
// is unchanged.
func (p *pool) asBefore(pic *picture) *regions.StatefulSetState {
	s, former := p.site, pic.Former[p.site.name][p.name]
	desired := s.desiredSet(p.name)
	was := s.emptied || claimedReplicas(s.state, p.name, pic.Topology.Pools(s.cluster)) > 0
	if former == nil || pic.FormerUntried || desired == nil || !was || !pic.initialised || len(s.state.Adrift(p.name)) > 0 ||
		equalValues(former, podTemplate(desired)) {
		return nil
	}
	return &regions.StatefulSetState{
		Name: p.name, Generation: 1, ObservedGeneration: 1, Parallel: textAt(desired, "spec.podManagementPolicy") == "Parallel",
		CurrentRevision: formerRevision, UpdateRevision: formerRevision,
		Revisions:        []regions.Revision{{Name: formerRevision, Template: former}},
		ReplicasManagers: []string{RolloutManager}, PartitionManagers: []string{RolloutManager},
	}
}

// comesBackAsBefore reports whether the pool's StatefulSet comes from statefulSetWithPreviousTemplate.
func (p *pool) comesBackAsBefore() bool {
	return p.live != nil && p.live.CurrentRevision == formerRevision
}

func (s *site) former() []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, ref := range s.desiredRefs() {
		if ref.Is("StatefulSet") && slices.ContainsFunc(s.pools, func(p *pool) bool {
			return p.name == ref.Name && p.comesBackAsBefore()
		}) {
			out = append(out, ref)
		}
	}
	return out
}

// renew applies the topology's pod template to StatefulSets that were recreated with their previous one. It restarts no pods.
func renew(pic *picture, d *draft) {
	for _, s := range pic.sites {
		if refs := s.former(); len(refs) > 0 {
			d.link(Step{
				ID: s.name + "/renew", Kind: KindApply, Cluster: s.name, Region: s.region,
				Summary: "Apply the new pod template in " + s.name,
				Why:     "the replicas were recreated with the previous template; no pod restarts in this step",
				Payload: Payload{Objects: refs},
			})
		}
	}
}
