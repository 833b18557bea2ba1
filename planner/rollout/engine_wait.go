package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// waiter implements a step's waits. Every wait reports what it waits for, and has a timeout.
type waiter struct{ stepBase }

// waitCondition returns human-readable descriptions of what is still pending. An empty result or an error ends the wait.
type waitCondition func(ctx context.Context, v clusterSnapshot) (missing []string, err error)

type waitSpec struct {
	clusters     []string
	timeout      time.Duration
	pollInterval time.Duration // 0 means evaluate only after changes
	pending      waitCondition
	// nextCheckIn returns when the condition may become true just because time passes; nil or zero means unknown. Without it, a wait for
	// a duration would overshoot until the next poll.
	nextCheckIn func() time.Duration
	// hasAdvanced, if not nil, is called when waitWithFreshRead times out. If it returns true, the timeout starts again.
	hasAdvanced func() bool
	// interruptible means that the wait changes and completes nothing, so a stop request may end it.
	interruptible bool
	// reason, if not nil, points to the user action or maintenance window that the last evaluation waits for.
	reason *planner.WaitReason
}

// dnsPollInterval is needed because DNS records cannot be watched.
const dnsPollInterval = 200 * time.Millisecond

// watchResyncInterval is how long a wait relies on a watch before it re-reads the clusters. A watch may have connected to a different
// cluster, for example after an address was reassigned, and would never recover.
const watchResyncInterval = 30 * time.Second

// waitWithFreshRead waits until the condition holds. Watches trigger the evaluation, but a consistent read decides: a watched state may
// predate the run's last write, and must neither end nor fail a wait. An evacuated region is not watched, so it is always read.
func (w waiter) waitWithFreshRead(ctx context.Context, spec waitSpec) error {
	condition, lastRead, allWatched := spec.pending, w.run.Now(), w.isWatchingAll(spec.clusters)
	spec.pending = func(ctx context.Context, v clusterSnapshot) ([]string, error) {
		missing, err := v.describeUnreachable(spec.clusters), error(nil)
		if len(missing) == 0 {
			missing, err = condition(ctx, v)
		}
		if allWatched && err == nil && len(missing) > 0 && w.run.Now().Sub(lastRead) < watchResyncInterval {
			return missing, nil
		}
		lastRead = w.run.Now()
		if v, err = w.run.observeAll(ctx, spec.clusters); err != nil {
			return nil, err
		}
		return condition(ctx, v)
	}
	spec.pollInterval = cmp.Or(spec.pollInterval, watchResyncInterval)
	for {
		err := w.pollUntil(ctx, spec)
		if !errors.As(err, new(waitTimeoutError)) || spec.hasAdvanced == nil || !spec.hasAdvanced() {
			return err
		}
	}
}

func (w waiter) isWatchingAll(clusters []string) bool {
	watched := w.run.activeClusters()
	return !slices.ContainsFunc(clusters, func(cluster string) bool { return !slices.Contains(watched, cluster) })
}

// pollUntil evaluates a condition after every watched change, until it holds or the timeout expires. The result is final, so a condition
// that decides something must re-read the clusters itself.
func (w waiter) pollUntil(ctx context.Context, spec waitSpec) error {
	limited, cancel := w.run.Clock.WithTimeout(ctx, spec.timeout)
	defer cancel()
	began := w.run.Now()
	heartbeat, pollTicker := newIntervalTicker(cmp.Or(w.run.Heartbeat, defaultHeartbeat), w.run.Now()), newIntervalTicker(spec.pollInterval,
		w.run.Now())
	messages := waitMessageThrottle{emit: func(text string) { w.emitWaitEvent(spec, text, began) }, now: w.run.Now, began: began}
	lostNodes := lostNodeDetector{run: w.run, step: w.step}
	var before []string
	for {
		if err := w.run.lock.checkNotLost(); err != nil {
			return err
		}
		v, changed := w.run.watchCache.latestSnapshot()
		missing, err := spec.pending(limited, v)
		if unread, isUnread := errors.AsType[readError](err); isUnread {
			missing, err = unread.missing, nil
		}
		switch {
		case err == nil && len(missing) == 0:
			return nil
		case limited.Err() != nil:
			return w.abortOrTimeoutError(ctx, spec, cmp.Or(summarisePending(before), summarisePending(missing)), err)
		case err != nil:
			return err
		case spec.interruptible && w.run.isStopRequested(ctx):
			return ErrStopped
		}
		if err := w.stopWaitingForUnreachableCluster(limited, spec); err != nil {
			return err
		}
		if err := lostNodes.check(limited, v, missing); err != nil {
			return err
		}
		before = missing
		w.updatePermit(func(p *stepPermit) { p.checked = false })
		due := messages.setMessage(summarisePending(missing))
		w.run.Clock.Wait(limited, changed, minPositiveDuration(pollTicker.untilNextTick(w.run.Now()), heartbeat.untilNextTick(w.run.Now()),
			due, spec.untilNextCheck()))
		pollTicker.consumeTick(w.run.Now())
		if heartbeat.consumeTick(w.run.Now()) {
			messages.emitLatest()
		}
	}
}

