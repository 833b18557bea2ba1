package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

// lock consists of one Lease per cluster. The run may write while it holds a majority of the Leases of the lock quorum. A Lease counts
// from before its renewal was sent, and is treated as expired a sixth of its duration early, so that a permitted write lands before
// another run can acquire it.
type lock struct {
	now func() time.Time
	ttl time.Duration

	mu         sync.Mutex
	electorate regions.Standing
	number     int                  // 0 if the run has none
	renewed    map[string]time.Time // cluster → when the last successful renewal was sent
	taken      map[string]error     // Leases that another run took or that were deleted
	ended      error                // set once the lock is permanently lost
	sure       time.Time            // the lock is certainly held until then, unless a Lease is lost
	leaving
}

func newLock(now func() time.Time, ttl time.Duration) *lock {
	return &lock{now: now, ttl: ttl, renewed: map[string]time.Time{}, taken: map[string]error{}, leaving: newLeaving()}
}

func (l *lock) elect(e regions.Standing, epoch int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.electorate, l.number, l.sure = e, epoch, time.Time{}
}

func (l *lock) epoch() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.number
}

func (l *lock) extend(cluster string, sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.renewed[cluster] = sent
	delete(l.taken, cluster)
}

// lose marks the whole lock as lost once the remaining Leases are no majority, since another run may have held it.
func (l *lock) lose(cluster string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taken[cluster] = err
	delete(l.renewed, cluster)
	l.sure = time.Time{}
	if l.ended == nil && !l.electorate.Carries(func(c string) bool { return l.taken[c] == nil }) {
		l.ended = errors.Join(slices.Collect(maps.Values(l.taken))...)
	}
}

// leave records a Lease that this run proceeds without.
func (l *lock) leave(cluster string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taken[cluster] = err
}

// end is permanent.
func (l *lock) end(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = cmp.Or(l.ended, err)
}

// has reports whether the run holds a cluster's Lease, as far as it knows.
func (l *lock) has(cluster string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.taken[cluster] == nil
}

// gone returns an error if the lock is permanently lost.
func (l *lock) gone() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended == nil {
		return nil
	}
	return fmt.Errorf("this run lost the deployment lock and makes no further changes: %w", l.ended)
}

