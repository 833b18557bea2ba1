package session

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// A linearizable read hangs in a member without a leader, but the member still reports its own status at once.
func TestLateReplicaStillReportsItsOwnStatus(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, observed := newStatusClusters(t, "etcd", &StatusTimeouts{}, threeServers{}), runningReplicas(true)
		w.InterceptExec = func(ctx context.Context, id regions.ReplicaID, argv []string, next func() (rollout.ExecResult, error),
		) (rollout.ExecResult, error) {
			if id.Cluster == "three" && slices.Contains(argv, "status") {
				timers.Sleep(ctx, 100*time.Millisecond)
				return rollout.ExecResult{Stdout: `[{"Status":{"header":{"cluster_id":1,"member_id":3},"leader":0}}]`}, nil
			}
			return fakeEtcd{latency: 100 * time.Millisecond, memberHangs: true}.exec(ctx, id, argv, next)
		}
		start := time.Now()
		var group sync.WaitGroup
		for _, o := range observed {
			group.Go(func() { w.queryReplicationRules(t.Context(), o.State) })
		}
		group.Wait()
		reports := w.CollectStatusEvidence(t.Context(), observed).Reports
		assert.Assert(t, reports[2].NoLeader, "%+v", reports[2])
		assert.Assert(t, time.Since(start) <= statusBudget, "took %s", time.Since(start))
	})
}
