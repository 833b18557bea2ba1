package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// When somebody has deleted a StatefulSet together with its pods, it is created again with its former pod template, and its
// replicas come back with that one. Only then does it get the template of the topology, in an update like any other: with a
// canary, a check of the database after each replica, and a way back. This takes two steps, since a StatefulSet without
// replicas forgets its former template as soon as it gets another one. A former template is not used if nobody knows whether it
// ever worked.

// formerRevision stands for the revision of the recorded template: it has no real name while the StatefulSet is gone.
const formerRevision = "former"

// asBefore returns the StatefulSet of a pool as a run will create it before its replicas come back. It returns nil if the
// StatefulSet exists, never existed, or gets the same template as before.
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

// comesBackAsBefore reports whether the plan is based on what asBefore returned.
func (p *pool) comesBackAsBefore() bool {
	return p.live != nil && p.live.CurrentRevision == formerRevision
}

// former returns the StatefulSets of a site that are created with their former template.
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

// renew gives the StatefulSets that were created with their former template the one of the topology, once their replicas are
// back. This restarts none of them.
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
