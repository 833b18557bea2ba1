package rollout

import (
	"context"
	"slices"
	"sync"

	"quorate.dev/quorate/planner/clock"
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

// observeAll reads the clusters now, sharing the read with concurrent callers. The caller must not modify the result.
func (x *planExecution) observeAll(ctx context.Context, clusters []string) clusterSnapshot {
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
	v := x.Ports.observeAll(ctx, clusters)
	for _, cluster := range clusters {
		if err := x.watchCache.outages.trackError(cluster, v.errs[cluster], x.Now()); err != nil {
			v.errs[cluster] = err
		}
	}
	x.lock.failIfFenced(v)
	return v
}
