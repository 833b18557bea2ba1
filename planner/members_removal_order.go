package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions/replicas"
)

// This file plans the steps that a profile puts before the removal of a member: draining it, and stopping its pod.

// findPreparedRemovals finds the removals that an earlier run has taken to one of those steps. The database still lists such a member
// like any other.
func (p *pool) findPreparedRemovals(ps *planState) {
	cfg := ps.Profile.Members
	for _, ordinal := range p.removals {
		switch {
		case p.pendingMembershipChange(ordinal) == nil:
		case cfg.StopsBeforeRemoval() && replicas.IsStoppedForRemoval(p.cluster.state, p.replicaID(ordinal)):
			p.stopped = append(p.stopped, ordinal)
		case cfg.Drain != nil:
			p.draining = append(p.draining, ordinal)
		}
	}
}

func (r replica) isStoppedForRemoval() bool { return slices.Contains(r.pool.stopped, r.ordinal) }

// prepareRemoval adds the steps that precede the removal of one member.
func prepareRemoval(ps *planState, b *planBuilder, r replica) {
	id, cfg := r.id(), ps.Profile.Members
	newStep := func(kind Kind, summary, why string) Step {
		return Step{
			ID: id.Cluster + "/" + string(kind) + "/" + id.Pod(), Kind: kind, Cluster: id.Cluster, Region: r.pool.cluster.region,
			Summary: summary, Why: why, Payload: Payload{Targets: replicaIDs([]replica{r})},
		}
	}
	if cfg.Drain != nil {
		step := newStep(KindDrainMember, "Drain "+id.String(), "its data moves to the remaining replicas, which can take hours")
		step.Payload.MovesData = true
		b.chainStep(step)
	}
	if !cfg.StopsBeforeRemoval() {
		return
	}
	refuseStopThatDeletesPVCs(b, r)
	step := newStep(KindStopMember, "Stop "+id.String(), "the member counts towards the quorum until the next step removes it")
	step.Payload.Pool, step.Payload.Replicas = id.Pool, new(r.ordinal)
	if members := ps.databaseMembers(); !r.pool.isReady(r.ordinal) || members != nil && len(members.ForReplica(id)) == 0 {
		b.chainStep(step) // no vote is lost
		return
	}
	step.Disrupts = step.Payload.Targets
	b.chainDisruptionIfSafe(step)
}

const codeScaleDownDeletesPVCs = "scale-down-deletes-pvcs"

// refuseStopThatDeletesPVCs refuses to scale down a StatefulSet that would delete the volume of a replica that is still a member.
func refuseStopThatDeletesPVCs(b *planBuilder, r replica) {
	if r.pool.live == nil || !r.pool.live.DropsPVCs || r.isStoppedForRemoval() {
		return
	}
	b.addRefusal(Refusal{
		Code: codeScaleDownDeletesPVCs, Cluster: r.id().Cluster,
		Message: fmt.Sprintf("cannot remove %s: its pod must stop while it is still a member, and StatefulSet %s would then delete its PVC",
			r.id(), r.pool.name),
		Hint: restoreReplicaCountsHint + ", set persistentVolumeClaimRetentionPolicy.whenScaled to Retain, and run `quorate apply`. " +
			"Then scale down",
	})
}
