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

// quorum asks the database whether it has one.
type quorum struct{ stepBase }

// mayServe looks at all clusters anew, evacuated ones too, asks the database in every pod that may run, and says why it
// may have a quorum; empty: it certainly has none. Replicas that this run has just started are not asked: they cannot
// answer yet, and nobody served before them.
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

// ask runs a hook that changes nothing in a replica.
func (q quorum) ask(ctx context.Context, id regions.ReplicaID, hook kustomize.Hook) answers.Output {
	argv := hook.Command(q.database().dialled(id), q.Profile.SeedPort)
	result, err := q.database().exec(ctx, id, argv, hook.TimeoutDuration())
	if err != nil {
		return answers.Unanswered(argv, reason(err))
	}
	return result
}
