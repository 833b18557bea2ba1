package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner/clock"
)

// renewing stops the renewal of one Lease.
type renewing struct {
	stop  context.CancelFunc
	ended chan struct{}
}

// leaving is the state that the lock needs to drop a removed cluster during a run.
type leaving struct {
	renewals map[string]renewing
	left     map[string]bool
}

func newLeaving() leaving { return leaving{map[string]renewing{}, map[string]bool{}} }

// renews returns the context for renewing one Lease, and a function to call when the renewal has stopped.
func (l *lock) renews(ctx context.Context, cluster string) (own context.Context, ended func()) {
	own, stop := context.WithCancel(ctx)
	r := renewing{stop, make(chan struct{})}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.renewals[cluster] = r
	return own, func() { stop(); close(r.ended) }
}

// doesWithout fails if the cluster may still be in the lock quorum. Without its Lease, later runs might not get a majority.
func (l *lock) doesWithout(cluster string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.electorate
	if l.number == 0 || !e.Open && !slices.Contains(e.Voters, cluster) && !slices.Contains(e.Former, cluster) {
		return nil
	}
	return fmt.Errorf("cannot confirm that the deployment lock no longer depends on cluster %s. To confirm that, this run needs the "+
		"lock's Lease in every other cluster. Check the Leases with `quorate lock`, then re-run the command", cluster)
}

// letGo stops using a removed cluster's Lease. When it returns, nothing renews or reacquires that Lease.
func (l *lock) letGo(ctx context.Context, c *clock.Clock, cluster string) {
	l.mu.Lock()
	r, renewed := l.renewals[cluster]
	l.left[cluster] = true
	l.mu.Unlock()
	if renewed {
		r.stop()
		c.Wait(ctx, r.ended, clock.Forever)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.renewed, cluster)
}

func (l *lock) hasLeft(cluster string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.left[cluster]
}
