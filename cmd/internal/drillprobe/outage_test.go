package drillprobe

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/drill"
)

// httpServerOutage is an outage of a local server. Its start and its end each lie between two timestamps.
type httpServerOutage struct {
	duration     time.Duration
	began, ended [2]time.Time
	samples      []drill.Sample
}

func (r *httpServerOutage) injectAndProbe(ctx context.Context) error {
	var down atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	probe, err := NewAddressProbe(server.URL, MinRecoveryTimeObjective)
	if err != nil {
		return err
	}
	p := &drill.Prober{Interval: probe.Interval, Timeout: probe.Timeout, Probe: probe.Check}
	ctx, cancel := context.WithCancel(ctx)
	var probing sync.WaitGroup
	probing.Go(func() { p.Run(ctx) })
	time.Sleep(time.Second)
	r.began = timestampsAround(func() { down.Store(true) })
	time.Sleep(r.duration)
	r.ended = timestampsAround(func() { down.Store(false) })
	time.Sleep(time.Second)
	cancel()
	probing.Wait()
	r.samples = p.Samples()
	return nil
}

func timestampsAround(do func()) [2]time.Time {
	before := time.Now()
	do()
	return [2]time.Time{before, time.Now()}
}

// This test uses the real clock: the reported bounds must contain the actual outage however slow the machine is.
func TestMeasuredBoundsContainRealOutage(t *testing.T) {
	t.Parallel()
	injected := make([]httpServerOutage, 10)
	errs := make([]error, len(injected))
	var group sync.WaitGroup
	for i := range injected {
		injected[i].duration = time.Duration(100+i*200) * time.Millisecond
		group.Go(func() { errs[i] = injected[i].injectAndProbe(t.Context()) })
	}
	group.Wait()
	for i, r := range injected {
		assert.NilError(t, errs[i])
		assert.Assert(t, len(r.samples) > 0)
		outages := drill.FindOutages(r.samples)
		if len(outages) == 0 {
			assert.Assert(t, r.ended[0].Sub(r.began[1]) <= drill.MeasurementResolution(r.samples), "%s: the outage was not detected",
				r.duration)
			continue
		}
		o := outages[0]
		assert.Equal(t, len(outages), 1)
		assert.Assert(t, !o.After.After(r.began[1]) && !o.Failed.Before(r.began[0]), "outage started at %s: %+v", r.began, o)
		assert.Assert(t, !o.Failing.After(r.ended[1]) && (o.Before.IsZero() || !o.Before.Before(r.ended[0])), "outage ended at %s: %+v",
			r.ended, o)
	}
}
