package rollout

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

// history records the run's progress in every cluster, so that it survives the loss of this machine. Only the journal is complete: if a
// write fails, the run reports that and continues.
//
// Every other write to a state ConfigMap also carries the progress. It is written separately, to all clusters in parallel, only at the
// start of the run, at the start of a step that changes replicas, and at the end.
type history struct {
	*execution

	mu      sync.Mutex
	run     regions.RunRecord            // everything except the time of the write
	known   map[string]regions.RunRecord // cluster → what it last recorded
	refused map[string]bool              // clusters whose failure was already reported
	writing map[string]*clock.Group      // step → the writes that record its start
	written written
	tracker changeTracker
}

func newHistory(x *execution) *history {
	run := x.By
	run.ID, run.Plan, run.Summary, run.Steps, run.Started = x.Run, x.plan.Digest, x.plan.Brief(), len(x.plan.Steps), moment(x.Now())
	return &history{
		execution: x, run: run, known: map[string]regions.RunRecord{}, refused: map[string]bool{}, writing: map[string]*clock.Group{},
		tracker: newChangeTracker(x.plan, x.Changes),
	}
}

const historyPatience = 5 * time.Second

// errNoRecord aborts a write that would create the state ConfigMap. Only the first apply may create it, because its absence is
// meaningful.
var errNoRecord = errors.New("the cluster has no state ConfigMap yet")

func moment(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

func (h *history) take(e Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch e.Type {
	case EventStepStart:
		h.run.Step, h.tracker.stages[e.Step] = e.Step, regions.ChangeStarted
	case EventStepDone, EventStepSkip:
		h.run.Done++
		h.tracker.stages[e.Step] = regions.ChangeDone
	default: // other events are not progress
	}
}

// end treats a cancelled ctx as an interruption.
func (h *history) end(ctx context.Context, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	outcome, reason := regions.OutcomeDone, ""
	switch {
	case err == nil:
	case errors.Is(err, ErrStopped):
		outcome = regions.OutcomeStopped
	case ctx.Err() != nil:
		outcome = regions.OutcomeInterrupted
	default:
		outcome, reason = regions.OutcomeFailed, err.Error()
		h.run.Silence = unreachable(err) || errors.Is(err, ErrNoMajority)
	}
	if h.run.Outcome != outcome || h.run.Reason != reason {
		h.run.Outcome, h.run.Reason, h.run.Ended = outcome, reason, moment(h.Now())
	}
}

// starts does nothing if the run is about to write the state ConfigMaps anyway.
func (h *history) starts(ctx context.Context) {
	if !h.owesCheck() && !h.plan.Has(func(t planner.Traits) bool { return t.Overlay }) {
		_ = h.tell(ctx).Wait() // failures are reported as events
	}
}

// ends records the outcome, even after an abort. The returned function waits for the writes.
func (h *history) ends(ctx context.Context, err error) (wait func()) {
	h.end(ctx, err)
	group := h.tell(context.WithoutCancel(ctx))
	return func() { _ = group.Wait() } // failures are reported as events
}

// begins records a step that changes replicas or starts one of the run's changes. The writes overlap with the guard's reads;
// waitForStepRecorded waits for them.
func (h *history) begins(ctx context.Context, s planner.Step) {
	h.mu.Lock()
	opens := h.tracker.opens(s.ID) && !s.Traits().Overlay // an overlay step writes the state ConfigMap first anyway
	h.mu.Unlock()
	if !h.plan.Promise.InForce || !s.ChangesReplicas() && !opens {
		return
	}
	group := h.tell(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.writing[s.ID] = group
}

// begun returns once the writes of recordStepStart have succeeded or failed.
func (h *history) begun(step string) {
	h.mu.Lock()
	group := h.writing[step]
	delete(h.writing, step)
	h.mu.Unlock()
	if group != nil {
		_ = group.Wait() // failures are reported as events
	}
}

// tell starts writing to the clusters that are not up to date.
func (h *history) tell(ctx context.Context) *clock.Group {
	group := h.Clock.Group()
	for _, cluster := range h.clusters() {
		if h.knows(cluster) {
			continue
		}
		group.Go(func() error {
			ctx, cancel := h.Clock.WithTimeout(ctx, historyPatience)
			defer cancel()
			err := h.Records.Update(ctx, cluster, func(r *regions.Record) error {
				if !r.Exists {
					return errNoRecord
				}
				return nil
			})
			if err != nil && !errors.Is(err, errNoRecord) {
				h.heard(cluster, regions.RunRecord{}, err)
			}
			return nil
		})
	}
	return group
}

func (h *history) knows(cluster string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.known[cluster] == h.run
}

// heard remembers what a cluster has recorded. It reports a failure once, until a write succeeds again.
func (h *history) heard(cluster string, run regions.RunRecord, err error) {
	h.mu.Lock()
	news := err != nil && !h.refused[cluster]
	h.refused[cluster] = err != nil
	h.known[cluster] = run
	h.mu.Unlock()
	if news {
		h.emit(Event{
			Type: EventNote, Cluster: cluster, Message: fmt.Sprintf("cannot record this run's progress in %s; the run continues, but "+
				"`quorate history` may be incomplete: %s", cluster, reason(err)),
		})
	}
}

// carrying adds the run's progress to every write of a state ConfigMap.
type carrying struct {
	Records
	history *history
}

func (c carrying) Update(ctx context.Context, cluster string, change func(*regions.Record) error) error {
	var run regions.RunRecord
	var untold error
	err := c.Records.Update(ctx, cluster, func(r *regions.Record) error {
		var progress []regions.ChangeProgress
		run, progress = c.history.now() // on every attempt, since other steps may have progressed
		if err := change(r); err != nil || c.history.knows(cluster) {
			return err
		}
		told := run
		told.Told = moment(c.history.Now())
		var unkept error
		r.Runs, untold = c.history.written.runsWith(r.Runs, told)
		r.Topologies, unkept = c.history.written.topologiesWith(r.Topologies, c.history.TopologyText)
		untold = errors.Join(untold, unkept)
		r.Changes = regions.WithProgress(r.Changes, run.ID, c.history.tracker.changes, progress)
		return nil
	})
	if err != nil {
		return err
	}
	c.history.heard(cluster, run, untold)
	return nil
}

func (h *history) now() (regions.RunRecord, []regions.ChangeProgress) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.run, h.tracker.progress()
}
