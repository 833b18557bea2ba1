package rfc2136

import (
	"context"
	"slices"

	mdns "github.com/miekg/dns"
	"golang.org/x/sync/errgroup"
)

// delivery tracks the change sets of one message until each has a result.
//
// SERVFAIL can mean one bad change set or a busy server. A message that fails repeatedly is bisected: immediately if the server accepts
// other messages, otherwise after a backoff and into few parts.
type delivery struct {
	*writer
	attempt int       // starts at 1
	parts   [][]*item // messages to send now
	waiting [][]*item // messages to send after the backoff
	why     answer
}

// answer is a reply's rcode, or an error.
type answer struct {
	rcode int
	err   error
}

const wholeAttempts = 2

// carryOut sends change sets until each has a result. An error affects all change sets.
func (w *writer) carryOut(ctx context.Context, items []*item) error {
	d := &delivery{writer: w, parts: [][]*item{items}}
	for d.attempt = 1; len(d.parts) > 0; d.attempt++ {
		for len(d.parts) > 0 {
			if err := d.round(ctx); err != nil {
				return err
			}
		}
		if len(d.waiting) == 0 {
			return nil
		}
		if err := d.rest(ctx); err != nil {
			return err
		}
	}
	return nil
}

// round sends each part once.
func (d *delivery) round(ctx context.Context) error {
	parts := d.parts
	d.parts = nil
	var failed [][]*item
	var fatal error
	works := false
	for i, a := range d.sendAll(ctx, parts) {
		switch {
		case a.err != nil && (!passing(a.err) || ctx.Err() != nil):
			fatal = a.err // continue, because accepted parts must still be verified
		case a.err != nil:
			d.unanswered(parts[i], a)
		case a.rcode == mdns.RcodeServerFailure:
			failed, d.why = append(failed, parts[i]), a
		case a.rcode == mdns.RcodeSuccess:
			works = true
			d.accept(parts[i])
		default:
			works = true
			more, err := d.explain(ctx, parts[i], a.rcode)
			if err != nil {
				fatal = err
			}
			d.parts = append(d.parts, more...)
		}
	}
	for _, part := range failed {
		d.divide(part, works, len(failed) < underWay)
	}
	return fatal
}

func (d *delivery) sendAll(ctx context.Context, parts [][]*item) []answer {
	answers := make([]answer, len(parts))
	var group errgroup.Group
	group.SetLimit(underWay)
	for i, part := range parts {
		group.Go(func() error {
			answers[i].rcode, answers[i].err = d.update(ctx, part)
			return nil
		})
	}
	_ = group.Wait() // never fails
	return answers
}

func (d *delivery) isLast() bool { return d.attempt >= d.p.cfg.Attempts }

// unanswered schedules a retry, or fails the part after the last attempt.
func (d *delivery) unanswered(part []*item, a answer) {
	if !d.isLast() {
		d.waiting, d.why = append(d.waiting, part), a
		return
	}
	for _, it := range part {
		err := a.err
		if it.unknown {
			err = &OutcomeError{Err: err}
		}
		d.settle(it.at, err)
	}
}

// divide decides how to retry a part after SERVFAIL. On the last attempt, each change set is sent alone.
func (d *delivery) divide(part []*item, works, few bool) {
	switch {
	case d.isLast() && len(part) == 1:
		d.settle(part[0].at, d.rcodeError("update", mdns.RcodeServerFailure, false))
	case d.isLast():
		d.parts = slices.AppendSeq(d.parts, slices.Chunk(part, 1))
	case len(part) == 1 || d.attempt < wholeAttempts || !works && !few:
		d.waiting = append(d.waiting, part)
	case works:
		d.parts = append(d.parts, halves(part)...)
	default:
		d.waiting = append(d.waiting, halves(part)...)
	}
}

func halves(items []*item) [][]*item {
	return slices.Collect(slices.Chunk(items, (len(items)+1)/2))
}

// rest waits, then requeues the change sets, except those that an unanswered attempt has already applied.
func (d *delivery) rest(ctx context.Context) error {
	items := slices.Concat(d.waiting...)
	d.p.cfg.Log.WarnContext(ctx, "retrying DNS update", "server", d.p.cfg.Server, "zone", d.zone,
		"names", len(items), "attempt", d.attempt, "rcode", rcodeName(d.why.rcode), "err", d.why.err)
	if err := d.p.pause(ctx, d.attempt); err != nil {
		return err
	}
	left, err := d.notYetTrue(ctx, items)
	if err != nil {
		return err
	}
	for _, part := range d.waiting {
		part = slices.DeleteFunc(part, func(it *item) bool { return !slices.Contains(left, it) })
		if len(part) > 0 {
			d.parts = append(d.parts, part)
		}
	}
	d.waiting = nil
	return nil
}
