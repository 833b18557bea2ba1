package rollout

import (
	"context"
	"slices"
	"sync"

	"quorate.dev/quorate/planner/clock"
)

// looks coalesces the reads of steps that start at the same moment, to limit the load on the clusters. No caller receives a result that
// was read before its call.
type looks struct {
	mu    sync.Mutex
	ahead *look // the read that has not started yet
}

type look struct {
	clusters []string
	ended    chan struct{}
	seen     view // set before done is closed
	whole    bool // the read was not cancelled
}

// join returns the read that is about to start, and whether the caller must perform it.
func (l *looks) join(clusters []string) (joined *look, leads bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ahead != nil && slices.Equal(l.ahead.clusters, clusters) {
		return l.ahead, false
	}
	l.ahead = &look{clusters: clusters, ended: make(chan struct{})}
	return l.ahead, true
}

// begins keeps further callers from joining a read.
func (l *looks) begins(begun *look) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ahead == begun {
		l.ahead = nil
	}
}

// observeAll reads the clusters now, sharing the read with concurrent callers. The caller must not modify the result.
func (x *execution) observeAll(ctx context.Context, clusters []string) view {
	shared, leads := x.looks.join(clusters)
	if !leads {
		if x.Clock.Wait(ctx, shared.ended, clock.Forever) && shared.whole {
			return shared.seen
		}
		return x.observeAlone(ctx, clusters)
	}
	x.Clock.Wait(ctx, nil, 0) // yield, so that concurrent callers can join
	x.looks.begins(shared)
	defer close(shared.ended)
	shared.seen = x.observeAlone(ctx, clusters)
	shared.whole = ctx.Err() == nil
	return shared.seen
}

// observeAlone reads the clusters through Ports. A cluster that stays unreachable keeps the first error of its outage.
func (x *execution) observeAlone(ctx context.Context, clusters []string) view {
	v := x.Ports.observeAll(ctx, clusters)
	for _, cluster := range clusters {
		if err := x.fleet.outages.settle(cluster, v.errs[cluster], x.Now()); err != nil {
			v.errs[cluster] = err
		}
	}
	x.lock.overtaken(v)
	return v
}
