// Package drill measures what an injected failure does to a service, and compares that with the objectives.
//
// A service is asked at a fixed rate, without waiting for answers: otherwise a long outage would be a single slow
// question. The results are not points in time but intervals that contain the truth, and times in which nothing could
// be asked are reported as such.
package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner/clock"
)

// Question asks a service once, for the n-th time from 0 on. An error says what was wrong with the answer.
type Question func(ctx context.Context, n int) error

// Unasked is the error of a question that could not be asked: it says nothing about the service.
type Unasked struct{ Err error }

// Error says why.
func (u Unasked) Error() string { return u.Err.Error() }

// Unwrap returns the cause.
func (u Unasked) Unwrap() error { return u.Err }

// Sample is one question and how it ended.
type Sample struct {
	Number int
	Sent   time.Time
	Ended  time.Time
	Error  string // empty: the answer was right
	// Blind says that nothing was asked, and Error says why.
	Blind bool
}

// Answered tells whether the service gave a right answer to this question.
func (s Sample) Answered() bool { return s.Error == "" && !s.Blind }

// Prober asks one question again and again.
type Prober struct {
	Clock    *clock.Clock  // nil: the machine's own
	Interval time.Duration // between two questions, whether the first is answered or not
	Timeout  time.Duration // after which a question counts as unanswered
	Ask      Question

	mu      sync.Mutex
	samples []Sample
	open    int // questions under way
}

// Run asks until ctx ends, and returns once the last question has ended too.
func (p *Prober) Run(ctx context.Context) {
	group, began := p.Clock.Group(), p.Clock.Now()
	for n := 0; ; n++ {
		due := began.Add(time.Duration(n) * p.Interval)
		if !p.Clock.Wait(ctx, nil, due.Sub(p.Clock.Now())) {
			break
		}
		if why := p.blind(due); why != "" {
			p.keep(Sample{Number: n, Sent: due, Ended: due, Error: why, Blind: true})
			continue
		}
		group.Go(func() error { p.ask(context.WithoutCancel(ctx), n); return nil })
	}
	_ = group.Wait() // how each ended is in its sample
}

// blind says why no question can be asked now; empty: it can. A machine that slept or is overloaded must not make a
// service look healthy, nor make it look down.
func (p *Prober) blind(due time.Time) string {
	if late := p.Clock.Now().Sub(due); late > p.Interval {
		return fmt.Sprintf("probe skipped: this machine was %s behind schedule", late.Round(time.Millisecond))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if most := int(p.Timeout/p.Interval) + 2; p.open >= most {
		return fmt.Sprintf("probe skipped: %d earlier probes are still running past their timeout", p.open)
	}
	p.open++
	return ""
}

func (p *Prober) ask(ctx context.Context, n int) {
	ctx, cancel := p.Clock.WithTimeout(ctx, p.Timeout)
	defer cancel()
	s := Sample{Number: n, Sent: p.Clock.Now()}
	err := p.Ask(ctx, n)
	s.Ended = p.Clock.Now()
	switch {
	case ctx.Err() != nil:
		s.Error = "timed out after " + p.Timeout.String()
	case err != nil:
		s.Error = err.Error()
		_, s.Blind = errors.AsType[Unasked](err)
	}
	p.keep(s)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open--
}

func (p *Prober) keep(s Sample) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.samples = append(p.samples, s)
}

// Samples returns the questions that have ended, in the order in which they were sent.
func (p *Prober) Samples() []Sample {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := slices.Clone(p.samples)
	slices.SortFunc(out, func(a, b Sample) int { return a.Number - b.Number })
	return out
}
