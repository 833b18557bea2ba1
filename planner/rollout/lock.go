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

// deploymentLock consists of one Lease per cluster. The run may write while it holds a majority of the Leases of the lock quorum. A Lease
// counts from before its renewal was sent, and is treated as expired a sixth of its duration early, so that a permitted write lands
// before another run can acquire it.
type deploymentLock struct {
	now func() time.Time
	ttl time.Duration

	mu         sync.Mutex
	quorum     regions.EffectiveLockQuorum
	epoch      int                  // 0 if the run has none
	renewed    map[string]time.Time // cluster → when the last successful renewal was sent
	lostLeases map[string]error     // Leases that another run took or that were deleted
	lostErr    error                // set once the lock is permanently lost
	validUntil time.Time            // the lock is certainly held until then, unless a Lease is lost
	lentAt     time.Time            // earlier renewals do not count
	unanimous  bool                 // every Lease of the lock quorum is needed
	leaseRetirement
}

func newDeploymentLock(now func() time.Time, ttl time.Duration) *deploymentLock {
	return &deploymentLock{
		now: now, ttl: ttl, renewed: map[string]time.Time{}, lostLeases: map[string]error{},
		leaseRetirement: newLeaseRetirement(),
	}
}

func (l *deploymentLock) setQuorum(e regions.EffectiveLockQuorum, epoch int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.quorum, l.epoch, l.validUntil = e, epoch, time.Time{}
}

func (l *deploymentLock) currentEpoch() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.epoch
}

func (l *deploymentLock) recordRenewal(cluster string, sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.renewed[cluster] = sent
	delete(l.lostLeases, cluster)
}

// recordLeaseLost marks the whole lock as lost once the remaining Leases are no majority, since another run may have held it.
func (l *deploymentLock) recordLeaseLost(cluster string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lostLeases[cluster] = err
	delete(l.renewed, cluster)
	l.validUntil = time.Time{}
	if l.lostErr == nil && !l.isHeldBy(func(c string) bool { return l.lostLeases[c] == nil }) {
		l.lostErr = errors.Join(slices.Collect(maps.Values(l.lostLeases))...)
	}
}

// skipLease records a Lease that this run proceeds without.
func (l *deploymentLock) skipLease(cluster string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lostLeases[cluster] = err
}

// markLost is permanent.
func (l *deploymentLock) markLost(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lostErr = cmp.Or(l.lostErr, err)
}

// holdsLease reports whether the run holds a cluster's Lease, as far as it knows.
func (l *deploymentLock) holdsLease(cluster string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lostLeases[cluster] == nil
}

// checkNotLost returns an error if the lock is permanently lost.
func (l *deploymentLock) checkNotLost() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lostErr == nil {
		return nil
	}
	return fmt.Errorf("this run lost the deployment lock and makes no further changes: %w", l.lostErr)
}