// check returns why the run may not write now. Overdue renewals yield a pendingError, since the next one may succeed. A lost majority is
// fatal.
func (l *lock) check() error {
	if err := l.gone(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.now().Before(l.sure) {
		return nil
	}
	if l.electorate.Carries(l.fresh) {
		l.sure = l.staysFresh()
		return nil
	}
	var late []string
	for _, cluster := range slices.Sorted(maps.Keys(l.renewed)) {
		if !l.fresh(cluster) {
			late = append(late, fmt.Sprintf("%s (last renewed %s ago)", cluster, l.now().Sub(l.renewed[cluster]).Round(time.Second)))
		}
	}
	return notYet("this run to renew its deployment lock in a majority of regions. Lease renewal is overdue in " + strings.Join(late, ", "))
}

func (l *lock) fresh(cluster string) bool {
	renewed, has := l.renewed[cluster]
	return has && l.now().Sub(renewed) < l.ttl-l.ttl/6
}

// staysFresh returns when the first of the fresh Leases becomes stale.
func (l *lock) staysFresh() time.Time {
	until := l.now().Add(l.ttl)
	for cluster, renewed := range l.renewed {
		if ends := renewed.Add(l.ttl - l.ttl/6); l.fresh(cluster) && ends.Before(until) {
			until = ends
		}
	}
	return until
}

// takeLock acquires the Lease of every cluster, and renews each until the returned function releases them.
func (x *execution) takeLock(ctx context.Context) (func(), error) {
	clusters := slices.Sorted(slices.Values(x.plan.Answering()))
	renewing, cancel := context.WithCancel(ctx)
	leases := &leaseSet{renewals: x.Clock.Group()}
	release := func() error {
		cancel()
		_ = leases.renewals.Wait() // failures are reported as events
		return x.unlock(ctx, leases.clusters)
	}
	err := x.takeAll(ctx, renewing, leases, clusters)
	if err == nil {
		err = x.convene(ctx, slices.Sorted(slices.Values(leases.clusters)))
	}
	if err != nil {
		return nil, errors.Join(err, release())
	}
	return func() {
		if err := release(); err != nil {
			x.emit(Event{
				Type: EventNote, Message: fmt.Sprintf("cannot release the deployment lock in every cluster (the lock expires "+
					"automatically in %s): %v", x.LeaseTTL, err),
			})
		}
	}, nil
}

// leaseSet holds the run's Leases and the goroutines that renew them.
type leaseSet struct {
	mu       sync.Mutex
	clusters []string
	renewals *clock.Group
}

func (s *leaseSet) add(cluster string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clusters = append(s.clusters, cluster)
}

// take acquires Leases in parallel, and stops at the first failure.
func (x *execution) take(ctx, renewing context.Context, leases *leaseSet, clusters []string) error {
	group, ctx := x.Clock.GroupWithContext(ctx)
	for _, cluster := range clusters {
		group.Go(func() error {
			sent := x.Now()
			err := x.Leases.Acquire(ctx, cluster, x.Run, func(text string) {
				x.emit(Event{Type: EventNote, Cluster: cluster, Message: text})
			})
			if err != nil {
				return fmt.Errorf("cannot acquire the deployment lock of %s in %s: %w", x.plan.Deployment, cluster, err)
			}
			leases.add(cluster)
			x.lock.extend(cluster, sent) // Acquire may have waited a long time, so renew immediately
			r := &renewal{execution: x, cluster: cluster}
			pause := r.renewLease(renewing)
			own, ended := x.lock.renews(renewing, cluster)
			leases.renewals.Go(func() error { defer ended(); r.renew(own, pause); return nil })
			return nil
		})
	}
	return group.Wait()
}

// renewal renews the Lease of one cluster.
type renewal struct {
	*execution
	cluster string
	failing bool // the current failure was already reported
}

// renew renews three times per Lease duration, and more often after a failure, until the run finishes or loses the lock.
func (r *renewal) renew(ctx context.Context, pause time.Duration) {
	for pause > 0 && r.Clock.Wait(ctx, nil, pause) {
		pause = r.renewLease(ctx)
	}
}

// renewLease returns the delay until the next renewal, or 0 to stop.
func (r *renewal) renewLease(ctx context.Context) time.Duration {
	sent := r.Now()
	err := r.renewOnce(ctx)
	switch {
	case err == nil:
		r.lock.extend(r.cluster, sent)
		r.failing = false
		return r.LeaseTTL / 3
	case ctx.Err() != nil:
		return 0
	case isTaken(err):
		return r.regain(ctx, err)
	}
	if !r.failing {
		r.failing = true
		r.emit(Event{
			Type: EventNote, Cluster: r.cluster, Message: fmt.Sprintf("cannot renew the deployment lock's Lease in %s, retrying: %s",
				r.cluster, reason(err)),
		})
	}
	return r.LeaseTTL / 10
}

// regain tries to get back a Lease that was taken or deleted, as long as the run still has a majority. It returns the delay until the
// next attempt.
func (r *renewal) regain(ctx context.Context, lost error) time.Duration {
	known := !r.lock.has(r.cluster)
	r.lock.lose(r.cluster, lost)
	if r.lock.gone() != nil {
		return 0
	}
	if !known {
		r.emit(Event{
			Type: EventNote, Cluster: r.cluster, Message: fmt.Sprintf("this run lost its Lease in %s. The run continues, because it "+
				"still holds a majority of the deployment lock's Leases. Cause: %s", r.cluster, reason(lost)),
		})
	}
	sent := r.Now()
	if r.Leases.Acquire(ctx, r.cluster, r.Run, func(string) {}) == nil {
		r.lock.extend(r.cluster, sent)
		return r.LeaseTTL / 10 // Acquire may have waited a long time
	}
	return r.LeaseTTL / 3
}

// renewOnce times out early enough for another attempt before the Lease expires.
func (r *renewal) renewOnce(ctx context.Context) error {
	ctx, cancel := r.Clock.WithTimeout(ctx, r.LeaseTTL/3)
	defer cancel()
	return r.Leases.Renew(ctx, r.cluster, r.Run)
}

// isTaken reports whether another run holds the Lease, or it no longer has a holder.
func isTaken(err error) bool {
	var taken interface{ HeldBy() string }
	return errors.As(err, &taken)
}

// unlock runs even after an abort. It works in parallel, so that an unreachable cluster does not delay the others.
func (x *execution) unlock(ctx context.Context, clusters []string) error {
	ctx, cancel := x.Clock.WithTimeout(context.WithoutCancel(ctx), x.LeaseTTL/3)
	defer cancel()
	clusters = slices.DeleteFunc(slices.Clone(clusters), func(c string) bool { return !x.lock.has(c) || x.lock.hasLeft(c) })
	errs := make([]error, len(clusters))
	group := x.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { errs[i] = x.Leases.Release(ctx, cluster, x.Run); return nil })
	}
	_ = group.Wait() // errors are in errs
	return errors.Join(errs...)
}
