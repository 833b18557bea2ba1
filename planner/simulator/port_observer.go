package simulator

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Observe is a consistent read of the current state.
func (r *simulatedRun) Observe(ctx context.Context, cluster string) (regions.ClusterState, error) {
	if err := r.sim.sleepUnlocked(ctx, r.randomLatency()); err != nil {
		return regions.ClusterState{}, err
	}
	state, err := r.readClusterState(cluster)
	if err != nil {
		return state, errors.Join(err, r.sim.sleepUnlocked(ctx, time.Second))
	}
	return state, r.sim.sleepUnlocked(ctx, r.randomLatency())
}

func (r *simulatedRun) readClusterState(cluster string) (regions.ClusterState, error) {
	r.sim.mu.Lock()
	defer r.sim.mu.Unlock()
	c := r.sim.clusters[cluster]
	switch {
	case r.crashed:
		return regions.ClusterState{}, errProcessCrashed
	case c.apiUnreachable:
		return regions.ClusterState{}, c.newUnreachableError()
	}
	return c.observedState(), nil
}

// Watch delivers states with a delay, and coalesces intermediate changes.
func (r *simulatedRun) Watch(ctx context.Context, cluster string) <-chan rollout.Snapshot {
	out, wake := make(chan rollout.Snapshot, 1), make(chan struct{}, 1)
	wake <- struct{}{}
	r.sim.mutateLocked(func() {
		c := r.sim.clusters[cluster]
		c.watchers = append(c.watchers, wake)
	})
	r.sim.clock.Go(func() {
		defer close(out)
		for r.sim.clock.Wait(ctx, wake, clock.Forever) {
			state, err := r.readClusterState(cluster)
			if cluster == r.misroutedWatch {
				state.StatefulSets, state.Pods = nil, nil
			}
			lag := time.Duration(0)
			r.sim.readLocked(func() {
				// only the state ConfigMap shows which PVCs were left in place
				if lag = r.sim.randomDelay(r.sim.opts.watchLag); len(state.Stored.RetainedInPlace) > 0 {
					state.PVCs = r.sim.clusters[cluster].pvcStates()
				}
			})
			// these are not watched
			state.Stored, state.Lease, state.DNSServer, state.Certificates = regions.StateConfigMap{}, nil, nil, nil
			state.Webhook, state.Schedules = nil, nil
			state.MemberList, state.RetainedPVCs, state.PVCs = nil, nil, withoutResizeEvents(state.PVCs)
			if r.sim.sleepUnlocked(ctx, lag) != nil {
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
func (r *simulatedRun) Lookup(ctx context.Context, name string) ([]string, error) {
	if err := r.sim.sleepUnlocked(ctx, time.Millisecond); err != nil {
		return nil, err
	}
	r.sim.mu.Lock()
	defer r.sim.mu.Unlock()
	if r.sim.topology.MayHaveLoadBalancers() {
		return r.sim.network.dnsAnswer(r.sim.network.replicaNamed(name), "", 0), nil
	}
	if ip := r.sim.database.dnsRecords[name]; ip != "" && !r.sim.database.staleDNS.lacksName(name) {
		return r.sim.opts.ipFamilies.publishedIPs(ip), nil
	}
	return nil, nil
}
