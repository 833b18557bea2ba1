package rollout

import (
	"context"
	"slices"
	"sync"

	"quorate.dev/quorate/planner/clock"
)

// looks shares fresh looks at clusters. Steps that begin at the same moment ask for the same, so they share one look
// instead of each taking its own, and many clusters are not read by many steps at once. Nobody is given what was read
// before they asked.
type looks struct {
	mu    sync.Mutex
	ahead *look // the next one, which has not begun
}

// look is one shared look.
type look struct {
	clusters []string
	ended    chan struct{}
	seen     view // once it has ended
	whole    bool // nothing cut it short
}

// join returns the look that is about to begin; leads tells whether the caller has to take it.
func (l *looks) join(clusters []string) (joined *look, leads bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ahead != nil && slices.Equal(l.ahead.clusters, clusters) {
		return l.ahead, false
	}
	l.ahead = &look{clusters: clusters, ended: make(chan struct{})}
	return l.ahead, true
}

// begins notes that a look begins: from now on nobody can join it.
func (l *looks) begins(begun *look) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ahead == begun {
		l.ahead = nil
	}
}

// observeAll reads every cluster now, together with all who ask for that at the same moment. The view must not be
// changed.
func (x *execution) observeAll(ctx context.Context, clusters []string) view {
	shared, leads := x.looks.join(clusters)
	if !leads {
		if x.Clock.Wait(ctx, shared.ended, clock.Forever) && shared.whole {
			return shared.seen
		}
		return x.observeAlone(ctx, clusters)
	}
	x.Clock.Wait(ctx, nil, 0) // others that begin at this moment join
	x.looks.begins(shared)
	defer close(shared.ended)
	shared.seen = x.observeAlone(ctx, clusters)
	shared.whole = ctx.Err() == nil
	return shared.seen
}

// observeAlone reads every cluster through Ports. A cluster that stays silent keeps the first error of its outage.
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
