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
func (s *Session) Pause(ctx context.Context, on bool) (heard []string, err error) {
	return s.tell(ctx, on, func(_ *Clusters, states []regions.ClusterState) (func(*regions.Control), error) {
		pause := regions.Pause{On: on, By: s.runner().Who, At: s.Now().UTC()}
		if last := regions.Paused(states); last != nil {
			pause.At = regions.SaidAfter(last.At, pause.At)
		}
		return func(c *regions.Control) { c.Pause = &pause }, nil
	})
}

// Approve lets the active run disrupt replicas in regions that await approval. It returns the run ID and the clusters that recorded the
// approval, or no clusters if they are not a majority.
func (s *Session) Approve(ctx context.Context, names []string) (run string, heard []string, err error) {
	heard, err = s.tell(ctx, false, func(w *Clusters, states []regions.ClusterState) (func(*regions.Control), error) {
		for _, name := range names {
			if asked := w.Topology.Spec.Rollout.Approve; !slices.Contains(asked, name) {
				return nil, failure.Advise(failure.Invalid(fmt.Errorf("region %q does not require approval", name)),
					"specify a region listed in rollout.approve")
			}
		}
		if run = underWay(states, s.Now()); run == "" {
			return nil, failure.Advise(failure.Invalid(errors.New("there is no run in progress to approve")),
				"start `quorate apply` first, or run `quorate lock` to see whether a run is active")
		}
		return func(c *regions.Control) {
			c.Approved = maps.Clone(c.Approved)
			for _, name := range names {
				if c.Approved == nil {
					c.Approved = map[string]string{}
				}
				c.Approved[name] = run
			}
		}, nil
	})
	return run, heard, err
}

const clocksApart = time.Minute

// underWay returns the run that holds more Leases than any other, or "".
func underWay(states []regions.ClusterState, now time.Time) string {
	leases := map[string]int{"": 0}
	for _, state := range states {
		if lease := state.Lease; lease != nil && lease.Holder != "" && now.Before(lease.Expires().Add(clocksApart)) {
			leases[lease.Holder]++
		}
	}
	runs := slices.SortedFunc(maps.Keys(leases), func(a, b string) int { return leases[b] - leases[a] })
	if len(runs) > 1 && leases[runs[0]] == leases[runs[1]] {
		return ""
	}
	return runs[0]
}

// tell writes a request to the state ConfigMap of every reachable cluster. It returns the updated clusters if they are a majority, or if
// oneSuffices is set.
func (s *Session) tell(
	ctx context.Context, one bool, what func(*Clusters, []regions.ClusterState) (func(*regions.Control), error),
) (heard []string, err error) {
	w, observed, err := s.Look(ctx, false)
	if err == nil {
		observed = w.withoutEmpty(observed)
		err = w.WrongClusters(observed)
	}
	if err != nil {
		return nil, err
	}
	states := planner.States(observed)
	edit, err := what(w, states)
	if err != nil {
		return nil, errors.Join(err, Silence(observed))
	}
	var told []string
	for _, state := range states {
		if !state.Record.Exists {
			err = errors.Join(err, failure.Advise(failure.Invalid(fmt.Errorf("deployment %s is not installed in %s yet",
				w.Topology.Metadata.Name, state.Cluster)),
				"run `quorate apply` first"))
			continue
		}
		var failed error
		if !s.DryRun {
			failed = recordsPort{w}.Update(ctx, state.Cluster, func(r *regions.Record) error {
				edit(&r.Control)
				return nil
			})
		}
		if failed == nil {
			told = append(told, state.Cluster)
		}
		err = errors.Join(err, failed)
	}
	enough := len(told) > 0 && one || regions.VotesOf(w.Topology, nil).Most(told)
	if enough {
		heard = told
	} else if len(told) > 0 {
		err = errors.Join(err, failure.Advise(failure.Silent(fmt.Errorf("the request must be recorded in a majority of clusters, but "+
			"was recorded only in %s", strings.Join(told, ", "))), "re-run the command when a majority of clusters are reachable. Until "+
			"then, do not rely on the request taking effect"))
	}
	return heard, errors.Join(err, Silence(observed))
}
