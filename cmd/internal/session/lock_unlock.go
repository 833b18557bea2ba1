package session

import (
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const (
	// leaseRenewalWindow is slightly longer than a live run's renewal interval.
	leaseRenewalWindow = leaseTTL/3 + 2*time.Second
	unlockPollInterval = 3 * time.Second
)

// Unlock releases the Leases of a crashed run and returns the affected clusters. It fails if the run renews them meanwhile, because a
// live run would keep writing for a while.
func (s *Session) Unlock(ctx context.Context, run string) (clusters []string, err error) {
	w, observed, err := s.LoadAndObserve(ctx, false)
	if err != nil {
		return nil, err
	}
	observed = w.markEmptyClustersUnreachable(observed)
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return nil, err
	}
	locked := clustersLockedBy(observed, run)
	if len(locked) == 0 {
		return nil, errors.Join(failure.WithHint(failure.InvalidInput(fmt.Errorf("run %s does not hold the lock in any reachable "+
			"cluster", run)),
			"run `quorate lock` to see the current lock holder"), UnreachableError(observed))
	}
	if !s.HasLocalRunExited(w.Topology.Metadata.Name, run) {
		fmt.Fprintf(s.Narration, "waiting %s to check whether run %s is still renewing its lock\n", leaseRenewalWindow, run)
		if err := w.verifyLeasesNotRenewed(ctx, locked, run); err != nil {
			return nil, err
		}
	}
	port := leasesPort{w, leaseOptions{ttl: leaseTTL}}
	for _, state := range locked {
		if s.DryRun {
			clusters = append(clusters, state.Cluster)
			continue
		}
		if failed := port.Release(ctx, state.Cluster, run); failed != nil {
			err = errors.Join(err, fmt.Errorf("cannot release the lock in %s: %w", state.Cluster, failed))
			continue
		}
		clusters = append(clusters, state.Cluster)
	}
	return clusters, errors.Join(err, UnreachableError(observed))
}

func clustersLockedBy(observed []planner.Observation, run string) []regions.ClusterState {
	var out []regions.ClusterState
	for _, state := range planner.ReachableStates(observed) {
		if state.Lease != nil && state.Lease.Holder == run && run != "" {
			out = append(out, state)
		}
	}
	return out
}

func (w *Clusters) verifyLeasesNotRenewed(ctx context.Context, locked []regions.ClusterState, run string) error {
	before := map[string]time.Time{}
	for _, state := range locked {
		if state.Lease.Drain != "" { // the run does not renew it meanwhile
			return failure.WithHint(fmt.Errorf("cannot tell whether run %s is active, because it has lent the lock to a node drain", run),
				"re-run the command later. If the run has crashed, its lock expires by itself")
		}
		before[state.Cluster] = state.Lease.RenewTime
	}
	tick := time.NewTicker(unlockPollInterval)
	defer tick.Stop()
	for began := time.Now(); time.Since(began) < leaseRenewalWindow; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		observed, err := w.Observe(ctx, false)
		if err != nil {
			return err
		}
		for _, state := range clustersLockedBy(observed, run) {
			if state.Lease.RenewTime.After(before[state.Cluster]) {
				return failure.WithHint(&kube.LeaseHeldError{
					Cluster: state.Cluster, Lease: state.Namespace + "/" + regions.StateConfigMapName(w.Topology.Metadata.Name),
					Holder: run, Info: state.Lease.HolderInfo, Expires: w.Now().Add(leaseTTL),
				}, "the run that holds the lock is still active. Interrupt its process, or wait for it to finish")
			}
		}
	}
	return nil
}
