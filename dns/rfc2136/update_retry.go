package rfc2136

import (
	"context"
	"slices"

	mdns "github.com/miekg/dns"
	"golang.org/x/sync/errgroup"
)

// retryingBatch tracks the change sets of one message until each has a result.
//
// SERVFAIL can mean one bad change set or a busy server. A message that fails repeatedly is bisected: immediately if the server accepts
// other messages, otherwise after a backoff and into few parts.
type retryingBatch struct {
	*updater
	attempt     int                   // starts at 1
	parts       [][]*encodedChangeSet // messages to send now
	retryLater  [][]*encodedChangeSet // messages to send after the backoff
	lastFailure sendResult
}

// sendResult is a reply's rcode, or an error.
type sendResult struct {
	rcode int
	err   error
}

const attemptsBeforeSplit = 2

// sendWithRetries sends change sets until each has a result. An error affects all change sets.
func (w *updater) sendWithRetries(ctx context.Context, items []*encodedChangeSet) error {
	d := &retryingBatch{updater: w, parts: [][]*encodedChangeSet{items}}
	for d.attempt = 1; len(d.parts) > 0; d.attempt++ {
		for len(d.parts) > 0 {
			if err := d.sendRound(ctx); err != nil {
				return err
			}
		}
		if len(d.retryLater) == 0 {
			return nil
		}
		if err := d.backOffAndRequeue(ctx); err != nil {
			return err
		}
	}
	return nil
}

// sendRound sends each part once.
func (d *retryingBatch) sendRound(ctx context.Context) error {
	parts := d.parts
	d.parts = nil
	var failed [][]*encodedChangeSet
	var fatal error
	serverWorks := false
	for i, a := range d.sendConcurrently(ctx, parts) {
		switch {
		case a.err != nil && (!isTransientError(a.err) || ctx.Err() != nil):
			fatal = a.err // continue, because accepted parts must still be verified
		case a.err != nil:
			d.handleNoResponse(parts[i], a)
		case a.rcode == mdns.RcodeServerFailure:
			failed, d.lastFailure = append(failed, parts[i]), a
		case a.rcode == mdns.RcodeSuccess:
			serverWorks = true
			d.markAccepted(parts[i])
		default:
			serverWorks = true
			more, err := d.isolateRejected(ctx, parts[i], a.rcode)
			if err != nil {
				fatal = err
			}
			d.parts = append(d.parts, more...)
		}
	}
	for _, part := range failed {
		d.handleServerFailure(part, serverWorks, len(failed) < maxInFlightMessages)
	}
	return fatal
}

func (d *retryingBatch) sendConcurrently(ctx context.Context, parts [][]*encodedChangeSet) []sendResult {
	answers := make([]sendResult, len(parts))
	var group errgroup.Group
	group.SetLimit(maxInFlightMessages)
	for i, part := range parts {
		group.Go(func() error {
			answers[i].rcode, answers[i].err = d.sendUpdate(ctx, part)
			return nil
		})
	}
	_ = group.Wait() // never fails
	return answers
}

func (d *retryingBatch) isLastAttempt() bool { return d.attempt >= d.publisher.cfg.Attempts }

// handleNoResponse schedules a retry, or fails the part after the last attempt.
func (d *retryingBatch) handleNoResponse(part []*encodedChangeSet, a sendResult) {
	if !d.isLastAttempt() {
		d.retryLater, d.lastFailure = append(d.retryLater, part), a
		return
	}
	for _, it := range part {
		err := a.err
		if it.outcomeUnknown {
			err = &UnknownOutcomeError{Err: err}
		}
		d.setResult(it.index, err)
	}
}

// handleServerFailure decides how to retry a part after SERVFAIL. On the last attempt, each change set is sent alone.
func (d *retryingBatch) handleServerFailure(part []*encodedChangeSet, serverWorks, fewFailures bool) {
	switch {
	case d.isLastAttempt() && len(part) == 1:
		d.setResult(part[0].index, d.newRcodeError("update", mdns.RcodeServerFailure, false))
	case d.isLastAttempt():
		d.parts = slices.AppendSeq(d.parts, slices.Chunk(part, 1))
	case len(part) == 1 || d.attempt < attemptsBeforeSplit || !serverWorks && !fewFailures:
		d.retryLater = append(d.retryLater, part)
	case serverWorks:
		d.parts = append(d.parts, splitInHalf(part)...)
	default:
		d.retryLater = append(d.retryLater, splitInHalf(part)...)
	}
}

func splitInHalf(items []*encodedChangeSet) [][]*encodedChangeSet {
	return slices.Collect(slices.Chunk(items, (len(items)+1)/2))
}

// backOffAndRequeue waits, then requeues the change sets, except those that an unanswered attempt has already applied.
func (d *retryingBatch) backOffAndRequeue(ctx context.Context) error {
	items := slices.Concat(d.retryLater...)
	d.publisher.cfg.Log.WarnContext(ctx, "retrying DNS update", "server", d.publisher.cfg.Server, "zone", d.zone,
		"names", len(items), "attempt", d.attempt, "rcode", rcodeName(d.lastFailure.rcode), "err", d.lastFailure.err)
	if err := d.publisher.waitForBackoff(ctx, d.attempt); err != nil {
		return err
	}
	remaining, err := d.filterUnapplied(ctx, items)
	if err != nil {
		return err
	}
	for _, part := range d.retryLater {
		part = slices.DeleteFunc(part, func(it *encodedChangeSet) bool { return !slices.Contains(remaining, it) })
		if len(part) > 0 {
			d.parts = append(d.parts, part)
		}
	}
	d.retryLater = nil
	return nil
}