// checkHeld returns why the run may not write now. Overdue renewals yield a pendingError, since the next one may succeed. A lost majority
// is fatal.
func (l *deploymentLock) checkHeld() error {
	if err := l.checkNotLost(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.now().Before(l.validUntil) {
		return nil
	}
	if l.isHeldBy(l.isLeaseFresh) {
		l.validUntil = l.earliestExpiry()
		return nil
	}
	var stale []string
	for _, cluster := range slices.Sorted(maps.Keys(l.renewed)) {
		if !l.isLeaseFresh(cluster) {
			stale = append(stale, fmt.Sprintf("%s (last renewed %s ago)", cluster, l.now().Sub(l.renewed[cluster]).Round(time.Second)))
		}
	}
	return pendingError("this run to renew its deployment lock in a majority of regions. Lease renewal is overdue in " +
		strings.Join(stale, ", "))
}

func (l *deploymentLock) isLeaseFresh(cluster string) bool {
	renewed, has := l.renewed[cluster]
	return has && !renewed.Before(l.lentAt) && l.now().Sub(renewed) < l.ttl-l.ttl/6
}

// earliestExpiry returns when the first of the fresh Leases becomes stale.
func (l *deploymentLock) earliestExpiry() time.Time {
	until := l.now().Add(l.ttl)
	for cluster, renewed := range l.renewed {
		if expires := renewed.Add(l.ttl - l.ttl/6); l.isLeaseFresh(cluster) && expires.Before(until) {
			until = expires
		}
	}
	return until
}

// acquireLock acquires the Lease of every cluster, and renews each until the returned function releases them.
func (x *planExecution) acquireLock(ctx context.Context) (func(), error) {
	clusters := x.clustersToLock()
	renewCtx, cancel := context.WithCancel(ctx)
	leases := &acquiredLeases{renewals: x.Clock.Group()}
	release := func() error {
		cancel()
		_ = leases.renewals.Wait() // failures are reported as events
		return x.releaseLeases(ctx, leases.clusters)
	}
	err := x.acquireAllLeases(ctx, renewCtx, leases, clusters)
	if err == nil {
		err = x.establishEpoch(ctx, slices.Sorted(slices.Values(leases.clusters)))
	}
	if err != nil {
		return nil, errors.Join(err, release())
	}
	return func() {
		if err := release(); err != nil {
			x.emitEvent(Event{
				Type: EventNote, Message: fmt.Sprintf("cannot release the deployment lock in every cluster (the lock expires "+
					"automatically in %s): %v", x.LeaseTTL, err),
			})
		}
	}, nil
}

// acquiredLeases holds the run's Leases and the goroutines that renew them.
type acquiredLeases struct {
	mu       sync.Mutex
	clusters []string
	renewals *clock.Group
}

func (s *acquiredLeases) add(cluster string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clusters = append(s.clusters, cluster)
}

// acquireLeases acquires Leases in parallel, and stops at the first failure.
func (x *planExecution) acquireLeases(ctx, renewCtx context.Context, leases *acquiredLeases, clusters []string) error {
	group, ctx := x.Clock.GroupWithContext(ctx)
	for _, cluster := range clusters {
		group.Go(func() error {
			sent := x.Now()
			err := x.Leases.Acquire(ctx, cluster, x.Run, func(text string) {
				x.waitedForLock.Store(true)
				x.emitEvent(Event{Type: EventNote, Cluster: cluster, Message: text})
			})
			if err != nil {
				return fmt.Errorf("cannot acquire the deployment lock of %s in %s: %w", x.plan.Deployment, cluster, err)
			}
			leases.add(cluster)
			x.lock.recordRenewal(cluster, sent) // Acquire may have waited a long time, so renew immediately
			r := &leaseRenewer{planExecution: x, cluster: cluster}
			delay := r.renewLease(renewCtx)
			leaseCtx, done := x.lock.registerRenewal(renewCtx, cluster)
			leases.renewals.Go(func() error { defer done(); r.renewLoop(leaseCtx, delay); return nil })
			return nil
		})
	}
	return group.Wait()
}

// leaseRenewer renews the Lease of one cluster.
type leaseRenewer struct {
	*planExecution
	cluster string
	failing bool // the current failure was already reported
}

// renewLoop renews three times per Lease duration, and more often after a failure, until the run finishes or loses the lock.
func (r *leaseRenewer) renewLoop(ctx context.Context, delay time.Duration) {
	for delay > 0 && r.Clock.Wait(ctx, nil, delay) {
		delay = r.renewLease(ctx)
	}
}

// renewLease returns the delay until the next renewal, or 0 to stop.
func (r *leaseRenewer) renewLease(ctx context.Context) time.Duration {
	sent := r.Now()
	err := r.sendRenewal(ctx)
	switch {
	case err == nil:
		r.lock.recordRenewal(r.cluster, sent)
		r.failing = false
		return r.LeaseTTL / 3
	case ctx.Err() != nil:
		return 0
	case errors.Is(err, ErrLeaseLent):
		return r.LeaseTTL / 10
	case isLeaseLostError(err):
		return r.reacquireLease(ctx, err)
	}
	if !r.failing {
		r.failing = true
		r.emitEvent(Event{
			Type: EventNote, Cluster: r.cluster, Message: fmt.Sprintf("cannot renew the deployment lock's Lease in %s, retrying: %s",
				r.cluster, describeClusterError(err)),
		})
	}
	return r.LeaseTTL / 10
}

// reacquireLease tries to get back a Lease that was taken or deleted, as long as the run still has a majority. It returns the delay until
// the next attempt.
func (r *leaseRenewer) reacquireLease(ctx context.Context, lost error) time.Duration {
	known := !r.lock.holdsLease(r.cluster)
	r.lock.recordLeaseLost(r.cluster, lost)
	if r.lock.checkNotLost() != nil {
		return 0
	}
	if !known {
		r.emitEvent(Event{
			Type: EventNote, Cluster: r.cluster, Message: fmt.Sprintf("this run lost its Lease in %s. The run continues, because it "+
				"still holds a majority of the deployment lock's Leases. Cause: %s", r.cluster, describeClusterError(lost)),
		})
	}
	sent := r.Now()
	if r.Leases.Acquire(ctx, r.cluster, r.Run, func(string) {}) == nil {
		r.lock.recordRenewal(r.cluster, sent)
		return r.LeaseTTL / 10 // Acquire may have waited a long time
	}
	return r.LeaseTTL / 3
}

// sendRenewal times out early enough for another attempt before the Lease expires.
func (r *leaseRenewer) sendRenewal(ctx context.Context) error {
	ctx, cancel := r.Clock.WithTimeout(ctx, r.LeaseTTL/3)
	defer cancel()
	return r.Leases.Renew(ctx, r.cluster, r.Run)
}

// isLeaseLostError reports whether another run holds the Lease, or it no longer has a holder.
func isLeaseLostError(err error) bool {
	var taken interface{ HeldBy() string }
	return errors.As(err, &taken)
}

// releaseLeases runs even after an abort. It works in parallel, so that an unreachable cluster does not delay the others.
func (x *planExecution) releaseLeases(ctx context.Context, clusters []string) error {
	ctx, cancel := x.Clock.WithTimeout(context.WithoutCancel(ctx), x.LeaseTTL/3)
	defer cancel()
	clusters = slices.DeleteFunc(slices.Clone(clusters), func(c string) bool { return !x.lock.holdsLease(c) || x.lock.isLeaseRetired(c) })
	errs := make([]error, len(clusters))
	group := x.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { errs[i] = x.Leases.Release(ctx, cluster, x.Run); return nil })
	}
	_ = group.Wait() // errors are in errs
	return errors.Join(errs...)
}
