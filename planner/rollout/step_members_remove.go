package rollout

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// removeMembersStep removes members from the database. Their pods keep running until a later step, unless the profile stops them first.
type removeMembersStep struct {
	stepBase
	forcedIDs []string // members to remove that the step names no replica for (forceRemoveMembersStep)
}

func (r removeMembersStep) describeTargets() string {
	return cmp.Or(joinReplicaIDs(r.step.Payload.Targets), "the members in "+strings.Join(r.step.Payload.RemovedClusters, ", "))
}

// membersToRemove returns the members that have yet to be removed. A replaced replica keeps its new member.
func (r removeMembersStep) membersToRemove(seen clusterSnapshot, members regions.DatabaseMembers) regions.DatabaseMembers {
	ids := r.forcedIDs
	for _, id := range r.step.Payload.Targets {
		ids = unionOfIDs(ids, recordedMembers(members, seen.states[id.Cluster].Stored.MembershipChangeOf(id)).IDs())
		if !r.step.Payload.Replaces {
			ids = unionOfIDs(ids, members.ForReplica(id).IDs())
		}
	}
	return members.WithIDs(ids)
}

func (r removeMembersStep) performStep(ctx context.Context) error {
	err := r.removeMembers(ctx)
	if r.step.Payload.Stopped {
		return withHintIfTimedOut(err, "the database needs a quorum to remove the member. Recover the other replicas, then re-run the "+
			"command. "+hintToRestartStoppedMember)
	}
	return err
}

func (r removeMembersStep) removeMembers(ctx context.Context) error {
	seen, members, err := r.memberClient().waitForMembers(ctx)
	if err != nil {
		return err
	}
	leaving := r.membersToRemove(seen, members)
	inProgress := len(leaving) == 0 || slices.ContainsFunc(leaving, func(m regions.DatabaseMember) bool { return m.Removing || m.Learner })
	switch {
	case r.step.Payload.Replaces:
		err = r.runGuardedReplacement(ctx, r.step.Disrupts, func(_ context.Context,
			seen clusterSnapshot,
		) error {
			return r.journalIntent(ctx, r.step.Summary, seen)
		})
	case len(leaving) == 0 && r.isRemovalRecorded(seen):
		// already final: a pause must not leave the pod and the PVC of a removed member behind
		err = r.pollAllClusters(ctx, r.waitTimeout(), r.beginRemoval)
	case inProgress, r.step.Payload.Stopped:
		err = r.recoveryGuard().runWhenSafe(ctx, nil, r.beginRemoval)
	default:
		err = r.beginWhenSafe(ctx, r.requireReadyForRemoval)
	}
	if err != nil {
		return err
	}
	r.holdEvictionBlock(ctx)
	return r.removeUntilGone(ctx)
}

func (r removeMembersStep) requireReadyForRemoval(ctx context.Context, seen clusterSnapshot) error {
	if err := r.requirePlannedTolerance(ctx, seen); err != nil {
		return err
	}
	return r.requireDrained(ctx, seen)
}

// isRemovalRecorded reports whether an earlier run started this removal.
func (r removeMembersStep) isRemovalRecorded(seen clusterSnapshot) bool {
	return slices.ContainsFunc(r.step.Payload.Targets, func(id regions.ReplicaID) bool {
		change := seen.states[id.Cluster].Stored.MembershipChangeOf(id)
		return change != nil && change.Kind == regions.MemberLeaving
	})
}

// beginWhenSafe waits until every affected region is approved, all remaining replicas are up, and prepare succeeds.
func (r removeMembersStep) beginWhenSafe(ctx context.Context, prepare func(context.Context, clusterSnapshot) error) error {
	for _, cluster := range planner.ClustersOfReplicas(r.step.Payload.Targets) {
		g := r.disruptionGuard()
		g.policy.approvalRegion = r.run.Topology.RegionOf(cluster)
		if err := g.waitForApproval(ctx, nil); err != nil {
			return err
		}
	}
	return r.disruptionGuard().prepareAndRunWhenSafe(ctx, nil, prepare, r.beginRemoval)
}

// requirePlannedTolerance returns a pendingError unless the database is healthy and the quorum margin without the targets is as planned.
// Nothing else waits for a member that is removed later, and if one has failed since planning, it should be removed first.
func (r removeMembersStep) requirePlannedTolerance(ctx context.Context, seen clusterSnapshot) error {
	now := regions.ObservedMembership(r.run.Topology, seen.sortedStates(), regions.SurplusCountsAsGone)
	now.Layout.Members = slices.DeleteFunc(now.Layout.Members, func(m regions.Member) bool {
		return slices.Contains(r.step.Payload.Targets, m.ID)
	})
	down := slices.DeleteFunc(r.run.expectedDown.sortedReplicas(), func(id regions.ReplicaID) bool {
		return !now.Down[id] || slices.Contains(r.step.Payload.Targets, id)
	})
	if planned := r.step.FaultTolerance; len(down) > 0 && planned != nil && now.FaultTolerance().QuorumMargin < planned.QuorumMargin {
		return pendingError(joinReplicaIDs(down) + " to become ready again. If you want to remove the unavailable replicas first, " +
			"interrupt the " +
			"run and re-run the command")
	}
	return r.requireHealthy(ctx, seen)
}

