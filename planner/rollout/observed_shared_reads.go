package rollout

import (
	"context"
	"slices"
	"sync"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

// sharedReads coalesces the reads of steps that start at the same moment, to limit the load on the clusters. No caller receives a result
// that was read before its call.
type sharedReads struct {
	mu   sync.Mutex
	next *sharedRead // the read that has not started yet
}

type sharedRead struct {
	clusters []string
	done     chan struct{}
	snapshot clusterSnapshot // set before done is closed
	complete bool            // the read was not cancelled
}

// joinNextRead returns the read that is about to start, and whether the caller must perform it.
func (l *sharedReads) joinNextRead(clusters []string) (joined *sharedRead, isReader bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.next != nil && slices.Equal(l.next.clusters, clusters) {
		return l.next, false
	}
	l.next = &sharedRead{clusters: clusters, done: make(chan struct{})}
	return l.next, true
}

// markStarted keeps further callers from joining a read.
func (l *sharedReads) markStarted(read *sharedRead) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.next == read {
		l.next = nil
	}
}

// readError is the error of a read that did not reach every cluster. A wait treats it as pending.
type readError struct {
	error
	missing []string
}

func (e readError) Unwrap() error { return e.error }

// observeAll reads the clusters now. If any read fails, it returns no state at all, because a missing cluster looks like one without pods.
// The caller must not modify the result.
func (x *planExecution) observeAll(ctx context.Context, clusters []string) (clusterSnapshot, error) {
	v := x.observeReachable(ctx, clusters)
	if err := v.firstError(); err != nil {
		return clusterSnapshot{}, readError{err, v.describeUnreachable(clusters)}
	}
	return v, nil
}

// observeCluster is observeAll for one cluster.
func (x *planExecution) observeCluster(ctx context.Context, cluster string) (regions.ClusterState, error) {
	v, err := x.observeAll(ctx, []string{cluster})
	return v.states[cluster], err
}

// waitForRead repeats observeAll until it succeeds.
func (b stepBase) waitForRead(ctx context.Context, clusters []string) (v clusterSnapshot, err error) {
	err = b.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: b.waitTimeout(), pollInterval: guardPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) (_ []string, err error) {
			v, err = b.run.observeAll(ctx, clusters)
			return nil, err
		},
	})
	return v, err
}

// observeReachable returns the clusters that respond, and the errors of the others. It shares the read with concurrent callers. It is for
// code that must act during an outage; TestPartialReadsAreListed has each caller and its reason.
func (x *planExecution) observeReachable(ctx context.Context, clusters []string) clusterSnapshot {
	shared, isReader := x.sharedReads.joinNextRead(clusters)
	if !isReader {
		if x.Clock.Wait(ctx, shared.done, clock.Forever) && shared.complete {
			return shared.snapshot
		}
		return x.observeUnshared(ctx, clusters)
	}
	x.Clock.Wait(ctx, nil, 0) // yield, so that concurrent callers can join
	x.sharedReads.markStarted(shared)
	defer close(shared.done)
	shared.snapshot = x.observeUnshared(ctx, clusters)
	shared.complete = ctx.Err() == nil
	return shared.snapshot
}

// observeUnshared reads the clusters through Ports. A cluster that stays unreachable keeps the first error of its outage.
func (x *planExecution) observeUnshared(ctx context.Context, clusters []string) clusterSnapshot {
	v := x.Ports.observeReachable(ctx, clusters)
	for _, cluster := range clusters {
		if err := x.watchCache.outages.trackError(cluster, v.errs[cluster], x.Now()); err != nil {
			v.errs[cluster] = err
		}
	}
	x.lock.failIfFenced(v)
	return v
}
