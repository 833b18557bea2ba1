package drillprobe

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Replica 0 leads until it hangs after 10s. Replica 1 leads from 30s on, and replica 2 from just before the final read.
func TestWriteAuditFollowsTheLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		hook := func(argv ...string) profiles.Hook { return profiles.Hook{Argv: argv, Timeout: "5s", Value: `(\d+)`} }
		d := (&slowReplica{}).database()
		d.Topology.Spec.Regions[0].Clusters[0].Replicas, d.Progress = 3, io.Discard
		d.Profile.Hooks.LeadershipTransfer = &profiles.LeadershipTransfer{
			Query: profiles.LeaderQuery{Hook: hook("role"), IsLeader: profiles.RowCondition{"leads": "true"}},
		}
		d.Profile.Hooks.WriteAudit = &profiles.WriteLossAudit{
			RunOn: profiles.RunOnLeader, Write: hook("write", "{target}"), Read: hook("read"), Remove: hook("remove"),
		}
		var mu sync.Mutex
		var stored []string
		began, recovered, counts := time.Now(), make(chan struct{}), map[string]int{}
		d.Exec = func(_ context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
			at := time.Since(began).Seconds()
			leads := []bool{at < 10, at >= 30 && at < 59.9, at >= 59.9}[id.Ordinal]
			mu.Lock()
			defer mu.Unlock()
			counts[fmt.Sprint(argv[0], id.Ordinal)]++
			switch {
			case id.Ordinal == 0 && !leads:
				counts["hung"]++
				mu.Unlock()
				<-recovered
				mu.Lock()
				return rollout.ExecResult{ExitCode: 1}, nil
			case argv[0] == "role":
				return rollout.ExecResult{Stdout: fmt.Sprintf(`{"leads":%t}`, leads)}, nil
			case argv[0] == "write":
				stored = append(stored, argv[1])
			}
			return rollout.ExecResult{Stdout: strings.Join(stored, " ")}, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), 59900*time.Millisecond)
		defer cancel()
		locked := make(chan struct{})
		close(locked)
		result := d.NewWriteAuditor(regions.ReplicaID{}).Run(ctx, locked)
		synctest.Wait() // the last leader query of replica 0 may not have started yet, and must not find a free slot
		close(recovered)
		synctest.Wait()
		assert.Check(t, result.Unread == "" && result.Lost == 0 && result.Acknowledged == 40, "%+v", result)
		assert.Check(t, counts["write1"] == 30 && counts["write2"] == 0 && counts["read2"] == 1 && counts["remove2"] == 1, counts)
		assert.Check(t, counts["hung"] == 3, "one write and two leader queries: %v", counts)
		assert.Check(t, counts["role1"] < 20, "the leader is remembered: %v", counts)
	})
}
