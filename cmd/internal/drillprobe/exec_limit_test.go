package drillprobe

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// slowReplica runs the command "slow" for a given duration. As in Kubernetes, cancelling an exec does not stop its process.
type slowReplica struct {
	duration func() time.Duration

	mu            sync.Mutex
	running, peak int
	processes     sync.WaitGroup
}

func (r *slowReplica) countProcesses(change int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running += change
	r.peak = max(r.peak, r.running)
}

func (r *slowReplica) exec(ctx context.Context, _ regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
	if argv[0] != "slow" {
		return rollout.ExecResult{}, nil
	}
	exited := make(chan struct{})
	r.countProcesses(1)
	r.processes.Go(func() {
		time.Sleep(r.duration())
		r.countProcesses(-1)
		close(exited)
	})
	select {
	case <-exited:
		return rollout.ExecResult{}, nil
	case <-ctx.Done():
		return rollout.ExecResult{}, ctx.Err()
	}
}

// waitForProcesses first synchronises with the goroutines of abandoned commands, which started the processes.
func (r *slowReplica) waitForProcesses() {
	synctest.Wait()
	r.processes.Wait()
}

func (r *slowReplica) database() Database {
	return Database{
		Topology:       &regions.Topology{Spec: regions.Spec{Regions: []regions.Region{{Clusters: []regions.Cluster{{Replicas: 1}}}}}},
		AdvertisedHost: func(context.Context, regions.ReplicaID) string { return "db-0.use1.example.com" }, Exec: r.exec,
	}
}

func TestSlowWritesDoNotAccumulateInReplica(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		timeout                   string
		peak, acknowledged, notes int
	}{{"30s", 1, 3, 0}, {"5s", 2, 0, 1}} {
		synctest.Test(t, func(t *testing.T) {
			replica := &slowReplica{duration: func() time.Duration { return 20 * time.Second }}
			d, quick := replica.database(), profiles.Hook{Argv: []string{"quick"}, Timeout: "5s", Value: `(\d+)`}
			var progress strings.Builder
			d.Progress = &progress
			d.Profile.Hooks.WriteAudit = &profiles.WriteLossAudit{
				Write: profiles.Hook{Argv: []string{"slow", "{target}"}, Timeout: c.timeout}, Read: quick, Remove: quick,
			}
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
			defer cancel()
			locked := make(chan struct{})
			close(locked)
			result := d.NewWriteAuditor(regions.ReplicaID{}).Run(ctx, locked)
			synctest.Wait()
			replica.waitForProcesses()
			assert.Equal(t, replica.peak, c.peak)
			assert.Equal(t, result.Acknowledged, c.acknowledged)
			assert.Equal(t, strings.Count(progress.String(), "\n"), c.notes)
		})
	}
}

func TestRetriedAuditCommandsDoNotAccumulateInReplica(t *testing.T) {
	t.Parallel()
	slow, quick := profiles.Hook{Argv: []string{"slow"}, Timeout: "5s"}, profiles.Hook{Argv: []string{"quick"}, Timeout: "5s"}
	for _, audit := range []profiles.WriteLossAudit{{Remove: slow}, {Remove: quick, Write: quick, Read: slow}} {
		synctest.Test(t, func(t *testing.T) {
			replica := &slowReplica{duration: func() time.Duration { return 40 * time.Second }}
			d := replica.database()
			d.Profile.Hooks.WriteAudit = &audit
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			locked := make(chan struct{})
			close(locked)
			assert.Assert(t, d.NewWriteAuditor(regions.ReplicaID{}).Run(ctx, locked).Unread != "")
			synctest.Wait()
			replica.waitForProcesses()
			assert.Equal(t, replica.peak, 2)
		})
	}
}

func TestHungProbesDoNotAccumulateInReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		recovery := time.Now().Add(41 * time.Second)
		replica := &slowReplica{duration: func() time.Duration { return time.Until(recovery) }}
		d := replica.database()
		d.ProbesDeletedPods = true // even then, a probe that quorate withholds is no evidence of downtime
		probes, err := d.ProbesForAddress(nil, "pod:slow", time.Minute)
		assert.NilError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 49*time.Second)
		defer cancel()
		prober := &drill.Prober{Interval: probes[0].Interval, Timeout: probes[0].Timeout, Probe: probes[0].Check}
		prober.Run(ctx)
		assert.Equal(t, replica.peak, 4)
		assert.Equal(t, len(prober.Samples()), 25)
		for _, s := range prober.Samples() {
			assert.Check(t, s.Succeeded() == s.Sent.After(recovery) && s.IsSkipped == (s.Number >= 4 && s.Sent.Before(recovery)), "%+v", s)
		}
	})
}

func decodeHooks(t *testing.T, text string) profiles.Hooks {
	t.Helper()
	d, err := profiles.Decode([]byte("hooks: "+text), profiles.ConnectionOptions{})
	assert.NilError(t, err)
	return d.Hooks
}

func TestProbesHonourOnlyALongerDeclaredTimeout(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]time.Duration{"": probeTimeout, "timeout: 1s": probeTimeout, "timeout: 30s": 30 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			replica := &slowReplica{duration: func() time.Duration { return 19 * time.Second }}
			d := replica.database()
			d.Profile.Hooks = decodeHooks(t, "{quorumRead: {argv: [slow], "+field+"}}")
			probe := d.DefaultProbes(nil, time.Minute)[0]
			assert.Equal(t, probe.Timeout, want)
			ctx, cancel := context.WithTimeout(t.Context(), 49*time.Second)
			defer cancel()
			prober := &drill.Prober{Interval: probe.Interval, Timeout: probe.Timeout, Probe: probe.Check}
			prober.Run(ctx)
			replica.waitForProcesses()
			assert.Equal(t, prober.Samples()[0].Succeeded(), want > probeTimeout)
			assert.Equal(t, replica.peak, 4)
		})
	}
}

func TestWriteAuditHonoursDeclaredTimeouts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		write, read  string
		takes        time.Duration
		acknowledged int
	}{
		{"argv: [slow]", "argv: [quick]", 20 * time.Second, 0},
		{"argv: [slow], timeout: 30s", "argv: [quick]", 20 * time.Second, 1},
		{"argv: [quick]", "argv: [slow], timeout: 90s", 80 * time.Second, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			replica := &slowReplica{duration: func() time.Duration { return c.takes }}
			d := replica.database()
			d.Profile.Hooks = decodeHooks(t, "{writeAudit: {write: {"+c.write+"}, read: {value: (x), "+c.read+"}, remove: {argv: [a]}}}")
			ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
			defer cancel()
			locked := make(chan struct{})
			close(locked)
			result := d.NewWriteAuditor(regions.ReplicaID{}).Run(ctx, locked)
			replica.waitForProcesses()
			assert.Check(t, result.Acknowledged == c.acknowledged && result.Unread == "", "%+v: %+v", c, result)
		})
	}
}
