package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// update rolls out the desired template one replica at a time across all clusters, the canary first, with a health check and a soak after
// each.
func update(pic *picture, d *draft) {
	due := pic.outdatedReplicas()
	position := due.updatedByRepair() // a deferred replica does not count as a canary
	for i, r := range due.update {
		step := updateStep(r, updateReason(r))
		if position < pic.Topology.Spec.Rollout.Canary.Replicas {
			step.Why = "canary; " + step.Why
		}
		if pic.Profile.Hooks.Handover != nil {
			step.Why += "; transfers leadership first if it is the leader"
		}
		if !updates(d, r.pool, step) {
			continue
		}
		checkHealth(pic, d, step.ID)
		soak(d, step.ID, pic.soakDuration(position))
		position++
		if !slices.ContainsFunc(due.update[i+1:], func(o replica) bool { return o.pool == r.pool }) {
			holdPool(pic, d, r.pool) // now, because the other clusters may take hours
		}
	}
}

// updates adds the step that updates a replica, and returns false if the step is deferred. The controller updates from the highest
// ordinal down, so all lower ordinals are then deferred too, and the partition stays where it is.
func updates(d *draft, p *pool, step Step) bool {
	step = d.exposed(step)
	switch {
	case d.putOffForDisk(p, step), !d.keepsPromise(step):
		d.held[p] = true
		return false
	case d.held[p]:
		d.putOff(step, "replicas with higher ordinals in the same StatefulSet must be updated first")
		return false
	}
	d.lowered[p] = true
	d.takeDown(step)
	return true
}

// updateStep lowers the partition to update exactly one replica. All higher ordinals in its pool are already updated.
func updateStep(r replica, why string) Step {
	id, ordinal, partition := r.id(), r.ordinal, r.ordinal
	return Step{
		ID: updateID(id), Kind: KindPartition, Cluster: id.Cluster, Region: r.pool.site.region,
		Summary: "Update " + id.String(), Why: why, Disrupts: []regions.ReplicaID{id},
		Payload: Payload{
			Pool: id.Pool, Ordinal: &ordinal, Partition: &partition,
			Targets: []regions.ReplicaID{id}, Condition: ConditionReady,
		},
	}
}

func updateID(id regions.ReplicaID) string { return id.Cluster + "/partition/" + id.Pod() }

// updateReason describes how the replica's template differs from the desired one.
func updateReason(r replica) string {
	pod := r.pool.pod(r.ordinal)
	for _, revision := range r.pool.live.Revisions {
		if pod == nil || pod.Revision != revision.Name {
			continue
		}
		wanted := plainTemplate(r.pool.template)
		own, _ := within(plainTemplate(revision.Template), wanted).(map[string]any)
		if reason := templateReason(diffObjects(own, wanted)); reason != "" {
			return reason
		}
	}
	return "the pod does not run the latest template"
}
