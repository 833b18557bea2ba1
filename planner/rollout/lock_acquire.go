package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
)

// acquireAllLeases acquires the first Lease by name on its own, so that only one of two competing runs proceeds. It acquires the rest in
// parallel, so that it waits only once for a crashed run's Leases to expire.
//
// A live run holds a majority. The holder of a single Lease is ignored, because anyone with write access to one namespace could hold that
// Lease forever.
func (x *planExecution) acquireAllLeases(ctx, renewCtx context.Context, leases *acquiredLeases, clusters []string) error {
	first := min(1, len(clusters))
	err := x.acquireLeases(ctx, renewCtx, leases, clusters[:first])
	if err == nil {
		err = x.acquireLeases(ctx, renewCtx, leases, clusters[first:])
	}
	stray := x.findStrayLease(ctx, err, clusters)
	if stray == "" {
		return err
	}
	rest := slices.DeleteFunc(slices.Clone(clusters), func(c string) bool { return c == stray || slices.Contains(leases.clusters, c) })
	if retryErr := x.acquireLeases(ctx, renewCtx, leases, rest); retryErr != nil {
		return errors.Join(err, retryErr)
	}
	x.lock.skipLease(stray, err)
	x.emitEvent(Event{
		Type: EventNote, Cluster: stray, Message: fmt.Sprintf("another run holds the deployment lock's Lease in %s, but in no other "+
			"cluster. This run ignores that Lease and continues with the other clusters' Leases. Details: %s", stray,
			describeClusterError(err)),
	})
	return nil
}

// findStrayLease returns the cluster whose Lease holder holds no other Lease, or "".
func (x *planExecution) findStrayLease(ctx context.Context, denied error, clusters []string) string {
	var taken interface{ HeldBy() string }
	if !errors.As(denied, &taken) || ctx.Err() != nil {
		return ""
	}
	seen := x.observeReachable(ctx, clusters)
	var heldIn []string
	for _, cluster := range clusters {
		if lease := seen.states[cluster].Lease; seen.errs[cluster] != nil || lease != nil &&
			cmp.Or(lease.Holder, lease.Drain) == taken.HeldBy() {
			heldIn = append(heldIn, cluster)
		}
	}
	if len(heldIn) != 1 || len(clusters) <= 2 {
		return ""
	}
	return heldIn[0]
}
