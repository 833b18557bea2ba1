package rollout

import (
	"context"
	"maps"
	"slices"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// quorum checks whether the database has a quorum.
type quorum struct{ stepBase }

// mayServe re-reads all clusters, including evacuated ones, and queries every pod that may be running. It returns why the database may
// have a quorum, or "" if it certainly has none. Replicas that this run has just started are skipped, because they cannot respond yet and
// nothing served before them.
func (q quorum) mayServe(ctx context.Context) string {
	v := q.observeAll(ctx, q.plan.Answering())
	silent := slices.Concat(q.plan.Unreachable(), slices.Sorted(maps.Keys(v.errs)))
	running := q.withoutOwn(planner.MayRun(v.all()))
	var said []answers.QuorumAnswer
	if len(silent) == 0 && answers.KnowsQuorum(q.Profile.Hooks) {
		said = q.database().client().Quorum(ctx, q.Profile.Hooks, running, q.ask)
	}
	return planner.MayServe(q.Profile, silent, running, said)
}

func (q quorum) withoutOwn(running []regions.ReplicaID) []regions.ReplicaID {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.DeleteFunc(running, func(id regions.ReplicaID) bool { return q.again[id] })
}

func (q quorum) ask(ctx context.Context, id regions.ReplicaID, hook kustomize.Hook) answers.Output {
	argv := hook.Command(q.database().dialled(id), q.Profile.SeedPort)
	result, err := q.database().exec(ctx, id, argv, hook.TimeoutDuration())
	if err != nil {
		return answers.Unanswered(argv, reason(err))
	}
	return result
}
