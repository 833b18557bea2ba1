package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// learnerCatchUpTimeout is how long a running new member may take to receive the data, unless rollout.timeout is longer.
const learnerCatchUpTimeout = time.Hour

// joinMemberStep adds a replica as a learner, and opens the member list for that replica only. It closes the list before the promotion,
// so that the member never votes with an empty volume.
type joinMemberStep struct{ stepBase }

func (j joinMemberStep) targetReplica() regions.ReplicaID { return j.step.Payload.Targets[0] }

func (j joinMemberStep) performStep(ctx context.Context) error {
	if err := j.beginJoin(ctx); err != nil {
		return err
	}
	if err := j.memberClient().pollMembers(ctx, j.waitTimeout(), j.addLearner); err != nil {
		return err
	}
	if err := j.statefulSetClient().retryOnFreshStatefulSet(ctx, j.step.Payload.Pool, j.startPod); err != nil {
		return err
	}
	if err := j.waitUntilMemberStarted(ctx); err != nil {
		return err
	}
	if err := j.writeAndVerifyMemberList(ctx, regions.ClosedMemberList()); err != nil {
		return err
	}
	return j.memberClient().pollMembers(ctx, max(j.waitTimeout(), learnerCatchUpTimeout), j.promoteLearner)
}

// beginJoin waits until a member may be added, and records the join.
func (j joinMemberStep) beginJoin(ctx context.Context) error {
	_, members, err := j.memberClient().withAlarms().waitForMembers(ctx)
	if err != nil {
		return err
	}
	if err := j.failIfCorrupt(members); err != nil { // the new member could copy corrupt data
		return err
	}
	if len(members.ForReplica(j.targetReplica())) == 0 {
		if err := j.dnsChecker().waitUntilNamesAreKnown(ctx, j.step.Payload.Targets); err != nil {
			return err
		}
	}
	g, prepare := j.disruptionGuard(), j.requireHealthy
	if len(members.ForReplica(j.targetReplica())) > 0 || j.step.Payload.Replaces {
		g, prepare = j.recoveryGuard(), nil
	}
	return g.prepareAndRunWhenSafe(ctx, nil, prepare, j.recordJoin)
}

func (j joinMemberStep) recordJoin(ctx context.Context, seen clusterSnapshot) error {
	id := j.targetReplica()
	if planner.StartsWithStaticMembers(j.run.Profile, seen.states[id.Cluster], id) {
		return stalePlanError("cannot add " + id.String() + ": its StatefulSet still uses a static member list, and must be updated to " +
			"dynamic membership first")
	}
	if err := j.requireLowerOrdinals(planner.FindStatefulSet(seen.states[id.Cluster], id.Pool)); err != nil {
		return err // before the member is added, since it could never start
	}
	if err := j.journalIntent(ctx, j.step.Summary, seen); err != nil || j.step.Payload.Replaces {
		return err
	}
	return j.recordMembershipChange(ctx, id, regions.MemberJoining, func(*regions.MembershipChange) {})
}

// requireLowerOrdinals fails if the StatefulSet, which may be nil, was scaled down since the plan was built.
func (j joinMemberStep) requireLowerOrdinals(sts *regions.StatefulSetState) error {
	if sts == nil || sts.Replicas >= *j.step.Payload.Replicas-1 {
		return nil
	}
	return stalePlanError(fmt.Sprintf("StatefulSet %s/%s now has only %d replicas, so this step would add several replicas at once",
		j.step.Cluster, sts.Name, sts.Replicas))
}

// addLearner registers the replica with the database, and keeps the member list open until it has started. An existing member with the
// replica's address is accepted only if it is an unstarted learner, or has started and has a volume.
func (j joinMemberStep) addLearner(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	id, state := j.targetReplica(), seen.states[j.step.Cluster]
	own := members.ForReplica(id)
	if len(own) == 0 {
		return j.registerMember(ctx, seen)
	}
	switch m := own[0]; {
	case j.step.Payload.Replaces && len(recordedMembers(members, state.Stored.MembershipChangeOf(id))) > 0:
		return oldMemberListedError(id)
	case m.Learner && !m.Started:
		return j.writeMemberList(ctx, seen, regions.JoinMemberList(id, members))
	case !m.Started || len(regions.VolumesToRetain(state, id, j.run.Now())) == 0:
		return memberWithoutVolumeError(id, m)
	}
	return nil
}

// registerMember runs the profile's preAdd command. It returns a pendingError, because only the member list proves the result.
func (j joinMemberStep) registerMember(ctx context.Context, seen clusterSnapshot) error {
	id := j.targetReplica()
	if err := j.memberClient().changeMembership(ctx, seen, *j.run.Profile.Members.PreAdd, &id, nil); err != nil {
		return err
	}
	return pendingError(id.String() + " to appear in the database's member list")
}

func oldMemberListedError(id regions.ReplicaID) error {
	return stalePlanError("cannot add the replacement for " + id.String() + ": the member that it replaces is still in the database's " +
		"member list")
}

func memberWithoutVolumeError(id regions.ReplicaID, m regions.DatabaseMember) error {
	return needsReplaceError{fmt.Errorf("%s is already database member %s, but has no volume with that member's data", id, m.ID), id}
}

