package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// LockLender lets a run lend its Leases to a node drain (docs/decisions/drains-and-schedules.md).
type LockLender interface {
	// Offer marks a Lease that holder has as free for one drain. Leases.Renew returns ErrLeaseLent until it is back.
	Offer(ctx context.Context, cluster, holder string) error
}

// ErrLeaseLent is the error of a renewal while a node drain has the run's Lease, or may still take it.
var ErrLeaseLent = errors.New("the Lease is lent to a node drain")

// ErrEvictedReplicaDown matches the error of a run that timed out while a replica was down that a node drain had evicted. The run's own
// change is then not known to be at fault.
var ErrEvictedReplicaDown = errors.New("a node drain has evicted a replica that has not returned")

// loanInterval is how long a run keeps the lock between two loans, so that it progresses.
const loanInterval = time.Minute

// lockLoans is what a run remembers of the drains' turns.
type lockLoans struct {
	mu       sync.Mutex
	isOut    bool
	returned time.Time
	replicas []regions.ReplicaID
}

// lendLockBeforeStep gives the drains one turn before a step that could proceed, and more while it is blocked, perhaps by the drain itself.
// A repair does not wait for a drain. It sets extendsTimeout for as many loans as there are replicas.
func (g disruptionGuard) lendLockBeforeStep(ctx context.Context, v clusterSnapshot, check planner.StepCheck, isBlocked bool,
	extendsTimeout *bool,
) []string {
	loans := g.updatePermit(nil).loans
	mayLend := !check.RestoresService && !g.step.Traits().IsPlannedOutage && !g.policy.ignorePause && (isBlocked || loans == 0)
	missing := g.lendLock(ctx, v, mayLend)
	*extendsTimeout = *extendsTimeout || len(missing) > 0 && loans <= len(g.run.Topology.MemberReplicas())
	return missing
}

// lendLock lets an eviction that lacks only the lock have its turn. The drain finds the deployment as after a crash at this point. It
// returns a wait message until the lock is back, and once more, because v may be older than that.
func (b stepBase) lendLock(ctx context.Context, v clusterSnapshot, mayLend bool) []string {
	x, loans, missing := b.run, &b.run.loans, []string{"a node drain to return the deployment lock"}
	id, isWaiting := evictionNeedingLock(v, x.Now())
	loans.mu.Lock()
	wasOut := loans.isOut
	lends := !wasOut && mayLend && isWaiting && x.Now().Sub(loans.returned) >= loanInterval && x.mayLendLock()
	if wasOut {
		loans.isOut, loans.returned = x.lock.checkHeld() != nil, x.Now()
	} else if lends {
		loans.isOut, loans.replicas = true, append(loans.replicas, id)
	}
	loans.mu.Unlock()
	if lends {
		b.offerLeases(ctx, id)
	} else if !wasOut {
		return nil
	}
	return missing
}

func (b stepBase) offerLeases(ctx context.Context, id regions.ReplicaID) {
	x := b.run
	b.updatePermit(func(p *stepPermit) { p.loans++ })
	b.emitNote("lending the deployment lock to a node drain, which is waiting to evict " + id.String())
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
	return x.runningSteps.Load() == 1 && p.Recovery == nil && len(p.ExcludedRegions)+len(p.RemovedClusters) == 0 &&
		x.lock.checkHeld() == nil
}

func evictionNeedingLock(v clusterSnapshot, now time.Time) (regions.ReplicaID, bool) {
	for _, state := range v.sortedStates() {
		for _, e := range drains.Waiting(state, now) {
			if at := slices.IndexFunc(state.AllPods(), func(p regions.PodState) bool { return p.UID == e.UID }); e.NeedsLock {
				return state.AllPods()[at].ID, true
			}
		}
	}
	return regions.ReplicaID{}, false
}

// discardRenewalsBefore stops all writes until a majority of the Leases has accepted a renewal that was sent after t.
func (l *deploymentLock) discardRenewalsBefore(t time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lentAt, l.validUntil = t, time.Time{}
}

// attributeToDrain marks a timeout that an eviction during the run may have caused. No step is running any more.
func (x *planExecution) attributeToDrain(err error) error {
	v, _ := x.watchCache.latestSnapshot()
	at := slices.IndexFunc(x.loans.replicas, func(id regions.ReplicaID) bool { return !v.replica(id).IsUp() })
	if at < 0 || !errors.As(err, new(waitTimeoutError)) {
		return err
	}
	return hintedError{
		fmt.Errorf("%w (%w)", err, ErrEvictedReplicaDown),
		"uncordon or add a node for " + x.loans.replicas[at].String() + ", then re-run the command",
	}
}

// awaitEvictedReplicas lets a run that has waited for a drain keep its turn. The plan would be refused while that replica is down.
func (x *planExecution) awaitEvictedReplicas(ctx context.Context) {
	if x.Topology.Spec.EvictionWebhook == nil || !x.waitedForLock.Load() || x.plan.Recovery != nil || x.plan.Destroys {
		return
	}
	b := stepBase{run: x, step: planner.Step{ID: "recheck", Summary: "Wait for evicted replicas"}}
	_ = b.pollAllClusters(ctx, x.waitTimeout(), func(_ context.Context, seen clusterSnapshot) error { // the checks judge a timeout
		down := downReplicaReasons(seen)
		if maps.DeleteFunc(down, func(id regions.ReplicaID, _ string) bool { return slices.Contains(x.plan.Down, id) }); len(down) > 0 {
			return pendingError(summarisePending(sortedReasons(down)))
		}
		return nil
	})
}
