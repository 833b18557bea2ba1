package session

import (
	"context"
	"fmt"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// askQuorum asks every replica that may be running whether the database has a quorum. It does so only if the plan depends
// on that: too few replicas are ready, and some are missing.
func (q questions) askQuorum(ctx context.Context, observed []planner.Observation) {
	q.w.Given.Quorum = nil
	in := q.w.Input(observed)
	running := planner.AsksQuorum(in)
	if len(running) == 0 || q.w.Given.ReadOnly {
		return
	}
	ended := (&notices{out: q.w.Narration}).once(func() string {
		return fmt.Sprintf("too few replicas are ready; querying %d replicas to check whether the database has quorum", len(running))
	})
	q.w.Given.Quorum = rollout.AskQuorum(ctx, nil, in.Commands().Hooks, running, q.output)
	ended()
}

// output runs a command that changes nothing in a replica, for as long as its hook allows.
func (q questions) output(ctx context.Context, id regions.ReplicaID, hook kustomize.Hook) answers.Output {
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	argv := hook.Command(hostNow(ctx, q.w, id), q.w.Profile.SeedPort)
	result, err := PodsPort(q).Exec(ctx, id, argv)
	switch {
	case ctx.Err() != nil:
		return answers.Unanswered(argv, "timed out")
	case err != nil:
		return answers.Unanswered(argv, kube.Unnamed(err).Error())
	}
	return result.Output()
}
