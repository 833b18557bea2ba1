package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner/clock"
)

// renewalHandle stops the renewal of one Lease.
type renewalHandle struct {
	stop context.CancelFunc
	done chan struct{}
}

// leaseRetirement is the state that the lock needs to drop a removed cluster during a run.
type leaseRetirement struct {
	renewals map[string]renewalHandle
	removed  map[string]bool
}

func newLeaseRetirement() leaseRetirement {
	return leaseRetirement{map[string]renewalHandle{}, map[string]bool{}}
}

// registerRenewal returns the context for renewing one Lease, and a function to call when the renewal has stopped.
func (l *deploymentLock) registerRenewal(ctx context.Context, cluster string) (leaseCtx context.Context, done func()) {
	leaseCtx, stop := context.WithCancel(ctx)
	r := renewalHandle{stop, make(chan struct{})}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.renewals[cluster] = r
	return leaseCtx, func() { stop(); close(r.done) }
}

// requireOutsideLockQuorum fails if the cluster may still be in the lock quorum. Without its Lease, later runs might not get a majority.
func (l *deploymentLock) requireOutsideLockQuorum(cluster string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.quorum
	if l.epoch == 0 || !e.Open && !slices.Contains(e.Voters, cluster) && !slices.Contains(e.PreviousVoters, cluster) {
		return nil
	}
	return fmt.Errorf("cannot confirm that the deployment lock no longer depends on cluster %s. To confirm that, this run needs the "+
		"lock's Lease in every other cluster. Check the Leases with `quorate lock`, then re-run the command", cluster)
}

// retireLease stops using a removed cluster's Lease. When it returns, nothing renews or reacquires that Lease.
func (l *deploymentLock) retireLease(ctx context.Context, c *clock.Clock, cluster string) {
	l.mu.Lock()
	r, renewed := l.renewals[cluster]
	l.removed[cluster] = true
	l.mu.Unlock()
	if renewed {
		r.stop()
		c.Wait(ctx, r.done, clock.Forever)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.renewed, cluster)
}

func (l *deploymentLock) isLeaseRetired(cluster string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.removed[cluster]
}
