package rollout

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// forceRemoveMembersStep removes the members of removed clusters from the database without writing to those clusters.
type forceRemoveMembersStep struct{ stepBase }

// performStep does not wait for database health, which these members degrade. It selects them once, because a replica that dies later may
// also lose its address. For the same reason, members without an address are selected only while all remaining replicas serve.
func (e forceRemoveMembersStep) performStep(ctx context.Context) error {
	removal := removeMembersStep{stepBase: e.stepBase}
	err := e.recoveryGuard().runWhenSafe(ctx, nil, func(ctx context.Context, seen clusterSnapshot) error {
		members, err := e.memberClient().listMembers(ctx, seen)
		if err != nil {
			return err
		}
		if err := e.requireRemainingReplicas(ctx, seen, members); err != nil {
			return err
		}
		removal.forcedIDs = planner.MembersToForceRemove(members, e.step.Payload.RemovedClusters).IDs()
		return e.journalIntent(ctx, e.step.Summary+": "+strings.Join(removal.forcedIDs, ", "), seen)
	})
	if err == nil {
		e.holdEvictionBlock(ctx)
		err = removal.removeUntilGone(ctx)
	}
	if errors.Is(err, ErrRemovalPaused) {
		return cmp.Or(e.recommissionMembers(ctx, removal.forcedIDs), err)
	}
	return err
}

// requireRemainingReplicas returns a pendingError while a remaining replica is down, unless the plan accepted that and every dead member
// can be identified.
func (e forceRemoveMembersStep) requireRemainingReplicas(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	unhealthy := e.run.expectedDown.filterProblems(e.disruptionGuard().unhealthyReplicas(ctx, seen))
	unidentified := replicas.Unidentified(members).IDs()
	for _, id := range e.step.Payload.Down {
		delete(unhealthy, id)
		if pod := planner.FindPod(seen.states[id.Cluster], id); len(unidentified) > 0 && (pod == nil || !pod.IsUp()) {
			return stalePlanError("the database now lists dead members without an address (IDs: " + strings.Join(unidentified, ", ") +
				"), and one of them may belong to " + id.String())
		}
	}
	if len(unhealthy) > 0 {
		return pendingError(summarisePending(sortedReasons(unhealthy)))
	}
	return nil
}

// requireQuorumAfterForcedRemoval returns a pendingError if removing one of the members could cost a quorum group its quorum.
func (r removeMembersStep) requireQuorumAfterForcedRemoval(seen clusterSnapshot, members regions.DatabaseMembers) error {
	if !r.run.Topology.UsesMemberList() || replicas.KeepsQuorum(members, members.WithIDs(r.forcedIDs), seen.sortedStates()) {
		return nil
	}
	return pendingError("more replicas to become ready, so that the database keeps its quorum without " + r.describeTargets())
}

// recommissionMembers reverts a forced removal that a pause has stopped, so that no more data moves. Besides ids, it covers the members of
// the removed clusters, which a killed run may have started to remove.
func (e forceRemoveMembersStep) recommissionMembers(ctx context.Context, ids []string) error {
	if e.run.Profile.Members.CancelRemoval == nil {
		return nil
	}
	detail := "recommission the members of " + strings.Join(e.step.Payload.RemovedClusters, ", ")
	if err := e.journalIntent(ctx, detail, clusterSnapshot{}); err != nil {
		return err
	}
	return e.waiter().pollUntil(ctx, waitSpec{
		clusters: e.run.activeClusters(), timeout: e.waitTimeout(), pollInterval: memberPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := e.run.observeAll(ctx, e.run.activeClusters())
			if err != nil {
				return nil, err
			}
			members, err := e.memberClient().listMembers(ctx, seen)
			leaving := slices.DeleteFunc(members, func(m regions.DatabaseMember) bool {
				return !m.Removing || !slices.Contains(ids, m.ID) && !slices.Contains(e.step.Payload.RemovedClusters, m.Replica.Cluster)
			}).IDs()
			if err == nil && len(leaving) > 0 {
				err = cmp.Or(e.memberClient().changeMembership(ctx, seen, *e.run.Profile.Members.CancelRemoval, nil, leaving),
					error(pendingError("members "+strings.Join(leaving, ", ")+" to be recommissioned")))
			}
			return pendingIfRetryable(err, e.step.Cluster)
		},
	})
}
