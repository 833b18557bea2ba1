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

// history records in every cluster how far the run has come, so that this can be read from anywhere if this machine is
// lost. Only the journal has all of it: if a cluster does not take the record, that is noted, and the run goes on.
//
// Whatever else the run writes to a record carries its progress along. The progress is written on its own, to all
// clusters at once, only when nothing else is: when the run begins, when a step that changes replicas begins, and at
// the end.
type history struct {
	*execution

	mu      sync.Mutex
	run     regions.RunRecord            // all but the time when it is written
	known   map[string]regions.RunRecord // cluster → what it recorded last
	refused map[string]bool              // clusters whose failure was already noted
	writing map[string]*clock.Group      // step → the writes that record its beginning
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

// historyPatience is how long a cluster may take to record it.
const historyPatience = 5 * time.Second

// errNoRecord: the first apply makes a cluster's record. The history must not, since a missing record has a meaning of
// its own.
var errNoRecord = errors.New("the cluster has no state ConfigMap yet")

func moment(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

// take follows the run by its events.
func (h *history) take(e Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch e.Type {
	case EventStepStart:
		h.run.Step, h.tracker.stages[e.Step] = e.Step, regions.ChangeStarted
	case EventStepDone, EventStepSkip:
		h.run.Done++
		h.tracker.stages[e.Step] = regions.ChangeDone
	default: // the others bring the run no further
	}
}

// end notes how the run ended. If ctx has ended, somebody interrupted it.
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

// starts records that the run has begun, unless the run is about to write to the records anyway.
func (h *history) starts(ctx context.Context) {
	if !h.owesCheck() && !h.plan.Has(func(t planner.Traits) bool { return t.Overlay }) {
		_ = h.tell(ctx).Wait() // what fails is noted
	}
}

// ends records how the run ended, even after an abort; the returned function waits for that.
func (h *history) ends(ctx context.Context, err error) (wait func()) {
	h.end(ctx, err)
	group := h.tell(context.WithoutCancel(ctx))
	return func() { _ = group.Wait() } // what fails is noted
}

// begins records the beginning of a step that changes replicas or starts one of the run's changes, while its guard looks at the
// clusters; begun waits for that.
func (h *history) begins(ctx context.Context, s planner.Step) {
	h.mu.Lock()
	opens := h.tracker.opens(s.ID) && !s.Traits().Overlay // an overlay step writes the record first anyway
	h.mu.Unlock()
	if !h.plan.Promise.InForce || !s.ChangesReplicas() && !opens {
		return
	}
	group := h.tell(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.writing[s.ID] = group
}

// begun returns when the beginning of a step is recorded, or cannot be.
func (h *history) begun(step string) {
	h.mu.Lock()
	group := h.writing[step]
	delete(h.writing, step)
	h.mu.Unlock()
	if group != nil {
		_ = group.Wait() // what fails is noted
	}
}

// tell starts to record the run's progress in the clusters that do not have it yet.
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

// heard remembers what a cluster has recorded. If one fails to, that is noted once, until it succeeds again.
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

// carrying writes to the records, and adds the run's progress to every write.
type carrying struct {
	Records
	history *history
}

func (c carrying) Update(ctx context.Context, cluster string, change func(*regions.Record) error) error {
	var run regions.RunRecord
	var untold error
	err := c.Records.Update(ctx, cluster, func(r *regions.Record) error {
		var progress []regions.ChangeProgress
		run, progress = c.history.now() // at each attempt: another step may have told more meanwhile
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
