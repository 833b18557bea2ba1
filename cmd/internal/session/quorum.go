package session

import (
	"context"
	"fmt"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// askQuorum checks for quorum on every replica that may be running, if too few replicas are ready and some are missing.
func (w *Clusters) askQuorum(ctx context.Context, in planner.Input) []answers.QuorumAnswer {
	running := planner.AsksQuorum(in)
	if len(running) == 0 || in.ReadOnly {
		return nil
	}
	ended := (&notices{out: w.Narration}).once(func() string {
		return fmt.Sprintf("too few replicas are ready; querying %d replicas to check whether the database has quorum", len(running))
	})
	defer ended()
	return w.database().Quorum(ctx, in.Commands().Hooks, running, w.output)
}

// output runs a read-only command in a replica, with the hook's timeout.
func (w *Clusters) output(ctx context.Context, id regions.ReplicaID, hook kustomize.Hook) answers.Output {
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	argv := hook.Command(w.hostNow(ctx, id), w.Profile.SeedPort)
	result, err := w.database().Exec(ctx, id, argv)
	switch {
	case ctx.Err() != nil:
		return answers.Unanswered(argv, "timed out")
	case err != nil:
		return answers.Unanswered(argv, kube.Unnamed(err).Error())
	}
	return result
}
