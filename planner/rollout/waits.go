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
)

// waits implements a step's waits. Every wait reports what it waits for, and has a timeout.
type waits struct{ stepBase }

// condition returns human-readable descriptions of what is still pending. An empty result or an error ends the wait.
type condition func(ctx context.Context, v view) (missing []string, err error)

type wait struct {
	clusters     []string
	deadline     time.Duration
	recheck      time.Duration // 0 means evaluate only after changes
	stillMissing condition
	// nextCheckIn returns when the condition may become true just because time passes; nil or zero means unknown. Without it, a wait for
	// a duration would overshoot until the next poll.
	due func() time.Duration
	// interruptible means that the wait changes and completes nothing, so a stop request may end it.
	yields bool
	// reason, if not nil, points to the user action or maintenance window that the last evaluation waits for.
	awaits *Awaited
}

// nameRecheck is needed because DNS records cannot be watched.
const nameRecheck = 200 * time.Millisecond

// freshLook is how long a wait relies on a watch before it re-reads the clusters. A watch may have connected to a different cluster, for
// example after an address was reassigned, and would never recover.
const freshLook = 30 * time.Second

// await waits until the condition holds. Watches trigger the evaluation, but a consistent read decides: a watched state may predate the
// run's last write, and must neither end nor fail a wait. An evacuated region is not watched, so it is always read.
func (w waits) await(ctx context.Context, until wait) error {
	watched, looked, all := until.stillMissing, w.Now(), w.watches(until.clusters)
	until.stillMissing = func(ctx context.Context, v view) ([]string, error) {
		missing, err := watched(ctx, v)
		if all && err == nil && len(missing) > 0 && w.Now().Sub(looked) < freshLook {
			return missing, nil
		}
		looked = w.Now()
		return watched(ctx, w.observeAll(ctx, until.clusters))
	}
	until.recheck = cmp.Or(until.recheck, freshLook)
	return w.poll(ctx, until)
}

func (w waits) watches(clusters []string) bool {
	watched := w.execution.clusters()
	return !slices.ContainsFunc(clusters, func(cluster string) bool { return !slices.Contains(watched, cluster) })
}

// poll evaluates a condition after every watched change, until it holds or the timeout expires. The result is final, so a condition that
// decides something must re-read the clusters itself.
func (w waits) poll(ctx context.Context, until wait) error {
	limited, cancel := w.Clock.WithTimeout(ctx, until.deadline)
	defer cancel()
	began := w.Now()
	beat, again := newTicker(cmp.Or(w.Heartbeat, heartbeat), w.Now()), newTicker(until.recheck, w.Now())
	said := waitMessages{say: func(text string) { w.tell(until, text, began) }, now: w.Now, began: began}
	var before []string
	for {
		if err := w.lock.gone(); err != nil {
			return err
		}
		v, changed := w.fleet.look()
		missing, err := until.stillMissing(limited, v)
		switch {
		case err == nil && len(missing) == 0:
			return nil
		case limited.Err() != nil:
			return w.ended(ctx, until, cmp.Or(waitText(before), waitText(missing)), err)
		case err != nil:
			return err
		case until.yields && w.stopping(ctx):
			return ErrStopped
		}
		if err := w.leave(limited, until); err != nil {
			return err
		}
		before = missing
		due := said.update(waitText(missing))
		w.Clock.Wait(limited, changed, soonest(again.left(w.Now()), beat.left(w.Now()), due, until.left()))
		again.over(w.Now())
		if beat.over(w.Now()) {
			said.repeat()
		}
	}
}

func (w wait) left() time.Duration {
	if w.due == nil {
		return 0
	}
	return w.due()
}

// ended returns why a wait ended early. The timeout may have interrupted the last evaluation, so the error names what was pending before
// it.
func (w waits) ended(ctx context.Context, until wait, missing string, err error) error {
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case missing != "":
		return w.overdue(ctx, until, missing, nil)
	}
	return w.overdue(ctx, until, missing, err)
}

func (w waits) tell(until wait, text string, began time.Time) {
	e := w.stepEvent(EventStepWait, w.step, "waiting for "+text)
	if until.awaits != nil {
		e.Awaits = *until.awaits
	}
	w.foretell(&e, until, began)
	w.emit(e)
}

// lookAgain bounds the final read of the clusters for a timeout's error message.
const lookAgain = 10 * time.Second

// overdue wraps the cause, so that an unreachable cluster can be distinguished from a replica that does not recover.
func (w waits) overdue(ctx context.Context, until wait, missing string, cause error) error {
	ctx, cancel := w.Clock.WithTimeout(ctx, lookAgain)
	defer cancel()
	if cause == nil {
		cause = w.observeAll(ctx, until.clusters).firstError()
	}
	text := "timed out after " + until.deadline.String()
	if missing != "" { // otherwise the first evaluation did not finish
		text += " waiting for " + missing
	}
	if cause != nil {
		return fmt.Errorf("%s: %w", text, cause)
	}
	return late(text)
}

// waitText joins the first few messages.
func waitText(missing []string) string {
	const shown = 3
	if len(missing) <= shown {
		return strings.Join(missing, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(missing[:shown], "; "), len(missing)-shown)
}

// forReplicas waits until the targets meet a condition. Ready targets must also have correct DNS records. The wait fails early for a pod
// that cannot start.
func (w waits) forReplicas(
	targets []regions.ReplicaID, want planner.Condition, check func(regions.ClusterState, regions.ReplicaID) string,
) wait {
	failures := newStartFailures(w.timeout(), w.Now)
	stillMissing := func(ctx context.Context, v view) ([]string, error) {
		missing := v.silent(planner.ClustersWith(targets))
		for _, id := range targets {
			state, known := v.states[id.Cluster]
			if !known {
				continue
			}
			if set := planner.FindSet(state, id.Pool); set != nil {
				if err := w.asPlanned(id.Cluster, set); err != nil {
					return nil, err
				}
			}
			blocker := planner.Blocker(state, id, want)
			if blocker == "" && check != nil {
				blocker = check(state, id)
			}
			if err := failures.judge(state, id); err != nil {
				return nil, err
			}
			if blocker == "" && want == planner.ConditionReady {
				blocker = w.names().blocker(ctx, *planner.FindPod(state, id))
			}
			if blocker != "" {
				missing = append(missing, blocker)
			}
		}
		return missing, nil
	}
	return wait{clusters: planner.ClustersWith(targets), deadline: w.timeout(), recheck: nameRecheck, stillMissing: stillMissing}
}

// notYet is not a failure: it describes what to wait for before retrying.
type notYet string

func (n notYet) Error() string { return string(n) }

// retryChanged converts a pendingError or ErrConflict into a wait message, and returns other errors unchanged.
func retryChanged(err error, cluster string) ([]string, error) {
	var reason notYet
	switch {
	case errors.As(err, &reason):
		return []string{string(reason)}, nil
	case errors.Is(err, ErrChanged):
		return []string{"another client to stop modifying the same objects in cluster " + cluster + " (retrying after a write " +
			"conflict)"}, nil
	}
	return nil, err
}