// beginRemoval points the seed DNS names at remaining replicas, and records which members are being removed.
func (r removeMembersStep) beginRemoval(ctx context.Context, seen clusterSnapshot) error {
	members, err := r.memberClient().listMembers(ctx, seen)
	if err != nil {
		return err
	}
	for _, id := range r.step.Payload.Targets {
		if err := r.requireMemberIdentified(seen, members, id); err != nil {
			return err
		}
	}
	if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
		return err
	}
	if err := r.databaseClient().updateDatabaseRecord(ctx, func(d *regions.DatabaseRecord) { d.Slots = r.run.Slots }); err != nil {
		return err
	}
	for _, id := range r.step.Payload.Targets {
		err := r.recordMembershipChange(ctx, id, regions.MemberLeaving,
			func(m *regions.MembershipChange) { m.Members = unionOfIDs(m.Members, members.ForReplica(id).IDs()) })
		if err != nil {
			return err
		}
	}
	return nil
}

// requireMemberIdentified fails if a replica may be a member that cannot be identified by name, because it would be terminated while it
// still holds data.
func (r removeMembersStep) requireMemberIdentified(seen clusterSnapshot, members regions.DatabaseMembers, id regions.ReplicaID) error {
	state := seen.states[id.Cluster]
	if change := state.Stored.MembershipChangeOf(id); len(members.ForReplica(id)) > 0 || change != nil && len(change.Members) > 0 {
		return nil
	}
	if r.run.Profile.Members.StartupState && state.Stored.MembershipChangeOf(id) != nil {
		return nil // it was started, but has not been added
	}
	if pod := planner.FindPod(state, id); pod != nil && pod.IsUp() {
		return fmt.Errorf("replica %s is running, but the database has no member with the expected host name %s. If spec.advertised in "+
			"the topology specifies the wrong host name, correct that field. Otherwise, remove the replica's member from the database "+
			"manually", id, r.databaseClient().declaredHost(id))
	}
	if dead := unidentifiedDeadMembers(members, seen); len(dead) > 0 {
		return fmt.Errorf("cannot identify the database member of replica %s. It may be one of the dead members that have no address "+
			"(IDs: %s). Remove those members from the database manually", id, strings.Join(dead, ", "))
	}
	return nil
}

// removeUntilGone repeats the profile's command until the members are gone. The timeout restarts whenever the data that they hold reaches
// a new low.
func (r removeMembersStep) removeUntilGone(ctx context.Context) error {
	d := &removalProgress{removeMembersStep: r, began: r.run.Now(), fewestLeft: math.MaxInt}
	d.advance = d.advanceRemoval
	return d.repeatUntilDone(ctx)
}

func (d *removalProgress) repeatUntilDone(ctx context.Context) error {
	for !d.done {
		d.progressed = false
		err := d.waiter().pollUntil(ctx, waitSpec{
			clusters: d.run.activeClusters(), timeout: d.waitTimeout(), pollInterval: memberPollInterval, interruptible: true,
			pending: d.checkProgress,
		})
		if err != nil {
			return err
		}
	}
	return d.journalWrite("members", "")
}

type removalProgress struct {
	removeMembersStep
	// advance runs the command once, and returns a pendingError until it sets done.
	advance            func(context.Context, clusterSnapshot) error
	began, lastChecked time.Time
	fewestLeft         int      // data replicas on the members
	missing            []string // the wait messages of the last check
	progressed, done   bool
}

// maxProgressPollInterval bounds the backoff while polling a slow removal or rebalance.
const maxProgressPollInterval = 15 * time.Second

func (d *removalProgress) checkProgress(ctx context.Context, _ clusterSnapshot) ([]string, error) {
	if now := d.run.Now(); len(d.missing) > 0 && now.Sub(d.lastChecked) < min(now.Sub(d.began)/10, maxProgressPollInterval) {
		return d.missing, nil
	}
	d.lastChecked = d.run.Now()
	seen := d.run.observeReachable(ctx, d.run.activeClusters())
	// An unreachable cluster must not delay a pause. advanceRemoval sends no command then.
	if d.missing = seen.describeUnreachable(d.run.activeClusters()); len(d.missing) > 0 && d.checkPaused(seen) == nil {
		return d.missing, nil
	}
	var err error
	if d.missing, err = pendingIfRetryable(d.advance(ctx, seen), d.step.Cluster); d.progressed && err == nil {
		return nil, nil
	}
	return d.missing, err
}

