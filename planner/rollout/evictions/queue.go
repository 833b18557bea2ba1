// Package evictions connects the eviction requests that one webhook pod receives with the attempts to admit them, and blocks the evictions
// that it has not admitted. An attempt can take longer than the API server waits for an answer, so it continues while the client retries.
package evictions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

const (
	// answerWithin is how long a request stays open if its answer is unknown, and liftGrace how much longer once it is being admitted. The
	// admission timeout is 25 seconds.
	answerWithin, liftGrace = 20 * time.Second, 3 * time.Second
	// retryWait is a little longer than the pause of `kubectl drain` between two requests.
	retryWait = 6 * time.Second
	// The pause after an attempt doubles while the database's answers deny the eviction. The shortest is longer than the other clusters'
	// webhooks need to take a free lock.
	minAttemptPause, maxAttemptPause = 4 * time.Second, 32 * time.Second
	// denialLifetime is how long the result of a failed attempt answers requests. It outlasts the pause and the next attempt.
	denialLifetime = 45 * time.Second
	// republishInterval applies to a report that has not changed.
	republishInterval = 30 * time.Second
	// memory is how long a client's rhythm is remembered after its last request.
	memory         = time.Hour
	maxReasonBytes = 600
)

var (
	errNotRequested = errors.New("the safety checks did not finish while a request was open. Retry the eviction")
	errTerminating  = errors.New("this webhook pod is terminating. Retry the eviction")
)

// Queue runs one attempt at a time, and takes the waiting evictions in turn.
type Queue struct {
	// Attempt returns nil if the eviction needs no further attempt, and otherwise why it has to wait.
	Attempt func(context.Context, *Eviction) error
	// Publish reports a waiting eviction. If it fails, the queue tries again.
	Publish func(context.Context, regions.WaitingEviction) error
	Block   *Block
	Clock   *clock.Clock

	mu        sync.Mutex
	waiting   []*Eviction
	arrival   signal
	isStopped bool
}

// Review returns "" if the eviction is admitted, and otherwise the reason. It returns a known reason at once.
func (q *Queue) Review(ctx context.Context, id regions.ReplicaID, uid string, isDryRun bool) string {
	r, arrived := &request{answered: make(chan struct{})}, q.Clock.Now()
	q.mu.Lock()
	at := slices.IndexFunc(q.waiting, func(e *Eviction) bool { return e.Replica == id && e.report.UID == uid && e.isDryRun == isDryRun })
	if at < 0 {
		report := regions.WaitingEviction{Pod: id.Pod(), UID: uid, Since: arrived, Reason: "the safety checks are still running"}
		at, q.waiting = len(q.waiting), append(q.waiting, &Eviction{Replica: id, queue: q, isDryRun: isDryRun, report: report})
	}
	e := q.waiting[at]
	e.client.recordRequest(arrived)
	e.report.Requested = arrived
	q.mu.Unlock()
	if !isDryRun {
		q.Block.expectRequests(ctx, uid)
	}
	denial := e.openUnlessDenied(r)
	if denial == "" {
		q.Clock.Wait(ctx, r.answered, answerWithin-q.Clock.Since(arrived))
	}
	return e.closeRequest(ctx, r, denial)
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
		if e, arrival := q.next(); e == nil {
			q.Clock.Wait(ctx, arrival, time.Second)
		} else {
			e.finishAttempt(q.attempt(ctx, e))
		}
	}
	q.mu.Lock()
	q.isStopped = true
	for _, e := range q.waiting {
		e.denyOpenRequests(errTerminating.Error())
	}
	q.mu.Unlock()
	_ = reports.Wait() // it returns no error
}

// attempt is cancelled as soon as no request can use it, so that it releases the lock.
func (q *Queue) attempt(parent context.Context, e *Eviction) error {
	if denial := q.Block.denial(e.Replica); denial != "" {
		return observedDenial(denial)
	}
	ctx, cancel := context.WithCancelCause(parent)
	watcher := q.Clock.Group()
	watcher.Go(func() error {
		for q.Clock.Wait(ctx, nil, time.Second) {
			q.mu.Lock()
			if !e.isWanted() {
				cancel(errNotRequested)
			}
			q.mu.Unlock()
		}
		return nil
	})
	err := recovering(func() error { return q.Attempt(ctx, e) })
	cancel(nil)
	switch _ = watcher.Wait(); { // it returns no error
	case err != nil && parent.Err() != nil:
		return errTerminating
	case err != nil && !e.wasAdmitted && errors.Is(context.Cause(ctx), errNotRequested):
		return errNotRequested
	}
	return err
}

// observedDenial is a denial that took neither the lock nor a query.
type observedDenial string

func (d observedDenial) Error() string { return string(d) }

// recovering turns a panic into a denial. If the process crashed instead, the failure policy could admit the eviction.
func recovering(f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("internal error: %v. Report this bug in quorate", cause)
		}
	}()
	return f()
}

// next moves the eviction that it returns to the end of the queue.
func (q *Queue) next() (*Eviction, <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(e *Eviction) bool { return q.Clock.Since(e.report.Requested) > memory })
	at := slices.IndexFunc(q.waiting, func(e *Eviction) bool { return e.isWanted() && q.Clock.Since(e.attempted) >= e.pause })
	if at < 0 {
		return nil, q.arrival.next()
	}
	e := q.waiting[at]
	q.waiting = append(slices.Delete(q.waiting, at, at+1), e)
	return e, nil
}

func shorten(reason string) string {
	if reason = texts.SafeLine(reason); len(reason) > maxReasonBytes {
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
		if report.NeedsLock = report.NeedsLock && e.isWanted(); report.NeedsLock && q.Clock.Since(report.Requested) > republishInterval {
			report.Requested = q.Clock.Now() // a run ignores an old report, but a slow client's request is about to arrive
		}
		q.mu.Unlock()
		isDue := report.Reason != e.published.Reason || report.NeedsLock != e.published.NeedsLock ||
			report.Requested.Sub(e.published.Requested) > republishInterval
		if isDue && !e.isDryRun && q.Publish(ctx, report) == nil {
			e.published = report
		}
	}
}
