package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

// fleet is the live picture of all clusters, fed by watches.
type fleet struct {
	mu      sync.Mutex
	newest  view          // others may be reading it: see lent
	lent    bool          // somebody reads the newest picture, so the next change must replace it
	changed chan struct{} // closed and replaced on every change
	outages outages
}

// view is one look at all clusters.
type view struct {
	states map[string]regions.ClusterState
	errs   map[string]error       // clusters that did not answer, or lost their watch
	sorted []regions.ClusterState // the states by the clusters' names; nil: not sorted yet
}

func newFleet() *fleet {
	return &fleet{newest: emptyView(), changed: make(chan struct{}), outages: outages{first: map[string]outage{}}}
}

// follow starts a watch of every cluster; the returned function waits for their end.
func (f *fleet) follow(ctx context.Context, ports Ports, clusters []string) func() {
	group := ports.Clock.Group()
	for _, cluster := range clusters {
		group.Go(func() error {
			snapshots := ports.Observer.Watch(ctx, cluster)
			for {
				snapshot, open := clock.Receive(ports.Clock, snapshots)
				if !open {
					return nil
				}
				f.update(cluster, snapshot, ports.Now())
			}
		})
	}
	return func() { _ = group.Wait() } // watches end without errors
}

func (f *fleet) update(cluster string, s Snapshot, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lent {
		f.newest, f.lent = view{states: maps.Clone(f.newest.states), errs: maps.Clone(f.newest.errs)}, false
	}
	if err := f.outages.settle(cluster, s.Err, now); err != nil {
		f.newest.errs[cluster] = err
	} else {
		delete(f.newest.errs, cluster)
		f.newest.states[cluster] = s.State
	}
	f.wake()
}

// wake makes all waits look again. The caller has locked mu.
func (f *fleet) wake() {
	close(f.changed)
	f.changed = make(chan struct{})
}

// wakeAtStop makes all waits look again once somebody asks to stop, since some can end then.
func (x *execution) wakeAtStop(ctx context.Context) {
	for !x.stopping(ctx) {
		x.Clock.Wait(ctx, x.Stop, time.Hour)
	}
	x.fleet.mu.Lock()
	defer x.fleet.mu.Unlock()
	x.fleet.wake()
}

// look is the newest picture, and a channel that is closed when there is a newer one.
func (f *fleet) look() (view, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.lent {
		f.newest, f.lent = f.newest.inOrder(), true
	}
	return f.newest, f.changed
}

// observeAll reads every cluster now, all at once and consistently. If one fails, the others are still read.
func (p Ports) observeAll(ctx context.Context, clusters []string) view {
	states := make([]regions.ClusterState, len(clusters))
	errs := make([]error, len(clusters))
	group := p.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error {
			states[i], errs[i] = p.Observer.Observe(ctx, cluster)
			return nil
		})
	}
	_ = group.Wait() // each goroutine fills its own slot
	v := view{states: make(map[string]regions.ClusterState, len(clusters)), errs: map[string]error{}}
	for i, cluster := range clusters {
		if errs[i] != nil {
			v.errs[cluster] = errs[i]
			continue
		}
		v.states[cluster] = states[i]
	}
	return v.inOrder()
}

func emptyView() view {
	return view{states: map[string]regions.ClusterState{}, errs: map[string]error{}}
}

// inOrder returns the view with its states sorted, so that all need not sort them each time.
func (v view) inOrder() view {
	v.sorted = v.all()
	return v
}

// all returns the states in the order of the clusters' names. They must not be changed.
func (v view) all() []regions.ClusterState {
	if v.sorted != nil {
		return v.sorted
	}
	out := make([]regions.ClusterState, 0, len(v.states))
	for _, cluster := range slices.Sorted(maps.Keys(v.states)) {
		out = append(out, v.states[cluster])
	}
	return out
}

// versions are the resource versions up to which each cluster was seen.
func (v view) versions() map[string]map[string]string {
	out := map[string]map[string]string{}
	for cluster, state := range v.states {
		out[cluster] = state.Seen
	}
	return out
}

// silent says which clusters did not answer.
func (v view) silent(clusters []string) []string {
	var out []string
	for _, cluster := range clusters {
		if err := v.errs[cluster]; err != nil {
			out = append(out, fmt.Sprintf("cluster %s to become reachable (%s)", cluster, reason(err)))
		} else if _, known := v.states[cluster]; !known {
			out = append(out, "the first response from cluster "+cluster)
		}
	}
	return out
}

// firstError is the first silent cluster's error, nil where all answered.
func (v view) firstError() error {
	for _, cluster := range slices.Sorted(maps.Keys(v.errs)) {
		return v.errs[cluster]
	}
	return nil
}