// checkPaused returns the error with which a pause stops the removal. A replaced or stopped member is removed regardless.
func (d *removalProgress) checkPaused(seen clusterSnapshot) error {
	if d.finishesStartedChange() {
		return nil
	}
	return d.stopIfPaused(seen)
}

// advanceRemoval repeats the removal command, unless the members are gone.
func (d *removalProgress) advanceRemoval(ctx context.Context, seen clusterSnapshot) error {
	members, err := d.memberClient().listMembers(ctx, seen)
	if err != nil {
		return err
	}
	leaving, dataReplicas := d.membersToRemove(seen, members), 0
	if d.done = len(leaving) == 0; d.done {
		return nil
	}
	for _, m := range leaving {
		dataReplicas += m.DataCopies
	}
	if err := cmp.Or(d.checkPaused(seen), d.requireQuorumAfterForcedRemoval(seen, members)); err != nil {
		return err
	}
	if d.step.Payload.Stopped {
		if err := requireStopped(seen, d.step.Payload.Targets[0]); err != nil {
			return err
		}
	}
	if err := d.transferLeadership(ctx, seen); err != nil {
		return err
	}
	if !d.run.Profile.Members.RemoveTogether {
		leaving = leaving[:1]
	}
	output, err := d.runRemoveCommand(ctx, seen, leaving)
	if err != nil {
		return err
	}
	// the member list may have no count for a member that is down
	if counted, known := d.run.Profile.Members.ParseRemainingCopies(output); known {
		dataReplicas = counted
	}
	d.progressed, d.fewestLeft = dataReplicas < d.fewestLeft, min(dataReplicas, d.fewestLeft)
	if dataReplicas > 0 {
		return pendingError(fmt.Sprintf("data to move off %s: %d data replicas remaining", d.describeTargets(), dataReplicas))
	}
	return pendingError("the database to report " + d.describeTargets() + " as removed")
}

// transferLeadership ensures that no target is the leader, and that no member that is removed later becomes it. That takes time, so it
// checks for a pause again.
func (d *removalProgress) transferLeadership(ctx context.Context, seen clusterSnapshot) error {
	if d.run.Profile.Hooks.LeadershipTransfer == nil {
		return nil
	}
	for _, id := range d.step.Payload.Targets {
		if err := (leadershipTransfer{stepBase: d.stepBase, target: id, excluded: d.run.expectedDown.sortedReplicas()}).ensureNotLeader(ctx,
			seen); err != nil {
			return err
		}
	}
	return d.checkPaused(d.run.observeReachable(ctx, d.run.activeClusters()))
}

func (r removeMembersStep) verifyStep(ctx context.Context) error {
	err := r.pollAllClusters(ctx, r.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		for _, cluster := range planner.ClustersOfReplicas(r.step.Payload.Targets) {
			members, err := r.memberClient().listMembersOutsideRegion(ctx, seen, r.run.Topology.RegionOf(cluster))
			if err != nil {
				return err
			}
			if len(r.membersToRemove(seen, members)) > 0 {
				return pendingError("another region to confirm the removal of " + joinReplicaIDs(r.step.Payload.Targets))
			}
		}
		return nil
	})
	if err != nil || !r.step.Payload.Replaces {
		return err
	}
	if r.run.Profile.Members.StartupState { // the new member may get the same ID, and a re-run must not remove it
		err := r.recordMembershipChange(ctx, r.step.Payload.Targets[0], regions.MemberBeingReplaced,
			func(m *regions.MembershipChange) { m.Members = nil })
		if err != nil {
			return err
		}
	}
	return r.markReplacementDone(ctx)
}

func (r cancelRemovalStep) recommissionTargets(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	var leaving regions.DatabaseMembers
	for _, id := range r.step.Payload.Targets {
		own, err := r.membersToRecommission(ctx, seen, members, id)
		if err != nil {
			return err
		}
		leaving = append(leaving, own...)
	}
	switch {
	case len(leaving) == 0:
		if err := r.cancelDrains(ctx, seen, members); err != nil {
			return err
		}
		return r.restartDrainedMembers(ctx, seen, members)
	case r.run.Profile.Members.CancelRemoval == nil:
		return fmt.Errorf("profile \"%s\" does not support cancelling the removal of a member. Finish the removal first",
			r.run.Profile.Name)
	}
	if err := r.memberClient().changeMembership(ctx, seen, *r.run.Profile.Members.CancelRemoval, nil, leaving.IDs()); err != nil {
		return err
	}
	return pendingError("the database to recommission " + joinReplicaIDs(r.step.Payload.Targets))
}
