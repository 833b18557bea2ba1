package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// takeAll acquires the first Lease by name on its own, so that only one of two competing runs proceeds. It acquires the rest in parallel,
// so that it waits only once for a crashed run's Leases to expire.
//
// A live run holds a majority. The holder of a single Lease is ignored, because anyone with write access to one namespace could hold that
// Lease forever.
func (x *execution) takeAll(ctx, renewing context.Context, leases *leaseSet, clusters []string) error {
	first := min(1, len(clusters))
	err := x.take(ctx, renewing, leases, clusters[:first])
	if err == nil {
		err = x.take(ctx, renewing, leases, clusters[first:])
	}
	squatted := x.loneLease(ctx, err, clusters)
	if squatted == "" {
		return err
	}
	rest := slices.DeleteFunc(slices.Clone(clusters), func(c string) bool { return c == squatted || slices.Contains(leases.clusters, c) })
	if again := x.take(ctx, renewing, leases, rest); again != nil {
		return errors.Join(err, again)
	}
	x.lock.leave(squatted, err)
	x.emit(Event{
		Type: EventNote, Cluster: squatted, Message: fmt.Sprintf("another run holds the deployment lock's Lease in %s, but in no other "+
			"cluster. This run ignores that Lease and continues with the other clusters' Leases. Details: %s", squatted, reason(err)),
	})
	return nil
}

// loneLease returns the cluster whose Lease holder holds no other Lease, or "".
func (x *execution) loneLease(ctx context.Context, denied error, clusters []string) string {
	var taken interface{ HeldBy() string }
	if !errors.As(denied, &taken) || ctx.Err() != nil {
		return ""
	}
	seen := x.observeAll(ctx, clusters)
	var by []string
	for _, cluster := range clusters {
		if lease := seen.states[cluster].Lease; seen.errs[cluster] != nil || lease != nil && lease.Holder == taken.HeldBy() {
			by = append(by, cluster)
		}
	}
	if len(by) != 1 || len(clusters) <= 2 {
		return ""
	}
	return by[0]
}
