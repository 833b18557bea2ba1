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
func (w *Clusters) askQuorum(ctx context.Context, observed []planner.Observation) {
	w.Given.Quorum = nil
	in := w.Input(observed)
	running := planner.AsksQuorum(in)
	if len(running) == 0 || w.Given.ReadOnly {
		return
	}
	ended := (&notices{out: w.Narration}).once(func() string {
		return fmt.Sprintf("too few replicas are ready; querying %d replicas to check whether the database has quorum", len(running))
	})
	w.Given.Quorum = rollout.AskQuorum(ctx, nil, in.Commands().Hooks, running, w.output)
	ended()
}

// output runs a command that changes nothing in a replica, for as long as its hook allows.
func (w *Clusters) output(ctx context.Context, id regions.ReplicaID, hook kustomize.Hook) answers.Output {
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	argv := hook.Command(w.hostNow(ctx, id), w.Profile.SeedPort)
	result, err := PodsPort{w}.Exec(ctx, id, argv)
	switch {
	case ctx.Err() != nil:
		return answers.Unanswered(argv, "timed out")
	case err != nil:
		return answers.Unanswered(argv, kube.Unnamed(err).Error())
	}
	return result.Output()
}
