package rollout

import (
	"sync"

	"quorate.dev/quorate/regions"
)

// historyCache memoizes the result of adding this run to the recorded runs and topologies. Most clusters have the same history, so it is
// computed once.
type historyCache struct {
	mu         sync.Mutex
	run        regions.RunRecord
	runs       memoizedUpdate[regions.RunHistory]
	topologies memoizedUpdate[regions.TopologyHistory]
}

// memoizedUpdate is the last input and result of an update function.
type memoizedUpdate[T comparable] struct {
	known         bool
	before, after T
	err           error
}

func (b *memoizedUpdate[T]) getOrCompute(before T, change func(T) (T, error)) (T, error) {
	if !b.known || b.before != before {
		after, err := change(before)
		*b = memoizedUpdate[T]{true, before, after, err}
	}
	return b.after, b.err
}

func (w *historyCache) appendRun(before regions.RunHistory, run regions.RunRecord) (regions.RunHistory, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.run != run {
		w.run, w.runs = run, memoizedUpdate[regions.RunHistory]{}
	}
	return w.runs.getOrCompute(before, func(r regions.RunHistory) (regions.RunHistory, error) { return r.WithRun(run) })
}

// appendTopology assumes that text does not change during a run.
func (w *historyCache) appendTopology(before regions.TopologyHistory, text string) (regions.TopologyHistory, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.topologies.getOrCompute(before, func(t regions.TopologyHistory) (regions.TopologyHistory,
		error,
	) {
		return t.WithTopology(text)
	})
}
