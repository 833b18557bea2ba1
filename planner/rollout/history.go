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

// historyRecorder records the run's progress in every cluster, so that it survives the loss of this machine. Only the journal is
// complete: if a write fails, the run reports that and continues.
//
// Every other write to a state ConfigMap also carries the progress. It is written separately, to all clusters in parallel, only at the
// start of the run, at the start of a step that changes replicas, and at the end.
type historyRecorder struct {
	*planExecution

	mu            sync.Mutex
	run           regions.RunRecord            // everything except the time of the write
	recorded      map[string]regions.RunRecord // cluster → what it last recorded
	warned        map[string]bool              // clusters whose failure was already reported
	pendingWrites map[string]*clock.Group      // step → the writes that record its start
	cache         historyCache
	tracker       changeTracker
}

func newHistoryRecorder(x *planExecution) *historyRecorder {
	run := x.By
	run.ID, run.Plan, run.Summary, run.Steps, run.Started = x.Run, x.plan.Digest, x.plan.SummaryLine(), len(x.plan.Steps),
		truncateToMillisUTC(x.Now())
	return &historyRecorder{
		planExecution: x, run: run, recorded: map[string]regions.RunRecord{}, warned: map[string]bool{},
		pendingWrites: map[string]*clock.Group{},
		tracker:       newChangeTracker(x.plan, x.Changes),
	}
}

const historyWriteTimeout = 5 * time.Second

// errNoStateConfigMap aborts a write that would create the state ConfigMap. Only the first apply may create it, because its absence is
// meaningful.
var errNoStateConfigMap = errors.New("the cluster has no state ConfigMap yet")

func truncateToMillisUTC(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

func (h *historyRecorder) trackEvent(e Event) {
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

// setOutcome treats a cancelled ctx as an interruption.
func (h *historyRecorder) setOutcome(ctx context.Context, err error) {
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
		h.run.WasUnreachable = isUnreachableError(err) || errors.Is(err, ErrNoLockQuorum)
	}
	if h.run.Outcome != outcome || h.run.Reason != reason {
		h.run.Outcome, h.run.Reason, h.run.Ended = outcome, reason, truncateToMillisUTC(h.Now())
	}
}

// recordRunStart does nothing if the run is about to write the state ConfigMaps anyway.
func (h *historyRecorder) recordRunStart(ctx context.Context) {
	if !h.needsVerification() && !h.plan.HasStep(func(t planner.Traits) bool { return t.Overlay }) {
		_ = h.writeProgress(ctx).Wait() // failures are reported as events
	}
}

// recordRunEnd records the outcome, even after an abort. The returned function waits for the writes.
func (h *historyRecorder) recordRunEnd(ctx context.Context, err error) (wait func()) {
	h.setOutcome(ctx, err)
	group := h.writeProgress(context.WithoutCancel(ctx))
	return func() { _ = group.Wait() } // failures are reported as events
}

// recordStepStart records a step that changes replicas or starts one of the run's changes. The writes overlap with the guard's reads;
// waitForStepRecorded waits for them.
func (h *historyRecorder) recordStepStart(ctx context.Context, s planner.Step) {
	h.mu.Lock()
	startsChange := h.tracker.startsChange(s.ID) && !s.Traits().Overlay // an overlay step writes the state ConfigMap first anyway
	h.mu.Unlock()
	if h.plan.Lifecycle().IsNew() || !s.ChangesReplicas() && !startsChange {
		return
	}
	group := h.writeProgress(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pendingWrites[s.ID] = group
}

// waitForStepRecorded returns once the writes of recordStepStart have succeeded or failed.
func (h *historyRecorder) waitForStepRecorded(step string) {
	h.mu.Lock()
	group := h.pendingWrites[step]
	delete(h.pendingWrites, step)
	h.mu.Unlock()
	if group != nil {
		_ = group.Wait() // failures are reported as events
	}
}

// writeProgress starts writing to the clusters that are not up to date.
func (h *historyRecorder) writeProgress(ctx context.Context) *clock.Group {
	group := h.Clock.Group()
	for _, cluster := range h.activeClusters() {
		if h.isUpToDate(cluster) {
			continue
		}
		group.Go(func() error {
			ctx, cancel := h.Clock.WithTimeout(ctx, historyWriteTimeout)
			defer cancel()
			err := h.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
				if !r.Exists {
					return errNoStateConfigMap
				}
				return nil
			})
			if err != nil && !errors.Is(err, errNoStateConfigMap) {
				h.trackWriteResult(cluster, regions.RunRecord{}, err)
			}
			return nil
		})
	}
	return group
}

func (h *historyRecorder) isUpToDate(cluster string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.recorded[cluster] == h.run
}

// trackWriteResult remembers what a cluster has recorded. It reports a failure once, until a write succeeds again.
func (h *historyRecorder) trackWriteResult(cluster string, run regions.RunRecord, err error) {
	h.mu.Lock()
	warn := err != nil && !h.warned[cluster]
	h.warned[cluster] = err != nil
	h.recorded[cluster] = run
	h.mu.Unlock()
	if warn {
		h.emitEvent(Event{
			Type: EventNote, Cluster: cluster, Message: fmt.Sprintf("cannot record this run's progress in %s; the run continues, but "+
				"`quorate history` may be incomplete: %s", cluster, describeClusterError(err)),
		})
	}
}

// stateWriterWithProgress adds the run's progress to every write of a state ConfigMap.
type stateWriterWithProgress struct {
	StateConfigMaps
	history *historyRecorder
}

func (c stateWriterWithProgress) Update(ctx context.Context, cluster string, change func(*regions.StateConfigMap) error) error {
	var run regions.RunRecord
	var historyErr error
	err := c.StateConfigMaps.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
		var progress []regions.ChangeProgress
		run, progress = c.history.currentProgress() // on every attempt, since other steps may have progressed
		if err := change(r); err != nil || c.history.isUpToDate(cluster) {
			return err
		}
		entry := run
		entry.Updated = truncateToMillisUTC(c.history.Now())
		var topologyErr error
		r.Runs, historyErr = c.history.cache.appendRun(r.Runs, entry)
		r.Topologies, topologyErr = c.history.cache.appendTopology(r.Topologies, c.history.TopologyText)
		historyErr = errors.Join(historyErr, topologyErr)
		r.Changes = regions.PrependRunProgress(r.Changes, run.ID, c.history.tracker.changes, progress)
		return nil
	})
	if err != nil {
		return err
	}
	c.history.trackWriteResult(cluster, run, historyErr)
	return nil
}

func (h *historyRecorder) currentProgress() (regions.RunRecord, []regions.ChangeProgress) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.run, h.tracker.changeStages()
}
