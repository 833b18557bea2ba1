package session

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Pause pauses or resumes all runs of a deployment; a paused run neither stops nor adds replicas. It returns the clusters that recorded
// the request, if they suffice: one to pause, a majority to resume. Unreachable clusters are also reported as an error.
func (s *Session) Pause(ctx context.Context, on bool) (recordedIn []string, err error) {
	return s.updateRunControl(ctx, on, func(_ *Clusters, states []regions.ClusterState) (func(*regions.RunControl), error) {
		pause := regions.Pause{On: on, By: s.newRunRecord().User, At: s.Now().UTC()}
		if last := regions.ActivePause(states); last != nil {
			pause.At = regions.TimestampAfter(last.At, pause.At)
		}
		return func(c *regions.RunControl) { c.Pause = &pause }, nil
	})
}

// ApproveRegions lets the active run disrupt replicas in regions that await approval. It returns the run ID and the clusters that
// recorded the approval, or no clusters if they are not a majority.
func (s *Session) ApproveRegions(ctx context.Context, names []string) (run string, recordedIn []string, err error) {
	recordedIn, err = s.updateRunControl(ctx, false, func(w *Clusters, states []regions.ClusterState) (func(*regions.RunControl), error) {
		for _, name := range names {
			if gated := w.Topology.Spec.Rollout.Approve; !slices.Contains(gated, name) {
				return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("region %q does not require approval", name)),
					"specify a region listed in rollout.approve")
			}
		}
		if run = activeRunID(states, s.Now()); run == "" {
			return nil, failure.WithHint(failure.InvalidInput(errors.New("there is no run in progress to approve")),
				"start `quorate apply` first, or run `quorate lock` to see whether a run is active")
		}
		return func(c *regions.RunControl) {
			c.Approved = maps.Clone(c.Approved)
			for _, name := range names {
				if c.Approved == nil {
					c.Approved = map[string]string{}
				}
				c.Approved[name] = run
			}
		}, nil
	})
	return run, recordedIn, err
}

const maxClockSkew = time.Minute

// mayBeHeld reports whether a run may still hold the Lease, allowing for a clock that differs from the holder's.
func mayBeHeld(lease *regions.LeaseState, now time.Time) bool {
	return lease != nil && lease.Holder != "" && now.Before(lease.Expires().Add(maxClockSkew))
}

// activeRunID returns the run that holds more Leases than any other, or "".
func activeRunID(states []regions.ClusterState, now time.Time) string {
	leases := map[string]int{"": 0}
	for _, state := range states {
		if mayBeHeld(state.Lease, now) {
			leases[state.Lease.Holder]++
		}
	}
	runs := slices.SortedFunc(maps.Keys(leases), func(a, b string) int { return leases[b] - leases[a] })
	if len(runs) > 1 && leases[runs[0]] == leases[runs[1]] {
		return ""
	}
	return runs[0]
}

// updateRunControl writes a request to the state ConfigMap of every reachable cluster. It returns the updated clusters if they are a
// majority, or if oneSuffices is set.
func (s *Session) updateRunControl(
	ctx context.Context, oneSuffices bool, prepareEdit func(*Clusters, []regions.ClusterState) (func(*regions.RunControl), error),
) (recordedIn []string, err error) {
	w, observed, err := s.LoadAndObserve(ctx, false)
	if err == nil {
		observed = w.markEmptyClustersUnreachable(observed)
		err = w.VerifyClusterIdentities(observed)
	}
	if err != nil {
		return nil, err
	}
	states := planner.ReachableStates(observed)
	edit, err := prepareEdit(w, states)
	if err != nil {
		return nil, errors.Join(err, UnreachableError(observed))
	}
	var updated []string
	for _, state := range states {
		if !state.Stored.Exists {
			err = errors.Join(err, failure.WithHint(failure.InvalidInput(fmt.Errorf("deployment %s is not installed in %s yet",
				w.Topology.Metadata.Name, state.Cluster)),
				"run `quorate apply` first"))
			continue
		}
		var failed error
		if !s.DryRun {
			failed = stateConfigMapPort{w}.Update(ctx, state.Cluster, func(r *regions.StateConfigMap) error {
				edit(&r.Control)
				return nil
			})
		}
		if failed == nil {
			updated = append(updated, state.Cluster)
		}
		err = errors.Join(err, failed)
	}
	enough := len(updated) > 0 && oneSuffices || regions.NewStateQuorum(w.Topology, nil).IsMajority(updated)
	if enough {
		recordedIn = updated
	} else if len(updated) > 0 {
		err = errors.Join(err, failure.WithHint(failure.UnreachableClusters(fmt.Errorf("the request must be recorded in a majority of "+
			"clusters, but "+
			"was recorded only in %s", strings.Join(updated, ", "))), "re-run the command when a majority of clusters are reachable. "+
			"Until "+
			"then, do not rely on the request taking effect"))
	}
	return recordedIn, errors.Join(err, UnreachableError(observed))
}
