package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// updateReplicas rolls out the desired template one replica or batch at a time across all clusters, with a health check and a soak after
// each. The canaries come first, and restart alone.
func updateReplicas(ps *planState, b *planBuilder) {
	if ps.leavesDefaultsPending() {
		return
	}
	due := ps.outdatedReplicas()
	position := due.countUpdatedByRepair() // a deferred replica does not count as a canary
	for queue := due.update; len(queue) > 0; {
		r, batch := queue[0], queue[:1]
		step := updateStep(r, updateReason(r))
		if position < ps.Topology.Spec.Rollout.Canary.Replicas {
			step.Why = "canary; " + step.Why
		} else if batch = nextBatch(ps, b, queue); len(batch) > 1 {
			step = asBatch(step, batch, queue)
		}
		if queue = queue[1:]; len(batch) > 1 {
			queue = lists.Difference(queue, batch)
		}
		if ps.Profile.Hooks.LeadershipTransfer.CanTransfer() {
			step.Why += "; transfers leadership first if it is the leader"
		}
		if !addUpdateStep(b, r.pool, step) {
			continue
		}
		addHealthCheck(ps, b, step.ID)
		addSoak(b, step.ID, ps.soakDuration(position))
		position++
		if !slices.ContainsFunc(queue, func(o replica) bool { return o.pool == r.pool }) {
			pinPoolPartition(ps, b, r.pool) // now, because the other clusters may take hours
		}
	}
}

// addUpdateStep adds the step that updates a replica, and returns false if the step is deferred. The controller updates from the highest
// ordinal down, so all lower ordinals are then deferred too, and the partition stays where it is.
func addUpdateStep(b *planBuilder, p *pool, step Step) bool {
	step = b.withFaultTolerance(step)
	switch {
	case b.updatesDeferredBy != "" && !p.isRead:
		b.deferStepUntil(step, b.updatesDeferredBy, upgradeRestartCondition)
		b.pinned[p] = true
		return false
	case b.deferIfVolumeAtRisk(p, step), !b.checkSurvivalGoal(step):
		b.pinned[p] = true
		return false
	case b.pinned[p]:
		b.deferStep(step, "replicas with higher ordinals in the same StatefulSet must be updated first")
		return false
	}
	b.lowered[p] = true
	b.chainDisruption(step)
	return true
}

// updateStep lowers the partition to update exactly one replica. All higher ordinals in its pool are already updated.
func updateStep(r replica, why string) Step {
	id, ordinal, partition := r.id(), r.ordinal, r.ordinal
	return Step{
		ID: updateStepID(id), Kind: KindPartition, Cluster: id.Cluster, Region: r.pool.cluster.region,
		Summary: "Update " + id.String(), Why: why, Disrupts: []regions.ReplicaID{id},
		Payload: Payload{
			Pool: id.Pool, Ordinal: &ordinal, Partition: &partition,
			Targets: []regions.ReplicaID{id}, Condition: ConditionReady,
		},
	}
}

func updateStepID(id regions.ReplicaID) string { return id.Cluster + "/partition/" + id.Pod() }

// updateReason describes how the replica's template differs from the desired one.
func updateReason(r replica) string {
	pod := r.pool.findPod(r.ordinal)
	for _, revision := range r.pool.live.Revisions {
		if pod == nil || pod.Revision != revision.Name {
			continue
		}
		wanted := normalizeTemplate(r.pool.template)
		own, _ := restrictToFieldsOf(normalizeTemplate(revision.Template), wanted).(map[string]any)
		if reason := describeTemplateChange(diffObjects(own, wanted)); reason != "" {
			return reason
		}
	}
	return "the pod does not run the latest template"
}
