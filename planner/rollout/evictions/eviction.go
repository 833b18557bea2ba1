package evictions

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// Eviction is the series of requests for one pod. It implements rollout.EvictionRequests.
type Eviction struct {
	Replica regions.ReplicaID

	queue     *Queue
	isDryRun  bool
	report    regions.WaitingEviction
	published regions.WaitingEviction
	open      []*request
	client    clientRhythm
	// attempted is when the last attempt ended, and pause how long the next one waits.
	attempted time.Time
	pause     time.Duration
	// denial is the result of that attempt, while the current one has not shown otherwise. lackedLock means that it ran no check.
	denial     string
	lackedLock bool
	// isAwaited is set once the current attempt needs only a request, and wasAdmitted once it has admitted one.
	isAwaited, wasAdmitted bool
}

type request struct {
	answered           chan struct{}
	isChosen, admitted bool
}

// openUnlessDenied returns a known denial, or else lets an attempt admit the request.
func (e *Eviction) openUnlessDenied(r *request) (denial string) {
	q := e.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.arrival.fire()
	switch observed := q.Block.denial(e.Replica); {
	case q.isStopped:
		return errTerminating.Error()
	case e.wasAdmitted:
		return e.report.Reason
	case e.isAwaited:
	case observed != "":
		e.report.Reason = shorten(observed)
		return e.report.Reason
	case e.denial != "" && q.Clock.Since(e.attempted) < denialLifetime && !e.client.isSlow: // no attempt has refreshed it for a slow one
		return e.denial
	}
	e.open = append(e.open, r)
	return ""
}

// closeRequest returns the answer.
func (e *Eviction) closeRequest(ctx context.Context, r *request, denial string) string {
	q := e.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if e.open = slices.DeleteFunc(e.open, func(other *request) bool { return other == r }); r.isChosen {
		q.mu.Unlock()
		q.Clock.Wait(context.WithoutCancel(ctx), r.answered, liftGrace)
		q.mu.Lock()
	}
	if e.client.answered = q.Clock.Now(); r.admitted {
		return ""
	}
	return cmp.Or(denial, e.report.Reason)
}

// isWanted reports whether a request can use an attempt. The caller holds the queue's mutex.
func (e *Eviction) isWanted() bool {
	isArriving := e.client.answered.Before(e.client.requested)
	return len(e.open) > 0 || isArriving || e.client.isNear(e.queue.Clock.Now())
}

// finishAttempt answers the open requests, and schedules the next attempt.
func (e *Eviction) finishAttempt(err error) {
	q := e.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	e.attempted, e.isAwaited, e.wasAdmitted = q.Clock.Now(), false, false
	if err == nil {
		q.waiting = slices.DeleteFunc(q.waiting, func(other *Eviction) bool { return other == e })
		e.denyOpenRequests("another request for this pod was admitted")
		return
	}
	reason := shorten(err.Error())
	e.lackedLock = e.report.NeedsLock && e.report.Reason == reason // such an attempt has reported its error already
	e.report.NeedsLock, e.denial = e.lackedLock, ""
	switch {
	case errors.Is(err, errNotRequested):
		e.pause = 0
		e.client.startEarlier()
		return // a request that has arrived since can use the next attempt
	case errors.As(err, new(observedDenial)):
		e.pause = time.Second
	case e.lackedLock:
		e.pause, e.denial = minAttemptPause, reason
		e.client.startEarlier()
	default:
		e.pause, e.denial = min(max(2*e.pause, minAttemptPause), maxAttemptPause), reason
	}
	e.denyOpenRequests(reason)
}

func (e *Eviction) denyOpenRequests(reason string) {
	for _, r := range e.open {
		close(r.answered)
	}
	e.open, e.report.Reason = nil, reason
}

// Target returns the pod's UID, and whether the requests are dry runs.
func (e *Eviction) Target() (uid string, isDryRun bool) { return e.report.UID, e.isDryRun }

// Report sets the reason with which the requests are answered.
func (e *Eviction) Report(reason string, needsLock bool) {
	e.queue.mu.Lock()
	defer e.queue.mu.Unlock()
	if e.lackedLock && !needsLock {
		e.denial = ""
	}
	e.report.Reason, e.report.NeedsLock = shorten(reason), needsLock
}

// Await waits for an open request, for about as long as a client pauses. It fails once no request is expected soon.
func (e *Eviction) Await(ctx context.Context) (bool, error) {
	q := e.queue
	ctx, cancel := q.Clock.WithTimeout(ctx, retryWait)
	defer cancel()
	for {
		q.mu.Lock()
		e.isAwaited = true
		isOpen, isWanted, arrival := len(e.open) > 0, e.isWanted(), q.arrival.next()
		q.mu.Unlock()
		if !isWanted {
			return false, errNotRequested
		}
		if isOpen || !q.Clock.Wait(ctx, arrival, clock.Forever) {
			return isOpen, nil
		}
	}
}

// Admit admits the latest open request, if permit allows it. The eviction counts as admitted once the block is lifted, even if the request
// has been closed meanwhile: after a lost connection, the API server can proceed without the answer.
func (e *Eviction) Admit(permit func() bool) bool {
	q := e.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(e.open) == 0 || !permit() {
		return false
	}
	r := e.open[len(e.open)-1]
	e.open, r.isChosen = e.open[:len(e.open)-1], true
	defer close(r.answered)
	if !e.isDryRun {
		q.mu.Unlock()
		// The turn of the previous drain has ended, so its hold is released too.
		err := q.Block.Lift(context.Background(), e.Replica, e.report.UID, drains.HolderWebhook, drains.HolderDrain)
		if q.mu.Lock(); err != nil {
			e.report.Reason = shorten("cannot record the admission: " + err.Error())
			return false
		}
	}
	r.admitted, e.wasAdmitted = true, true
	return true
}

// AdmitUnchecked admits the next request. Its result is that of an attempt.
func (e *Eviction) AdmitUnchecked(ctx context.Context) error {
	if _, err := e.Await(ctx); err != nil || e.Admit(func() bool { return true }) { //nolint:contextcheck // a lift has its own deadline
		return err
	}
	return errNotRequested
}
