package session

import (
	"context"
	"fmt"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestLeaderExecTargetSelectsTheLeader(t *testing.T) {
	t.Parallel()
	for _, leader := range []string{"outdated", "none"} {
		g := newGuardedClusters(t)
		g.Profile.Hooks.LeadershipTransfer = &profiles.LeadershipTransfer{
			Query: profiles.LeaderQuery{
				Hook:     profiles.Hook{Argv: []string{"role"}, Timeout: "5s"},
				IsLeader: profiles.RowCondition{"leads": "true"},
			},
		}
		g.InterceptExec = func(_ context.Context, id regions.ReplicaID, _ []string, _ func() (rollout.ExecResult, error),
		) (rollout.ExecResult, error) {
			return rollout.ExecResult{Stdout: fmt.Sprintf(`{"leads":%t}`, id.Cluster == leader)}, nil
		}
		_, err := g.FindLeaderExecTarget(t.Context())
		if leader == "none" {
			assert.ErrorIs(t, err, dbclient.ErrNoLeader)
		} else {
			assert.ErrorContains(t, err, "outdated/db-0") // the server has no pods, so reading the leader's pod fails
		}
	}
}
