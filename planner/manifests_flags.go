package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/manifest"
	"quorate.dev/quorate/regions"
)

// refuseDestructiveStarts refuses any plan that starts a replica with a destructive flag, even if the running replicas have it.
func refuseDestructiveStarts(pic *picture, d *draft) {
	if !pic.CheckManifests {
		return
	}
	applies := slices.ContainsFunc(d.plan.Steps, func(s Step) bool { return s.Traits().Overlay })
	partitions := map[*pool]int{} // the lowest partition set so far
	checked := map[string]bool{}
	for _, step := range d.plan.Steps {
		traits := step.Traits()
		pic.trackLowestPartition(step, partitions)
		if traits.Replicas != Restarts && traits.Replicas != Adds {
			continue
		}
		for _, id := range slices.Concat(step.Disrupts, step.Payload.Targets) {
			p := pic.findPool(id)
			if p == nil {
				continue
			}
			partition, lowered := partitions[p]
			revision := p.replicaRevision(id.Ordinal)
			if lowered && id.Ordinal >= partition || p.replicas() == 0 && !p.comesBackAsBefore() {
				revision = "" // the desired template
			}
			if key := id.Cluster + "/" + id.Pool + "/" + revision; !checked[key] {
				checked[key] = true
				refuseDestructiveStart(d, step, id, pic.startingWorkload(p, revision, applies))
			}
		}
	}
}

func (pic *picture) trackLowestPartition(step Step, lowest map[*pool]int) {
	to := step.Payload.Partition
	if to == nil || !step.Traits().Renews {
		return
	}
	p := pic.findPool(regions.ReplicaID{Cluster: step.Cluster, Pool: step.Payload.Pool})
	if before, known := lowest[p]; !known || *to < before {
		lowest[p] = *to
	}
}

// startingWorkload returns what a new pod of a pool is created from. An empty revision stands for the desired template.
func (pic *picture) startingWorkload(p *pool, revision string, applies bool) *manifest.Workload {
	objects := pic.liveObjects(p.site)
	if applies {
		objects = pic.desiredObjects(p.site)
	}
	template := podTemplate(p.site.desiredSet(p.name))
	if revision != "" {
		template = pic.revisionTemplate(p, revision)
	}
	return pic.deployedWorkload(p, template, objects)
}

func refuseDestructiveStart(d *draft, step Step, id regions.ReplicaID, w *manifest.Workload) {
	for _, f := range w.DestructiveFlags() {
		if !slices.ContainsFunc(d.plan.Refusals, func(r Refusal) bool { return r.Code == f.Code && r.Cluster == id.Cluster }) {
			d.refuse(Refusal{
				Code: f.Code, Cluster: id.Cluster, Step: step.ID, Hint: f.Hint,
				Message: fmt.Sprintf("%s must not be started: %s", id, f.Message),
			})
		}
	}
}
