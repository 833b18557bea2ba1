package fleet

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Observe is a consistent read of the current state.
func (r *run) Observe(ctx context.Context, cluster string) (regions.ClusterState, error) {
	if err := r.pause(ctx, r.latency()); err != nil {
		return regions.ClusterState{}, err
	}
	state, err := r.read(cluster)
	if err != nil {
		return state, errors.Join(err, r.pause(ctx, time.Second))
	}
	return state, r.pause(ctx, r.latency())
}

func (r *run) read(cluster string) (regions.ClusterState, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.clusters[cluster]
	switch {
	case r.dead:
		return regions.ClusterState{}, errCrash
	case c.silent:
		return regions.ClusterState{}, c.unreachable()
	}
	return c.state(), nil
}

// Watch delivers states with a delay, and coalesces intermediate changes.
func (r *run) Watch(ctx context.Context, cluster string) <-chan rollout.Snapshot {
	out, wake := make(chan rollout.Snapshot, 1), make(chan struct{}, 1)
	wake <- struct{}{}
	r.do(func() {
		c := r.clusters[cluster]
		c.watchers = append(c.watchers, wake)
	})
	r.clock.Go(func() {
		defer close(out)
		for r.clock.Wait(ctx, wake, clock.Forever) {
			state, err := r.read(cluster)
			if cluster == r.mistaken {
				state.StatefulSets, state.Pods = nil, nil
			}
			lag := time.Duration(0)
			r.look(func() {
				// only the state ConfigMap shows which PVCs were left in place
				if lag = r.some(r.opts.watchLag); len(state.Record.Left) > 0 {
					state.Claims = r.clusters[cluster].claimStates()
				}
			})
			state.Record, state.Lease, state.Authority, state.Certificates = regions.Record{}, nil, nil, nil // these are not watched
			state.MemberList, state.Kept, state.Claims = nil, nil, withoutEvents(state.Claims)
			if r.pause(ctx, lag) != nil {
				return
			}
			select {
			case <-out: // drop the snapshot that was not received yet
			default:
			}
			out <- rollout.Snapshot{State: state, Err: err}
		}
	})
	return out
}

// Lookup queries the simulated DNS server.
func (r *run) Lookup(ctx context.Context, name string) ([]string, error) {
	if err := r.pause(ctx, time.Millisecond); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if ip := r.database.published[name]; ip != "" {
		return r.opts.stack.published(ip), nil
	}
	return nil, nil
}
