// Package evictions connects the eviction requests that one webhook pod receives with the attempts to admit them. An attempt can take
// longer than the API server waits for an answer, so it continues while the client retries.
package evictions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/drains"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

const (
	// answerWithin is how long a request stays open. The admission timeout is 25 seconds.
	answerWithin = 8 * time.Second
	// patience is how long the attempts continue without a request. It covers clients that retry once a minute.
	patience = 70 * time.Second
	// retryWait is a little longer than the pause of `kubectl drain` between two requests.
	retryWait = 6 * time.Second
	// attemptPause is longer than the other clusters' webhooks need to take a free lock.
	attemptPause = 4 * time.Second
	// republishInterval applies to a report that has not changed.
	republishInterval = 30 * time.Second
	maxReasonBytes    = 600
)

// Queue runs one attempt at a time, and takes the waiting evictions in turn.
type Queue struct {
	// Attempt returns nil if the eviction needs no further attempt, and otherwise why it has to wait.
	Attempt func(context.Context, *Eviction) error
	// Publish reports a waiting eviction. If it fails, the queue tries again.
	Publish func(context.Context, regions.WaitingEviction) error
	Clock   *clock.Clock

	mu      sync.Mutex
	waiting []*Eviction
	changed chan struct{} // closed when a request arrives
}

// Eviction is the series of requests for one pod. It implements rollout.EvictionRequests.
type Eviction struct {
	Replica regions.ReplicaID

	queue     *Queue
	isDryRun  bool
	report    regions.WaitingEviction
	published regions.WaitingEviction
	open      []*request
}

type request struct {
	answered chan struct{}
	admitted bool
}

// Review returns "" if the eviction is admitted, and otherwise the reason.
func (q *Queue) Review(ctx context.Context, id regions.ReplicaID, uid string, isDryRun bool) string {
	r := &request{answered: make(chan struct{})}
	q.mu.Lock()
	at := slices.IndexFunc(q.waiting, func(e *Eviction) bool { return e.Replica == id && e.report.UID == uid && e.isDryRun == isDryRun })
	if at < 0 {
		report := regions.WaitingEviction{Pod: id.Pod(), UID: uid, Since: q.Clock.Now(), Reason: "the safety checks are still running"}
		at, q.waiting = len(q.waiting), append(q.waiting, &Eviction{Replica: id, queue: q, isDryRun: isDryRun, report: report})
	}
	e := q.waiting[at]
	e.open, e.report.Requested = append(e.open, r), q.Clock.Now()
	close(q.arrival())
	q.changed = nil
	q.mu.Unlock()
	q.Clock.Wait(ctx, r.answered, answerWithin)
	q.mu.Lock()
	defer q.mu.Unlock()
	if e.open = slices.DeleteFunc(e.open, func(other *request) bool { return other == r }); r.admitted {
		return ""
	}
	return e.report.Reason
}

// arrival returns a channel that the next request closes. The caller holds mu.
func (q *Queue) arrival() chan struct{} {
	if q.changed == nil {
		q.changed = make(chan struct{})
	}
	return q.changed
}

// Run returns once ctx is cancelled and the current attempt has ended.
func (q *Queue) Run(ctx context.Context) {
	reports := q.Clock.Group()
	reports.Go(func() error {
		for q.Clock.Wait(ctx, nil, time.Second) {
			q.publishChanges(ctx)
		}
		return nil
	})
	for ctx.Err() == nil {
		e, arrival := q.next()
		if e == nil {
			q.Clock.Wait(ctx, arrival, clock.Forever)
		} else if err := q.attempt(ctx, e); e.finishAttempt(err) {
			q.Clock.Wait(ctx, nil, attemptPause)
		}
	}
	_ = reports.Wait() // it returns no error
}

// attempt turns a panic into a denial. If the process crashed instead, the failure policy could admit the eviction.
func (q *Queue) attempt(ctx context.Context, e *Eviction) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("internal error: %v. Report this bug in quorate", cause)
		} else if err != nil && ctx.Err() != nil {
			err = errors.New("this webhook pod is terminating. Retry the eviction")
		}
	}()
	return q.Attempt(ctx, e)
}

