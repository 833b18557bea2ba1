package rollout

import (
	"sync"

	"quorate.dev/quorate/regions"
)

// written memoizes the result of adding this run to the recorded runs and topologies. Most clusters have the same history, so it is
// computed once.
type written struct {
	mu         sync.Mutex
	run        regions.RunRecord
	runs       became[regions.Runs]
	topologies became[regions.Topologies]
}

// became is the last input and result of an update function.
type became[T comparable] struct {
	known         bool
	before, after T
	err           error
}

func (b *became[T]) of(before T, change func(T) (T, error)) (T, error) {
	if !b.known || b.before != before {
		after, err := change(before)
		*b = became[T]{true, before, after, err}
	}
	return b.after, b.err
}

func (w *written) runsWith(before regions.Runs, run regions.RunRecord) (regions.Runs, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.run != run {
		w.run, w.runs = run, became[regions.Runs]{}
	}
	return w.runs.of(before, func(r regions.Runs) (regions.Runs, error) { return r.With(run) })
}

// topologiesWith assumes that text does not change during a run.
func (w *written) topologiesWith(before regions.Topologies, text string) (regions.Topologies, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.topologies.of(before, func(t regions.Topologies) (regions.Topologies, error) { return t.With(text) })
}
