package session

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/regions"
)

// monitoredDatabase counts the processes in each replica. As in a container, a process outlives a cancelled exec.
type monitoredDatabase struct {
	*Clusters
	observed []planner.Observation

	mu       sync.Mutex
	exits    map[regions.ReplicaID][]time.Time
	peak     int
	commands []string
}

func newMonitoredDatabase(t *testing.T, profile string, respond func(command string) (time.Duration, rollout.ExecResult),
) *monitoredDatabase {
	t.Helper()
	d := &monitoredDatabase{
		Clusters: newStatusClusters(t, profile, nil, threeServers{}), observed: runningReplicas(true),
		exits: map[regions.ReplicaID][]time.Time{},
	}
	d.queryLimiter, d.skipKubelets = &QueryLimiter{CacheTTL: 10 * time.Minute}, true
	d.InterceptExec = func(ctx context.Context, id regions.ReplicaID, argv []string, _ func() (rollout.ExecResult, error),
	) (rollout.ExecResult, error) {
		duration, result := respond(strings.Join(argv, " "))
		d.mu.Lock()
		running := slices.DeleteFunc(d.exits[id], func(exit time.Time) bool { return !exit.After(time.Now()) })
		d.exits[id], d.peak = append(running, time.Now().Add(duration)), max(d.peak, len(running)+1)
		d.commands = append(d.commands, strings.Join(argv, " "))
		d.mu.Unlock()
		timers.Sleep(ctx, duration)
		return result, ctx.Err()
	}
	t.Cleanup(func() { time.Sleep(2 * maxQueryLifetime) })
	return d
}

func (d *monitoredDatabase) refresh(t *testing.T, times int) (last collector.Status) {
	t.Helper()
	for range times {
		ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second)
		d.queryLimiter.ObservePods(planner.ReachableStates(d.observed))
		var group sync.WaitGroup
		group.Go(func() { d.QueryDiskUsage(ctx, d.observed) })
		group.Go(func() { d.QueryBackupTime(ctx, d.observed) })
		group.Go(func() { time.Sleep(30 * time.Second) })
		last = d.CollectStatusEvidence(ctx, d.observed)
		group.Wait()
		assert.NilError(t, ctx.Err(), "the refresh would be discarded")
		cancel()
	}
	return last
}

func (d *monitoredDatabase) countCommands(text string) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.Count(strings.Join(d.commands, "\n"), text)
}

func TestMonitorRunsOneProcessPerReplica(t *testing.T) {
	t.Parallel()
	for _, duration := range []time.Duration{time.Second, 7 * time.Second, 94 * time.Second, forever} {
		synctest.Test(t, func(t *testing.T) {
			d := newMonitoredDatabase(t, "etcd", func(string) (time.Duration, rollout.ExecResult) {
				return duration, rollout.ExecResult{ExitCode: 1}
			})
			d.refresh(t, 15)
			assert.Assert(t, d.countCommands("etcdctl") >= 3)
			assert.Equal(t, d.peak, 1, duration)
		})
	}
}

// Reads block without a quorum. They must not keep the monitor from reporting that, in any refresh.
func TestLimitedMonitorStillDetectsQuorumLoss(t *testing.T) {
	t.Parallel()
	for _, profile := range []string{"etcd", "cockroachdb"} {
		synctest.Test(t, func(t *testing.T) {
			d := newMonitoredDatabase(t, profile, func(command string) (time.Duration, rollout.ExecResult) {
				switch {
				case strings.Contains(command, "endpoint status"):
					return time.Second / 5, rollout.ExecResult{Stdout: `[{"Status":{"header":{"cluster_id":7,"member_id":1}}}]`}
				case strings.Contains(command, "statement_timeout"):
					return 3 * time.Second, rollout.ExecResult{ExitCode: 1, Stderr: "query execution canceled due to statement timeout"}
				case profile == "etcd":
					return 5200 * time.Millisecond, rollout.ExecResult{ExitCode: 1} // etcdctl's own timeout
				}
				return forever, rollout.ExecResult{}
			})
			for _, o := range d.observed {
				o.State.Pods[0].Ready = profile == "etcd"
			}
			for range 5 {
				reports := d.refresh(t, 1).Reports
				assert.Equal(t, len(reports), 3)
				for _, r := range reports {
					assert.Assert(t, r.NoLeader, "%s: %+v", profile, r)
				}
			}
		})
	}
}

func TestMonitorCachesExpensiveQueries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		outputs := map[string]string{
			"kv_store_status": "address,capacity,available,used,busy\nbank-0.one.bank.example.com:26257,9,5,4,0.1\n",
			"internal.jobs":   "ended\n1700000000\n", "ranges_no_leases": "ranges\n0\n",
			"cluster_id": "00000000-0000-0000-0000-000000000007\n",
		}
		d := newMonitoredDatabase(t, "cockroachdb", func(command string) (time.Duration, rollout.ExecResult) {
			for table, stdout := range outputs {
				if strings.Contains(command, table) {
					return 0, rollout.ExecResult{Stdout: stdout}
				}
			}
			return 0, rollout.ExecResult{}
		})
		for i := range d.observed {
			d.observed[i].State.Stored.Database.ClusterID = strings.TrimSpace(outputs["cluster_id"])
		}
		d.Topology.Spec.Survive.Failure, d.Topology.Spec.Survive.Voters = regions.FailureRegion, 3 // enables the placement query
		const audited, perRound = "allow_unsafe_internals", 8
		d.refresh(t, 20)
		assert.Equal(t, d.countCommands(audited), perRound)
		assert.Equal(t, d.countCommands("node status --ranges"), 60, "the health check is never cached")
		d.refresh(t, 1)
		assert.Equal(t, d.countCommands(audited), 2*perRound, "the cache has expired")

		d.observed[1].State.Pods[0].Restarts++
		outputs["ranges_no_leases"] = "ranges\n4\n"
		assert.Equal(t, d.refresh(t, 1).Placement.Left, 4)
		outputs["ranges_no_leases"] = "ranges\n0\n"
		assert.Equal(t, d.refresh(t, 1).Placement.Left, 0)
	})
}

func TestQueryBacksOffAfterTimeouts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var limiter QueryLimiter
		states := planner.ReachableStates(runningReplicas(true))
		limiter.ObservePods(states)
		run := func(command string, duration time.Duration) error {
			exit := time.Now().Add(duration)
			_, err := limiter.runQuery(t.Context(), dbclient.Query{
				Replica: states[0].Pods[0].ID, Argv: []string{command}, Timeout: time.Second,
				Run: func(context.Context) (dboutput.Output, error) { time.Sleep(duration); return dboutput.Output{}, nil },
			})
			time.Sleep(time.Until(exit))
			synctest.Wait()
			return err
		}
		for range 2 {
			for _, minutes := range []time.Duration{1, 2, 4, 4} {
				assert.ErrorIs(t, run("slow", time.Minute), errQueryTimedOut)
				assert.NilError(t, run("other", 0))
				time.Sleep(minutes*time.Minute - time.Second)
				assert.ErrorIs(t, run("slow", time.Second), errBackingOff)
			}
			assert.NilError(t, run("slow", 0)) // resets the back-off
		}
		assert.ErrorIs(t, run("slow", time.Minute), errQueryTimedOut)
		states[0].Pods[0].Restarts++
		limiter.ObservePods(states)
		assert.NilError(t, run("slow", 0))
	})
}
