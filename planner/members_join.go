package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// joinNewMembers adds replicas to a database in which each new member must be registered.
func joinNewMembers(ps *planState, b *planBuilder) {
	for _, r := range replicasToAdd(ps, b) {
		step := joinStep(r, fmt.Sprintf("replicas %d → %d; %s", r.ordinal, r.ordinal+1, ps.describeJoin()))
		if !deferIfClusterUnavailable(ps, b, step) {
			addJoinStep(ps, b, step)
			addHealthCheck(ps, b, step.ID)
			addSoak(b, step.ID, ps.Topology.Spec.Rollout.SoakDuration())
		}
	}
}

// describeJoin says how a new member gets its vote.
func (ps *planState) describeJoin() string {
	switch cfg := ps.Profile.Members; {
	case cfg.PreAdd != nil && cfg.PostAdd != nil:
		return "joins as a non-voting learner until it has caught up"
	case cfg.PreAdd != nil:
		return "it is registered before its pod starts"
	case cfg.PostAdd != nil:
		return "it starts without a vote, and is added once it has caught up"
	}
	return "it joins by itself once its pod has started"
}

// finishPendingJoins completes interrupted joins and returns their number. Members that the database already lists go first, because it
// admits only one at a time.
func finishPendingJoins(ps *planState, b *planBuilder) int {
	joining := ps.joiningReplicas()
	expected := func(r replica) int { return len(ps.databaseMembers().ForReplica(r.id())) }
	slices.SortStableFunc(joining, func(a, b replica) int { return expected(b) - expected(a) })
	if len(joining) > 0 {
		disableBootstrap(ps, b)
	}
	for _, r := range joining {
		addJoinStep(ps, b, joinStep(r, "the replica is not a voting member yet"))
	}
	return len(joining)
}

func addJoinStep(ps *planState, b *planBuilder, step Step) {
	step.FaultTolerance = b.applyMembershipChange(ps, step.Payload.Targets, nil)
	b.chainStep(step)
}

func joinStep(r replica, why string) Step {
	id, replicas := r.id(), r.ordinal+1
	return Step{
		ID: id.Cluster + "/join/" + id.Pod(), Kind: KindJoin, Cluster: id.Cluster, Region: r.pool.cluster.region,
		Summary: "Add " + id.String(), Why: why,
		Payload: Payload{Pool: id.Pool, Replicas: &replicas, Condition: ConditionReady, Targets: []regions.ReplicaID{id}},
	}
}

// refuseRetainedPVCReuse refuses to add a replica that would mount the retained PVC of a removed member.
func refuseRetainedPVCReuse(ps *planState, b *planBuilder, s *targetCluster) {
	for _, retained := range s.state.RetainedPVCs {
		if !retained.HasReplicaName || s.state.IsReadReplica(retained.Replica) {
			continue
		}
		pvc := texts.SafeValue(retained.PVC)
		if !slices.Contains(s.desiredReplicas(), retained.Replica) {
			b.addNote(fmt.Sprintf("%s: PVC %s of a removed replica still has its original name. If you scale up the StatefulSet manually, "+
				"the new pod reuses the old data", s.name, pvc))
			continue
		}
		b.addRefusal(Refusal{
			Code: "claim-left", Cluster: s.name,
			Message: fmt.Sprintf("cannot add %s: it would reuse PVC %s, which holds the data of a member that was permanently removed "+
				"from %s", retained.Replica, pvc, ps.Topology.Metadata.Name),
			Hint: "to let the replica start with an empty volume, delete that PVC first: quorate volumes delete " + ShellQuote(s.name+
				"/"+pvc),
		})
	}
}
