package session

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

const (
	// queryGrace extends a command's timeout, which often equals that of the database's client. A client that times out by itself has
	// given a result, and must not cause a back-off.
	queryGrace = 3 * time.Second
	// maxQueueWait keeps one slow replica from using up a refresh.
	maxQueueWait = 15 * time.Second
	// maxQueryLifetime is when a command's connection is presumed dead.
	maxQueryLifetime = 30 * time.Minute
	// The back-off doubles with each consecutive timeout. Expensive queries wait longer, because they block the health check.
	minQueryBackoff          = time.Minute
	maxQueryBackoff          = 4 * time.Minute
	maxExpensiveQueryBackoff = 16 * time.Minute
)

var (
	errQueryTimedOut = errors.New("the query timed out")
	errReplicaBusy   = errors.New("skipped, because an earlier query is still running in this replica")
	errBackingOff    = errors.New("skipped, because this query recently timed out in this replica")
)

// QueryLimiter protects the database from a monitor. It runs one command at a time in each replica, backs off after a timeout, and caches
// the results of expensive queries. Closing an exec stream does not stop its process, so a command that has timed out keeps its stream
// and blocks its replica until it exits. The diagnosis waits only for an earlier diagnosis. The zero value caches nothing. It is safe for
// concurrent use.
type QueryLimiter struct {
	// CacheTTL is how long a result is reused, unless a pod changes.
	CacheTTL time.Duration

	mu       sync.Mutex
	replicas map[regions.ReplicaID]*replicaQueries
	ready    map[string]bool // by container, as last observed
	cache    map[string]cachedOutput
}

type replicaQueries struct {
	container string // the pod's UID and restart count; empty until it is observed
	// The diagnosis runs beside the other commands.
	running, diagnosing *runningQuery
	// backoffs is by command, so that one slow query does not disable the others.
	backoffs map[string]queryBackoff
}

type queryBackoff struct {
	delay time.Duration
	until time.Time
}

type cachedOutput struct {
	dboutput.Output
	expires time.Time
}

type runningQuery struct {
	deadline time.Time
	done     chan struct{} // closed once out and err are set
	out      dboutput.Output
	err      error
}

// ObservePods empties the cache if any pod has changed, and ends the back-off of restarted replicas. l may be nil.
func (l *QueryLimiter) ObservePods(states []regions.ClusterState) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	ready := map[string]bool{}
	for _, state := range states {
		for _, pod := range state.Pods {
			container := fmt.Sprintf("%s/%s/%d", pod.ID, pod.UID, pod.Restarts)
			if previous := l.queriesOf(pod.ID).container; previous != "" && previous != container {
				delete(l.replicas, pod.ID)
			}
			l.queriesOf(pod.ID).container, ready[container] = container, pod.IsUp()
		}
	}
	if !maps.Equal(ready, l.ready) {
		l.ready, l.cache = ready, map[string]cachedOutput{}
	}
}

// queriesOf requires the mutex.
func (l *QueryLimiter) queriesOf(id regions.ReplicaID) *replicaQueries {
	if l.replicas == nil {
		l.replicas, l.cache = map[regions.ReplicaID]*replicaQueries{}, map[string]cachedOutput{}
	}
	if l.replicas[id] == nil {
		l.replicas[id] = &replicaQueries{backoffs: map[string]queryBackoff{}}
	}
	return l.replicas[id]
}

// scheduler returns the value of [dbclient.Client.Schedule]. l may be nil.
func (l *QueryLimiter) scheduler() func(context.Context, dbclient.Query) (dboutput.Output, error) {
	if l == nil {
		return nil
	}
	return l.runQuery
}

// runQuery starts the query's timeout only when the replica is free.
func (l *QueryLimiter) runQuery(ctx context.Context, q dbclient.Query) (dboutput.Output, error) {
	queued, cancel := context.WithTimeoutCause(ctx, maxQueueWait, errReplicaBusy)
	defer cancel()
	for queued.Err() == nil {
		running, isOwn := l.startIfFree(ctx, q)
		if isOwn {
			if err := running.wait(ctx, errQueryTimedOut); err != nil {
				return dboutput.Output{}, err
			}
			return running.out, running.err
		}
		if err := running.wait(queued, errReplicaBusy); err != nil {
			return dboutput.Output{}, err
		}
	}
	return dboutput.Output{}, context.Cause(queued)
}

func (r *runningQuery) wait(ctx context.Context, ifOverdue error) error {
	if r.done == nil {
		return nil // no command was started
	}
	ctx, cancel := context.WithDeadlineCause(ctx, r.deadline, ifOverdue)
	defer cancel()
	select {
	case <-r.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// startIfFree returns the query, which may already have its result, or else the one that occupies the replica.
func (l *QueryLimiter) startIfFree(ctx context.Context, q dbclient.Query) (_ *runningQuery, isOwn bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	replica, key, now := l.queriesOf(q.Replica), q.Replica.String()+"\x00"+strings.Join(q.Argv, "\x00"), time.Now()
	cache := l.cache // if a pod changes meanwhile, the result is discarded with this map
	slot := &replica.running
	if q.IsDiagnosis {
		slot = &replica.diagnosing
	}
	switch {
	case q.IsReusable != nil && now.Before(cache[key].expires):
		return &runningQuery{out: cache[key].Output}, true
	case now.Before(replica.backoffs[key].until):
		return &runningQuery{err: errBackingOff}, true
	case *slot != nil:
		return *slot, false
	}
	r := &runningQuery{deadline: now.Add(q.Timeout + queryGrace), done: make(chan struct{})}
	*slot = r
	go func() {
		defer close(r.done)
		r.out, r.err = runUntilExit(ctx, q)
		l.mu.Lock()
		defer l.mu.Unlock()
		*slot, replica.backoffs[key] = nil, replica.backoffs[key].next(q, r.deadline)
		if r.err == nil && r.out.ExitCode == 0 && q.IsReusable != nil && q.IsReusable(r.out.Stdout) {
			cache[key] = cachedOutput{r.out, now.Add(l.CacheTTL)}
		}
	}()
	return r, true
}

// runUntilExit outlives the refresh. It does not wait for an abandoned command, because a connection upgrade ignores cancellation.
func runUntilExit(ctx context.Context, q dbclient.Query) (dboutput.Output, error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	r := &runningQuery{deadline: time.Now().Add(maxQueryLifetime), done: make(chan struct{})}
	go func() { defer close(r.done); r.out, r.err = q.Run(ctx) }()
	if err := r.wait(ctx, errQueryTimedOut); err != nil {
		return dboutput.Output{}, err
	}
	return r.out, r.err
}

// next returns the back-off for a query that has just finished.
func (b queryBackoff) next(q dbclient.Query, deadline time.Time) queryBackoff {
	if time.Now().Before(deadline) {
		return queryBackoff{}
	}
	limit := maxQueryBackoff
	if q.IsReusable != nil {
		limit = maxExpensiveQueryBackoff
	}
	delay := min(max(2*b.delay, minQueryBackoff), limit)
	return queryBackoff{delay, time.Now().Add(delay)}
}
