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

// waits is how a step waits for clusters and replicas, never without a message and never without an end.
type waits struct{ stepBase }

// condition says what is still missing, in words for people; nothing missing
// ends the wait. An error ends it at once.
type condition func(ctx context.Context, v view) (missing []string, err error)

// wait is one wait: for what, over which clusters, and how long.
type wait struct {
	clusters     []string
	deadline     time.Duration
	recheck      time.Duration // evaluate that often too, not only after changes; 0: never
	stillMissing condition
	// due is how long after the last evaluation the condition may become true just because time passes; nil or zero:
	// not known. Without it, a wait for a duration would end only at the recheck that follows.
	due func() time.Duration
	// yields says that the wait changes nothing and completes nothing, so that it may end when somebody asks to stop.
	yields bool
	// awaits is set at every evaluation to what no cluster can bring; nil: the wait is for nothing of that kind.
	awaits *Awaited
}

// nameRecheck is how often a wait for names asks the name server again: names
// cannot be watched.
const nameRecheck = 200 * time.Millisecond

// freshLook is how long a watch is believed that something is still missing. It may have listed another cluster, as
// after an address was given to another one, and would then never be right again.
const freshLook = 30 * time.Second

// await waits until the condition is true. Watches tell when to look, and a fresh, consistent read decides: a watched
// picture may be older than the run's own last write, and must neither end a wait nor make it fail. An evacuated region
// is not watched, so only fresh reads show it.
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

// watches tells whether this run watches all of these clusters.
func (w waits) watches(clusters []string) bool {
	watched := w.execution.clusters()
	return !slices.ContainsFunc(clusters, func(cluster string) bool { return !slices.Contains(watched, cluster) })
}

// poll evaluates a condition after every change of the watched picture, until it is true or the deadline passes. The
// condition has the last word: one that decides something reads freshly itself.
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

// left calls due, if there is one.
func (w wait) left() time.Duration {
	if w.due == nil {
		return 0
	}
	return w.due()
}

// ended returns why a wait ended before its condition was true: the run was aborted, or the deadline passed. The
// deadline may have cut the last look short, so the error names what was missing before it.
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

// lookAgain bounds the last look at clusters for a message.
const lookAgain = 10 * time.Second

// overdue returns the error of a wait whose deadline has passed. It keeps the cause, so that a cluster that does not
// answer can be told apart from a replica that does not come back.
func (w waits) overdue(ctx context.Context, until wait, missing string, cause error) error {
	ctx, cancel := w.Clock.WithTimeout(ctx, lookAgain)
	defer cancel()
	if cause == nil {
		cause = w.observeAll(ctx, until.clusters).firstError()
	}
	text := "timed out after " + until.deadline.String()
	if missing != "" { // otherwise not even the first look ended
		text += " waiting for " + missing
	}
	if cause != nil {
		return fmt.Errorf("%s: %w", text, cause)
	}
	return late(text)
}

// waitText names the first few of what is missing.
func waitText(missing []string) string {
	const shown = 3
	if len(missing) <= shown {
		return strings.Join(missing, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(missing[:shown], "; "), len(missing)-shown)
}

// forReplicas is a wait until the targets meet a condition. If they have to be ready, the name server must also give
// each one exactly its pod's addresses. The wait fails early for a pod that will not start by itself.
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

// notYet is a reason to look again, in words for people; it is no failure.
type notYet string

func (n notYet) Error() string { return string(n) }

// retryChanged turns what can mend itself (a changed object, a condition that is not true yet) into something to wait
// for.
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
