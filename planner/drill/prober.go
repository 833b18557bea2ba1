// Package drill measures the effect of an injected failure on a service, and compares it with the objectives. Start reading at Prober and
// Evaluate.
//
// Probes start at a fixed rate without waiting for earlier ones, because a long outage would otherwise look like a single slow probe.
// Results are lower and upper bounds, and periods without probes are reported separately.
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

// ProbeFunc probes a service once; n counts the probes from 0. It returns an error if the probe failed.
type ProbeFunc func(ctx context.Context, n int) error

// ProbeSkippedError means that a probe could not be sent, so the state of the service is unknown.
type ProbeSkippedError struct{ Err error }

// Error returns the message of the cause.
func (u ProbeSkippedError) Error() string { return u.Err.Error() }

// Unwrap returns the cause.
func (u ProbeSkippedError) Unwrap() error { return u.Err }

// Sample is the result of one probe.
type Sample struct {
	Number int
	Sent   time.Time
	Ended  time.Time
	Error  string // empty: the probe succeeded
	// IsSkipped is true if the probe was skipped. Error then holds the reason.
	IsSkipped bool
}

// Succeeded reports whether the probe was sent and returned no error.
func (s Sample) Succeeded() bool { return s.Error == "" && !s.IsSkipped }

// Prober runs one probe at a fixed rate.
type Prober struct {
	Clock    *clock.Clock  // nil: the system clock
	Interval time.Duration // between the starts of two probes
	Timeout  time.Duration // after which a probe fails
	Probe    ProbeFunc

	mu       sync.Mutex
	samples  []Sample
	inFlight int
}

// Run probes until ctx is done, and then waits for the probes in flight.
func (p *Prober) Run(ctx context.Context) {
	group, startedAt := p.Clock.Group(), p.Clock.Now()
	for n := 0; ; n++ {
		due := startedAt.Add(time.Duration(n) * p.Interval)
		if !p.Clock.Wait(ctx, nil, due.Sub(p.Clock.Now())) {
			break
		}
		if why := p.admitProbe(due); why != "" {
			p.recordSample(Sample{Number: n, Sent: due, Ended: due, Error: why, IsSkipped: true})
			continue
		}
		group.Go(func() error { p.runProbe(context.WithoutCancel(ctx), n); return nil })
	}
	_ = group.Wait() // errors are recorded in the samples
}

// admitProbe counts a probe as in flight and returns "", or returns the reason to skip it. A suspended or overloaded machine must not
// make the service look healthy or down.
func (p *Prober) admitProbe(due time.Time) string {
	if late := p.Clock.Now().Sub(due); late > p.Interval {
		return fmt.Sprintf("probe skipped: this machine was %s behind schedule", late.Round(time.Millisecond))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if limit := int(p.Timeout/p.Interval) + 2; p.inFlight >= limit {
		return fmt.Sprintf("probe skipped: %d earlier probes are still running past their timeout", p.inFlight)
	}
	p.inFlight++
	return ""
}

func (p *Prober) runProbe(ctx context.Context, n int) {
	ctx, cancel := p.Clock.WithTimeout(ctx, p.Timeout)
	defer cancel()
	s := Sample{Number: n, Sent: p.Clock.Now()}
	err := p.Probe(ctx, n)
	s.Ended = p.Clock.Now()
	switch {
	case ctx.Err() != nil:
		s.Error = "timed out after " + p.Timeout.String()
	case err != nil:
		s.Error = err.Error()
		_, s.IsSkipped = errors.AsType[ProbeSkippedError](err)
	}
	p.recordSample(s)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inFlight--
}

func (p *Prober) recordSample(s Sample) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.samples = append(p.samples, s)
}

// Samples returns the finished probes in the order in which they started.
func (p *Prober) Samples() []Sample {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := slices.Clone(p.samples)
	slices.SortFunc(out, func(a, b Sample) int { return a.Number - b.Number })
	return out
}