// startPod scales the StatefulSet up. It deletes a pod that crashed on the closed member list, whose backoff could last minutes.
func (j joinMemberStep) startPod(ctx context.Context, seen clusterSnapshot, sts *regions.StatefulSetState) error {
	state, want := seen.states[j.step.Cluster], *j.step.Payload.Replicas
	if err := j.requireLowerOrdinals(sts); err != nil {
		return err
	}
	all, err := j.run.observeAll(ctx, j.run.activeClusters()) // the journal records what the write is based on
	if err != nil {
		return err
	}
	if sts.Replicas < want {
		return j.statefulSetClient().setReplicasAndPartition(ctx, all, sts, want, max(sts.Partition, want))
	}
	r := seen.replica(j.targetReplica())
	if !r.IsExiting(j.run.Now()) || !state.MemberList.IsOpen() {
		return nil
	}
	if err := j.journalIntent(ctx, "delete Pod/"+r.ID.Pod(), all); err != nil {
		return err
	}
	return j.statefulSetClient().deletePod(ctx, *r.Pod)
}

// waitUntilPodReachable waits until the pod runs and has its DNS record.
func (j joinMemberStep) waitUntilPodReachable(ctx context.Context) error {
	running := j.waiter().replicaWaitSpec(j.step.Payload.Targets, planner.ConditionRunning, nil)
	if err := j.waiter().waitWithFreshRead(ctx, running); err != nil {
		return err
	}
	return j.dnsChecker().waitForNewRecord(ctx, j.targetReplica())
}

func (j joinMemberStep) waitUntilMemberStarted(ctx context.Context) error {
	if err := j.waitUntilPodReachable(ctx); err != nil {
		return err
	}
	id := j.targetReplica()
	failures := newStartFailureTracker(j.waitTimeout(), j.run.Now)
	return j.memberClient().pollMembers(ctx, max(j.waitTimeout(), learnerCatchUpTimeout), func(ctx context.Context,
		seen clusterSnapshot, members regions.DatabaseMembers,
	) error {
		own := members.ForReplica(id)
		switch {
		case len(own) == 0:
			return stalePlanError("another client removed member " + id.String() + " from the database")
		case own[0].Started:
			return nil
		}
		if err := failures.checkPodStart(seen.states[id.Cluster], id); err != nil {
			return err
		}
		if err := j.checkMemberCertificates(ctx, seen, false); err != nil {
			return err
		}
		return pendingError("the new member " + id.String() + " to receive the database's data")
	})
}

func (j joinMemberStep) promoteLearner(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	id := j.targetReplica()
	own := members.ForReplica(id)
	switch {
	case len(own) == 0:
		return stalePlanError("another client removed member " + id.String() + " from the database")
	case !own[0].Learner:
		return nil
	case planner.ReadinessBlocker(seen.states[id.Cluster], id, planner.ConditionRunning) != "":
		return pendingError(planner.ReadinessBlocker(seen.states[id.Cluster], id, planner.ConditionRunning))
	}
	if err := j.checkMemberCertificates(ctx, seen, true); err != nil {
		return err
	}
	if _, err := j.memberClient().runMemberCommandIn(ctx, j.replicasForPromotion(ctx, seen, members), *j.run.Profile.Members.PostAdd, &id,
		own.IDs()[:1]); err != nil {
		return err
	}
	return pendingError(id.String() + " to be promoted to a voting member")
}

// replicasForPromotion returns the replicas in which to run the promotion: the leader, if it can be found and queried. A follower
// forwards the request without the user of the client certificate, so the leader rejects it once authentication is enabled.
func (j joinMemberStep) replicasForPromotion(ctx context.Context, seen clusterSnapshot,
	members regions.DatabaseMembers,
) []regions.ReplicaID {
	peers := j.memberClient().readyPeers(seen)
	if j.run.Profile.Hooks.LeadershipTransfer == nil {
		return peers
	}
	for _, id := range peers {
		reported, err := j.databaseClient().queryLeaderStatus(ctx, id)
		if err == nil && reported.IsLeader {
			return []regions.ReplicaID{id}
		}
		leader := members.WithIDs([]string{reported.Leader})
		if err != nil || len(leader) == 0 {
			continue
		}
		leaderID := leader[0].Replica
		if pod := planner.FindPod(seen.states[leaderID.Cluster], leaderID); pod == nil || !pod.Running() {
			continue
		}
		if own, err := j.databaseClient().queryLeaderStatus(ctx, leaderID); err == nil && own.IsLeader {
			return []regions.ReplicaID{leaderID}
		}
	}
	return peers
}

func (j joinMemberStep) verifyStep(ctx context.Context) error {
	if err := j.waiter().waitWithFreshRead(ctx, j.waiter().replicaWaitSpec(j.step.Payload.Targets, planner.ConditionReady,
		nil)); err != nil {
		return err
	}
	if j.step.Payload.Replaces {
		return j.markReplacementDone(ctx)
	}
	return j.clearMembershipChange(ctx, j.targetReplica(), noStateChange)
}

// needsReplaceError is the error of a replica that only `quorate replace` brings back.
type needsReplaceError struct {
	error
	replica regions.ReplicaID
}