// next moves the eviction that it returns to the end of the queue.
func (q *Queue) next() (*Eviction, <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(e *Eviction) bool { return q.Clock.Since(e.report.Requested) > drains.ReportLifetime })
	at := slices.IndexFunc(q.waiting, (*Eviction).isWanted)
	if at < 0 {
		return nil, q.arrival()
	}
	e := q.waiting[at]
	q.waiting = append(slices.Delete(q.waiting, at, at+1), e)
	return e, nil
}

func (e *Eviction) isWanted() bool { return e.queue.Clock.Since(e.report.Requested) < patience }

// finishAttempt answers the open requests, and reports whether the eviction is still waiting.
func (e *Eviction) finishAttempt(err error) bool {
	q := e.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if err == nil {
		q.waiting = slices.DeleteFunc(q.waiting, func(other *Eviction) bool { return other == e })
		return false
	}
	// An attempt that failed for lack of the lock has reported that already.
	reason := shorten(err.Error())
	e.report.Reason, e.report.NeedsLock = reason, e.report.NeedsLock && e.report.Reason == reason
	for _, r := range e.open {
		close(r.answered)
	}
	e.open = nil
	return true
}

func shorten(reason string) string {
	if reason = regions.SafeLine(reason); len(reason) > maxReasonBytes {
		return string([]rune(reason[:maxReasonBytes])) + "…"
	}
	return reason
}

func (q *Queue) publishChanges(ctx context.Context) {
	q.mu.Lock()
	all := slices.Clone(q.waiting)
	q.mu.Unlock()
	for _, e := range all {
		q.mu.Lock()
		report := e.report
		report.NeedsLock = report.NeedsLock && e.isWanted()
		q.mu.Unlock()
		isDue := report.Reason != e.published.Reason || report.NeedsLock != e.published.NeedsLock ||
			report.Requested.Sub(e.published.Requested) > republishInterval
		if isDue && !e.isDryRun && q.Publish(ctx, report) == nil {
			e.published = report
		}
	}
}

// Target returns the pod's UID, and whether the requests are dry runs.
func (e *Eviction) Target() (uid string, isDryRun bool) { return e.report.UID, e.isDryRun }

// Report sets the reason with which the requests are answered.
func (e *Eviction) Report(reason string, needsLock bool) {
	e.queue.mu.Lock()
	defer e.queue.mu.Unlock()
	e.report.Reason, e.report.NeedsLock = shorten(reason), needsLock
}

// Await waits for an open request, for about as long as a client pauses. It fails once the client has stopped retrying.
func (e *Eviction) Await(ctx context.Context) (bool, error) {
	q := e.queue
	ctx, cancel := q.Clock.WithTimeout(ctx, retryWait)
	defer cancel()
	for {
		q.mu.Lock()
		isOpen, isWanted, arrival := len(e.open) > 0, e.isWanted(), q.arrival()
		q.mu.Unlock()
		if !isWanted {
			return false, errors.New("the eviction is no longer requested")
		}
		if isOpen || !q.Clock.Wait(ctx, arrival, clock.Forever) {
			return isOpen, nil
		}
	}
}

// Admit admits the latest open request, if permit allows it.
func (e *Eviction) Admit(permit func() bool) bool {
	e.queue.mu.Lock()
	defer e.queue.mu.Unlock()
	if len(e.open) == 0 || !permit() {
		return false
	}
	r := e.open[len(e.open)-1]
	e.open, r.admitted = e.open[:len(e.open)-1], true
	close(r.answered)
	return true
}

// AdmitUnchecked admits the next request. Its result is that of an attempt.
func (e *Eviction) AdmitUnchecked(ctx context.Context) error {
	if _, err := e.Await(ctx); err != nil || e.Admit(func() bool { return true }) {
		return err
	}
	return errors.New("waiting for the next eviction request")
}
