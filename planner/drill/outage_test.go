package drill

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/clock"
)

type failureMode int

const (
	failureRefuse             failureMode = iota // fails immediately
	failureHang                                  // until the client times out
	failureBlockUntilRecovery                    // or until the client times out
	failureModeCount
)

// fakeService is down between from and to.
type fakeService struct {
	clock    *clock.Clock
	from, to time.Time
	mode     failureMode
	latency  func() time.Duration
}

func (s fakeService) isDown() bool {
	return !s.clock.Now().Before(s.from) && s.clock.Now().Before(s.to)
}

func (s fakeService) handleProbe(ctx context.Context, _ int) error {
	if !s.clock.Wait(ctx, nil, s.latency()) {
		return ctx.Err()
	}
	switch {
	case !s.isDown():
	case s.mode == failureRefuse:
		return errors.New("connection refused")
	case s.mode == failureHang:
		s.clock.Wait(ctx, nil, clock.Forever)
		return ctx.Err()
	case !s.clock.Wait(ctx, nil, s.to.Sub(s.clock.Now())):
		return ctx.Err()
	}
	s.clock.Wait(context.WithoutCancel(ctx), nil, s.latency())
	return nil
}

// This covers outages of 0.1 to 60s, all failure modes and various probe rates. An undetected outage must not exceed the resolution.
func TestOutageBoundsContainActualOutage(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	seen := 0
	for seed := range uint64(1000) {
		rng := rand.New(rand.NewPCG(seed, 19))
		between := func(least, most time.Duration) time.Duration {
			return least + time.Duration(rng.Int64N(int64(most-least)))
		}
		c := clock.NewVirtual(start)
		s := fakeService{clock: c, mode: failureMode(rng.IntN(int(failureModeCount))), latency: func() time.Duration {
			return between(0, 30*time.Millisecond)
		}}
		s.from = start.Add(between(time.Second, 20*time.Second))
		s.to = s.from.Add(between(100*time.Millisecond, time.Minute))
		p := &Prober{
			Clock: c, Interval: between(50*time.Millisecond, 2*time.Second), Timeout: between(100*time.Millisecond, 5*time.Second),
			Probe: s.handleProbe,
		}
		c.Run(func() {
			ctx, cancel := c.WithTimeout(t.Context(), s.to.Add(15*time.Second).Sub(start))
			defer cancel()
			p.Run(ctx)
		})
		samples := p.Samples()
		about := fmt.Sprintf("seed %d: manner %d, %s to %s, every %s, for %s", seed, s.mode, s.from.Sub(start), s.to.Sub(start),
			p.Interval, p.Timeout)
		outages := FindOutages(samples)
		assert.Equal(t, SkippedProbeTime(samples, p.Interval), time.Duration(0), about)
		if len(outages) == 0 {
			assert.Assert(t, s.to.Sub(s.from) <= MeasurementResolution(samples), "%s: outage missed, but any longer than %s should be "+
				"detected", about,
				MeasurementResolution(samples))
			continue
		}
		seen++
		assert.Equal(t, len(outages), 1, about)
		assertBoundsContainOutage(t, outages[0], s, about)
	}
	assert.Assert(t, seen > 700, "only %d outages were detected", seen)
}

func assertBoundsContainOutage(t *testing.T, o Outage, s fakeService, about string) {
	t.Helper()
	within := func(moment, from, to time.Time) bool { return !moment.Before(from) && !moment.After(to) }
	assert.Assert(t, within(s.from, o.After, o.Failed), "%s: it began between %s and %s", about, o.After, o.Failed)
	assert.Assert(t, within(s.to, o.Failing, o.Before), "%s: it ended between %s and %s", about, o.Failing, o.Before)
	most, known := o.MaxDuration()
	lasted := s.to.Sub(s.from)
	assert.Assert(t, known && o.MinDuration() <= lasted && lasted <= most, "%s: it lasted between %s and %s", about, o.MinDuration(), most)
}

func TestOutagesWithUnobservedStartOrEnd(t *testing.T) {
	t.Parallel()
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0) }
	failed := func(n int) Sample { return Sample{Number: n, Sent: at(n), Ended: at(n), Error: "refused"} }
	answered := func(n int) Sample { return Sample{Number: n, Sent: at(n), Ended: at(n)} }
	got := FindOutages([]Sample{failed(0), answered(1), answered(2), failed(3), failed(4)})
	assert.Equal(t, len(got), 2)
	assert.Assert(t, got[0].After.IsZero() && got[0].Before.Equal(at(1)))
	assert.Assert(t, got[1].After.Equal(at(2)) && got[1].Before.IsZero())
	_, known := got[1].MaxDuration()
	assert.Assert(t, !known)
	assert.Equal(t, got[1].MinDuration(), time.Second)
	assert.Equal(t, len(FindOutages(nil)), 0)
}

// Skipped probes count as neither healthy nor down.
func TestSkippedProbes(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c := clock.NewVirtual(start)
	// From the sixth second on, probes ignore their deadline.
	p := &Prober{Clock: c, Interval: time.Second, Timeout: 2 * time.Second, Probe: func(ctx context.Context, n int) error {
		if n == 5 {
			return errors.New("refused")
		}
		if n > 5 {
			c.Wait(context.WithoutCancel(ctx), nil, 20*time.Second)
		}
		return nil
	}}
	c.Run(func() {
		ctx, cancel := c.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		p.Run(ctx)
	})
	samples := p.Samples()
	assert.Equal(t, len(samples), 15)
	assert.Equal(t, SkippedProbeTime(samples, p.Interval), 5*time.Second)
	outages := FindOutages(samples)
	assert.Equal(t, len(outages), 1)
	assert.Equal(t, outages[0].Samples, 5)
}
