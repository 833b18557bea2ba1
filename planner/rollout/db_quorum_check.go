package rollout

import (
	"context"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// quorumChecker checks whether the database has a quorum.
type quorumChecker struct{ stepBase }

// describePossibleQuorum re-reads all clusters, including evacuated ones, and queries every pod that may be running. It returns why the
// database may have a quorum, or "" if it certainly has none. Replicas that this run has just started are skipped, because they cannot
// respond yet and nothing served before them.
func (q quorumChecker) describePossibleQuorum(ctx context.Context) string {
	v := q.run.observeReachable(ctx, q.run.plan.ReachableClusters())
	unreachable := slices.Concat(q.run.plan.UnreachableOrTerminating(), slices.Sorted(maps.Keys(v.errs)))
	running := q.excludeStartedByRun(planner.PossiblyRunningReplicas(v.sortedStates()))
	var reported []dboutput.QuorumStatus
	if len(unreachable) == 0 && dboutput.SupportsQuorumQuery(q.run.Profile.Hooks) {
		reported = q.databaseClient().client().Quorum(ctx, q.run.Profile.Hooks, running, q.runReadOnlyHook)
	}
	return planner.PossibleQuorumReason(q.run.Profile, unreachable, running, reported)
}

func (q quorumChecker) excludeStartedByRun(running []regions.ReplicaID) []regions.ReplicaID {
	q.run.mu.Lock()
	defer q.run.mu.Unlock()
	return slices.DeleteFunc(running, func(id regions.ReplicaID) bool { return q.run.startedByRun[id] })
}

func (q quorumChecker) runReadOnlyHook(ctx context.Context, id regions.ReplicaID, hook profiles.Hook) dboutput.Output {
	argv := hook.Command(q.databaseClient().advertisedHost(id), q.run.Profile.SeedPort)
	result, err := q.databaseClient().execInReplica(ctx, id, argv, hook.TimeoutDuration())
	if err != nil {
		return dboutput.FailedOutput(argv, describeClusterError(err))
	}
	return result
}
