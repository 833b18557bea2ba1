package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// refuseDestructiveFlags refuses any plan that starts a replica with a destructive flag, even if the running replicas have it.
func refuseDestructiveFlags(ps *planState, b *planBuilder, steps []Step) {
	if !ps.CheckManifests {
		return
	}
	applies := b.running == nil && b.plan.HasStep(func(t Traits) bool { return t.Overlay })
	if b.running == nil {
		steps = b.plan.Steps // including those that only lower a partition
	}
	partitions := map[*pool]int{} // the lowest partition set so far
	checked := map[string]bool{}
	for _, step := range steps {
		traits := step.Traits()
		ps.trackLowestPartition(step, partitions)
		if traits.Replicas != EffectRestarts && traits.Replicas != EffectAdds {
			continue
		}
		for _, id := range slices.Concat(step.Disrupts, step.Payload.Targets) {
			p := ps.findPool(id)
			if p == nil {
				continue
			}
			partition, lowered := partitions[p]
			revision := p.replicaRevision(id.Ordinal)
			if lowered && id.Ordinal >= partition || p.liveReplicas() == 0 && !p.usesPreviousTemplate() {
				revision = "" // the desired template
			}
			if key := id.Cluster + "/" + id.Pool + "/" + revision; !checked[key] {
				checked[key] = true
				addDestructiveFlagRefusals(b, step, id, ps.workloadForNewPod(p, revision, applies))
			}
		}
	}
}

func configMapEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind {
	return onlyIf(ps.CheckManifests, evidence.ConfigMaps)
}

func (ps *planState) trackLowestPartition(step Step, lowest map[*pool]int) {
	to := step.Payload.Partition
	if to == nil || !step.Traits().UsesLatestTemplate {
		return
	}
	p := ps.findPool(regions.ReplicaID{Cluster: step.Cluster, Pool: step.Payload.Pool})
	if before, known := lowest[p]; !known || *to < before {
		lowest[p] = *to
	}
}

// workloadForNewPod returns what a new pod of a pool is created from. An empty revision stands for the desired template.
func (ps *planState) workloadForNewPod(p *pool, revision string, applies bool) *manifest.Workload {
	objects := ps.liveObjects(p.cluster)
	if applies {
		objects = ps.desiredObjects(p.cluster)
	}
	template := podTemplate(p.cluster.desiredStatefulSet(p.name))
	if revision != "" {
		template = ps.revisionTemplate(p, revision)
	}
	return ps.deployedWorkload(p, template, objects)
}

func addDestructiveFlagRefusals(b *planBuilder, step Step, id regions.ReplicaID, w *manifest.Workload) {
	for _, f := range w.CheckDestructiveFlags() {
		if !slices.ContainsFunc(b.plan.Refusals, func(r Refusal) bool { return r.Code == f.Code && r.Cluster == id.Cluster }) {
			b.addRefusal(Refusal{
				Code: f.Code, Cluster: id.Cluster, Step: step.ID, Hint: f.Hint,
				Message: fmt.Sprintf("%s must not be started: %s", id, f.Message),
			})
		}
	}
}
