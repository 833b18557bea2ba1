package dbclient

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/regions"
)

// The takeOver commands of earlier profiles may assume that the leader is down.
func TestTakeOverFromRunningLeaderNeedsFencing(t *testing.T) {
	t.Parallel()
	p, err := kustomize.LoadProfile("postgres")
	assert.NilError(t, err)
	choice := leadership.Selection{Status: leadership.Status{Leader: regions.ReplicaID{Cluster: "east", Pool: "db"}}}
	reports := diagnosis.Reports{{Writable: new(false), Cause: &diagnosis.Finding{Code: "volume-stalled"}}}
	assert.Assert(t, Client{}.needsTakeOver(t.Context(), p, nil, choice, reports))
	p.Hooks.LeadershipTransfer.TakeOver.FencesLeader = false
	assert.Assert(t, !Client{}.needsTakeOver(t.Context(), p, nil, choice, reports))
}
