package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// stopMemberStep stops a pool's highest replica before its member is removed. The member still counts towards the quorum, so the step is
// guarded like a restart. It leaves the PVC alone: until the member is removed, starting the replica again cancels the removal.
type stopMemberStep struct{ stepBase }

func (s stopMemberStep) targetReplica() regions.ReplicaID { return s.step.Payload.Targets[0] }

// errVoterReturned means that the replica became a serving voter while the step treated it as down.
var errVoterReturned = errors.New("the replica is serving again")

func (s stopMemberStep) performStep(ctx context.Context) error {
	seen, members, err := s.memberClient().waitForMembers(ctx)
	id := s.targetReplica()
	switch {
	case err != nil:
		return err
	case replicas.IsStoppedForRemoval(seen.states[id.Cluster], id):
		return nil
	case len(members.ForReplica(id)) == 0:
		err = s.recoveryGuard().runWhenSafe(ctx, nil, s.stopUnlessServing)
	case !s.isServingVoter(seen, members):
		err = s.disruptionGuard().prepareAndRunWhenSafe(ctx, nil, s.prepareDownMember, s.stopUnlessServing)
	default:
		err = errVoterReturned
	}
	if !errors.Is(err, errVoterReturned) {
		return err
	}
	return s.disruptionGuard().prepareAndRunWhenSafe(ctx, s.step.Payload.Targets, s.prepareServingVoter, s.scaleDown)
}

func (s stopMemberStep) isServingVoter(seen clusterSnapshot, members regions.DatabaseMembers) bool {
	pod := planner.FindPod(seen.states[s.step.Cluster], s.targetReplica())
	return pod != nil && pod.IsUp() && len(members.ForReplica(s.targetReplica())) > 0
}

func (s stopMemberStep) prepareDownMember(ctx context.Context, seen clusterSnapshot) error {
	if err := s.requireHealthy(ctx, seen); err != nil {
		return err
	}
	return s.requireDrained(ctx, seen)
}

// prepareServingVoter transfers leadership last, so that it has little time to return. No member that is removed later receives it.
func (s stopMemberStep) prepareServingVoter(ctx context.Context, seen clusterSnapshot) error {
	if err := s.requireDrained(ctx, seen); err != nil {
		return err
	}
	if err := s.recordRemoval(ctx, seen); err != nil || s.run.Profile.Hooks.LeadershipTransfer == nil {
		return err
	}
	return leadershipTransfer{stepBase: s.stepBase, target: s.targetReplica(), excluded: s.run.expectedDown.sortedReplicas()}.
		ensureNotLeader(ctx, seen)
}

func (s stopMemberStep) stopUnlessServing(ctx context.Context, seen clusterSnapshot) error {
	members, err := s.memberClient().listMembers(ctx, seen)
	if err != nil {
		return err
	}
	if s.isServingVoter(seen, members) {
		return errVoterReturned
	}
	if err := s.recordRemoval(ctx, seen); err != nil {
		return err
	}
	return s.scaleDown(ctx, seen)
}

// recordRemoval precedes the stop, because only the record tells a later run not to start the replica again.
func (s stopMemberStep) recordRemoval(ctx context.Context, seen clusterSnapshot) error {
	members, err := s.memberClient().listMembers(ctx, seen)
	if err != nil {
		return err
	}
	id := s.targetReplica()
	if len(members.ForReplica(id)) > 0 && !replicas.HasQuorumWithout(id, members, seen.sortedStates()) {
		return pendingError("the other voters to form a quorum without " + id.String())
	}
	return removeMembersStep{stepBase: s.stepBase}.beginRemoval(ctx, seen)
}

func (s stopMemberStep) scaleDown(ctx context.Context, seen clusterSnapshot) error {
	id, want := s.targetReplica(), *s.step.Payload.Replicas
	sts, err := requireStatefulSet(seen, id.Cluster, id.Pool)
	switch {
	case err != nil && planner.FindPod(seen.states[id.Cluster], id) == nil:
		return nil // without a StatefulSet, nothing starts the replica
	case err != nil:
		return err
	case sts.Replicas <= want:
		return nil
	case sts.Replicas > want+1:
		return stalePlanError(fmt.Sprintf("StatefulSet %s/%s now has %d replicas, so this step would terminate several pods at once",
			id.Cluster, id.Pool, sts.Replicas))
	case sts.DropsPVCs:
		return stalePlanError(fmt.Sprintf("StatefulSet %s/%s now deletes PVCs when it is scaled down", id.Cluster, id.Pool))
	}
	return s.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, want, want)
}

func (s stopMemberStep) verifyStep(ctx context.Context) error {
	err := s.statefulSetClient().pollStepCluster(ctx, memberPollInterval, func(_ context.Context, seen clusterSnapshot) error {
		return requireStopped(seen, s.targetReplica())
	})
	return withHintIfTimedOut(err, hintIfNodeIsLost+". "+hintToRestartStoppedMember)
}

const hintToRestartStoppedMember = "To cancel the removal and start the replica again, restore the replica count in the topology and run " +
	"`quorate apply`"

// requireStopped returns a pendingError until the replica's pod is gone for good.
func requireStopped(seen clusterSnapshot, id regions.ReplicaID) error {
	state := seen.states[id.Cluster]
	switch sts := planner.FindStatefulSet(state, id.Pool); {
	case sts != nil && sts.Replicas > id.Ordinal:
		return stalePlanError("another client has started " + id.String() + " again, after it was stopped for its removal")
	case planner.FindPod(state, id) != nil, sts != nil && sts.ObservedGeneration < sts.Generation:
		return pendingError("pod " + id.String() + " to terminate")
	}
	return nil
}