func (w waitSpec) untilNextCheck() time.Duration {
	if w.nextCheckIn == nil {
		return 0
	}
	return w.nextCheckIn()
}

// abortOrTimeoutError returns why a wait ended early. The timeout may have interrupted the last evaluation, so the error names what was
// pending before it.
func (w waiter) abortOrTimeoutError(ctx context.Context, spec waitSpec, missing string, err error) error {
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case missing != "":
		return w.newTimeoutError(ctx, spec, missing, nil)
	}
	return w.newTimeoutError(ctx, spec, missing, err)
}

func (w waiter) emitWaitEvent(spec waitSpec, text string, began time.Time) {
	e := w.run.newStepEvent(EventStepWait, w.step, "waiting for "+text)
	if spec.reason != nil {
		e.Awaits = *spec.reason
	}
	w.addOutageAdvice(&e, spec, began)
	w.run.emitEvent(e)
}

// diagnosticReadTimeout bounds the final read of the clusters for a timeout's error message.
const diagnosticReadTimeout = 10 * time.Second

// newTimeoutError wraps the cause, so that an unreachable cluster can be distinguished from a replica that does not recover.
func (w waiter) newTimeoutError(ctx context.Context, spec waitSpec, missing string, cause error) error {
	ctx, cancel := w.run.Clock.WithTimeout(ctx, diagnosticReadTimeout)
	defer cancel()
	if cause == nil {
		cause = w.run.observeReachable(ctx, spec.clusters).firstError()
	}
	text := "timed out after " + spec.timeout.String()
	if missing != "" { // otherwise the first evaluation did not finish
		text += " waiting for " + missing
	}
	if cause != nil {
		return fmt.Errorf("%s: %w", text, cause)
	}
	return waitTimeoutError(text)
}

// summarisePending joins the first few messages.
func summarisePending(missing []string) string {
	const shown = 3
	if len(missing) <= shown {
		return strings.Join(missing, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(missing[:shown], "; "), len(missing)-shown)
}

// replicaWaitSpec waits until the targets meet a condition. Ready targets must also have correct DNS records. The wait fails early for a
// pod that cannot start.
func (w waiter) replicaWaitSpec(
	targets []regions.ReplicaID, want planner.Condition, check func(regions.ClusterState, regions.ReplicaID) string,
) waitSpec {
	failures := newStartFailureTracker(w.waitTimeout(), w.run.Now)
	progress := &startupProgress{stepBase: w.stepBase, replicas: map[regions.ReplicaID]*replicaProgress{}}
	pending := func(ctx context.Context, v clusterSnapshot) ([]string, error) {
		missing := v.describeUnreachable(planner.ClustersOfReplicas(targets))
		for _, id := range targets {
			state, known := v.states[id.Cluster]
			if !known {
				continue
			}
			if sts := planner.FindStatefulSet(state, id.Pool); sts != nil {
				if err := w.run.checkTemplateUnchanged(id.Cluster, sts); err != nil {
					return nil, err
				}
			}
			blocker := planner.ReadinessBlocker(state, id, want)
			if blocker == "" && check != nil {
				blocker = check(state, id)
			}
			if err := failures.checkPodStart(state, id); err != nil {
				return nil, err
			}
			if blocker == "" && want == planner.ConditionReady {
				blocker = w.dnsChecker().describeRecordMismatch(ctx, state, *planner.FindPod(state, id))
			}
			if blocker != "" {
				missing = append(missing, blocker+progress.describe(ctx, replicas.Of(state, id)))
			}
		}
		return missing, nil
	}
	return waitSpec{
		clusters: planner.ClustersOfReplicas(targets), timeout: w.waitTimeout(), pollInterval: dnsPollInterval,
		pending: pending, hasAdvanced: progress.hasAdvanced,
	}
}

// pendingError is not a failure: it describes what to wait for before retrying.
type pendingError string

func (n pendingError) Error() string { return string(n) }

// pendingIfRetryable converts a pendingError or ErrConflict into a wait message, and returns other errors unchanged.
func pendingIfRetryable(err error, cluster string) ([]string, error) {
	var reason pendingError
	switch {
	case errors.As(err, &reason):
		return []string{string(reason)}, nil
	case errors.Is(err, ErrConflict):
		return []string{"another client to stop modifying the same objects in cluster " + cluster + " (retrying after a write " +
			"conflict)"}, nil
	}
	return nil, err
}
