package rollout

import (
	"context"

	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

// AskQuorum checks in each replica whether the database has a quorum. ask runs a read-only command in a replica.
//
// Deprecated: Run makes this check itself. To check a single replica, run the profile's commands and call answers.ReadQuorum.
func AskQuorum(ctx context.Context, by *clock.Clock, hooks kustomize.Hooks, replicas []regions.ReplicaID,
	ask func(context.Context, regions.ReplicaID, kustomize.Hook) answers.Output,
) []answers.QuorumAnswer {
	return dbclient.Client{Clock: by}.Quorum(ctx, hooks, replicas, ask)
}
