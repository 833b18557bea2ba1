package rollout

import (
	"context"
	"errors"
	"slices"
	"time"

	"quorate.dev/quorate/internal/drains"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// LockLender lets a run lend its Leases to a node drain (decision 50).
type LockLender interface {
	// Offer marks a Lease that holder has as free for one drain. Leases.Renew returns ErrLeaseLent until it is back.
	Offer(ctx context.Context, cluster, holder string) error
}

// ErrLeaseLent is the error of a renewal while a node drain has the run's Lease, or may still take it.
var ErrLeaseLent = errors.New("the Lease is lent to a node drain")

// lendLockBeforeStep gives the drains one turn before a step that could proceed, and one per replica while it is blocked, perhaps by the
// drain itself. A repair does not wait for a drain.
func (g disruptionGuard) lendLockBeforeStep(ctx context.Context, v clusterSnapshot, check planner.StepCheck, blockers []string, lent *bool,
) []string {
	switch {
	case check.RestoresService || g.step.Traits().Calm || g.policy.ignorePause:
		return g.lendLock(ctx, v, 0, lent)
	case len(blockers) > 0:
		return g.lendLock(ctx, v, len(g.run.Topology.MemberReplicas()), lent)
	}
	return g.lendLock(ctx, v, 1, lent)
}

// lendLock lets an eviction that lacks only the lock have its turn, unless the step has lent the lock so many times. The drain finds the
// deployment as after a crash at this point. lendLock sets lent, and returns a wait message until the lock is back.
func (b stepBase) lendLock(ctx context.Context, v clusterSnapshot, limit int, lent *bool) []string {
	x := b.run
	if !x.lock.isLent() {
		pod := evictionNeedingLock(v, x.Now())
		if pod == "" || !x.mayLendLock() || b.updatePermit(nil).loans >= limit {
			return nil
		}
		*lent = true
		b.offerLeases(ctx, pod)
	}
	return []string{"a node drain to return the deployment lock"}
}

func (b stepBase) offerLeases(ctx context.Context, pod string) {
	x := b.run
	b.updatePermit(func(p *stepPermit) { p.loans++ })
	b.emitNote("lending the deployment lock to a node drain, which is waiting to evict " + pod)
	x.history.waitForStepRecorded(b.step.ID)
	x.releaseEvictionBlock(ctx)
	x.lock.discardRenewalsBefore(x.Now().Add(time.Hour))
	group := x.Clock.Group()
	for _, cluster := range x.clustersToLock() {
		group.Go(func() error { return x.Lender.Offer(ctx, cluster, x.Run) })
	}
	_ = group.Wait() // a drain that gets no majority returns its Leases
	x.lock.discardRenewalsBefore(x.Now())
}

// mayLendLock is false if another step may write, or if the run holds the lock by rules that a drain does not follow.
func (x *planExecution) mayLendLock() bool {
	p := x.plan
	return x.Lender != nil && x.runningSteps.Load() == 1 && p.Recovery == nil && len(p.Without)+len(p.Leavers) == 0 &&
		x.lock.checkHeld() == nil
}

func evictionNeedingLock(v clusterSnapshot, now time.Time) string {
	for _, state := range v.sortedStates() {
		waiting := drains.Waiting(state, now)
		if at := slices.IndexFunc(waiting, func(e regions.WaitingEviction) bool { return e.NeedsLock }); at >= 0 {
			return state.Cluster + "/" + waiting[at].Pod
		}
	}
	return ""
}

// discardRenewalsBefore stops all writes until a majority of the Leases has accepted a renewal that was sent after t.
func (l *deploymentLock) discardRenewalsBefore(t time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lentAt, l.validUntil, l.awaitsReturn = t, time.Time{}, true
}

// isLent reports whether the lock was lent at the previous call. A caller whose read preceded the lock's return therefore reads again.
func (l *deploymentLock) isLent() bool {
	isBack := l.checkHeld() == nil
	l.mu.Lock()
	defer l.mu.Unlock()
	was := l.awaitsReturn
	l.awaitsReturn = was && !isBack
	return was
}
