package monitor

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
)

const (
	testInterval = 30 * time.Second
	testTimeout  = 45 * time.Second
)

// expectCurrent scrapes the exporter, and checks that the deployment's metrics are served only together with the mark.
func expectCurrent(t *testing.T, e *Exporter, current bool) {
	t.Helper()
	synctest.Wait()
	response := httptest.NewRecorder()
	e.ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", http.NoBody))
	text := response.Body.String()
	mark := map[bool]string{true: "1", false: "0"}[current]
	assert.Assert(t, strings.Contains(text, `quorate_monitor_data_current{deployment="db",quorate_deployment="db"} `+mark), text)
	assert.Equal(t, strings.Contains(text, "quorate_survival_check"), current, text)
}

// startExporter calls collect with the number of the refresh, starting at 1.
func startExporter(t *testing.T, s Snapshot, log *slog.Logger, collect func(ctx context.Context, n int32) error) *Exporter {
	t.Helper()
	var calls atomic.Int32
	e := &Exporter{
		Deployment: "db", Interval: testInterval, Timeout: testTimeout, Now: time.Now, Log: log,
		Collect: func(ctx context.Context) (Snapshot, error) { return s, collect(ctx, calls.Add(1)) },
	}
	go e.Run(t.Context())
	return e
}

func TestFailedRefreshWithholdsMetrics(t *testing.T) {
	t.Parallel()
	snapshot := newSnapshot(t, unchanged)
	synctest.Test(t, func(t *testing.T) {
		e := startExporter(t, snapshot, slog.New(slog.DiscardHandler), func(ctx context.Context, n int32) error {
			switch n {
			case 1:
				time.Sleep(time.Second)
			case 2:
				return errors.New("the topology is invalid")
			case 4, 5:
				<-ctx.Done() // and returns a partial snapshot
			}
			return nil
		})
		expectCurrent(t, e, false) // the first refresh has not finished
		time.Sleep(time.Second)
		for _, current := range []bool{true, false, true, true, true, false} { // the fourth refresh times out after 135 s
			expectCurrent(t, e, current)
			assert.Equal(t, livenessStatus(e), http.StatusOK)
			time.Sleep(testInterval)
		}
		expectCurrent(t, e, true)
		assert.Equal(t, e.load().failures, 3)
	})
}

func TestHungRefreshWithholdsMetrics(t *testing.T) {
	t.Parallel()
	snapshot := newSnapshot(t, unchanged)
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		e := startExporter(t, snapshot, slog.New(slog.DiscardHandler), func(_ context.Context, n int32) error {
			if n == 2 {
				<-release
			}
			return nil
		})
		time.Sleep(testInterval + testTimeout)
		expectCurrent(t, e, true)
		time.Sleep(time.Second)
		expectCurrent(t, e, false)
		assert.Equal(t, livenessStatus(e), http.StatusServiceUnavailable)
		close(release)
		expectCurrent(t, e, true)
		assert.Equal(t, livenessStatus(e), http.StatusOK)
	})
}

func TestFindingsAreLoggedOnce(t *testing.T) {
	t.Parallel()
	snapshot := newSnapshot(t, makeUnreachable("c"))
	var log strings.Builder
	synctest.Test(t, func(t *testing.T) {
		startExporter(t, snapshot, slog.New(slog.NewTextHandler(&log, nil)), func(context.Context, int32) error { return nil })
		time.Sleep(3 * testInterval)
	})
	assert.Equal(t, strings.Count(log.String(), `cluster=c err="connection refused"`), 1, log.String())
	assert.Equal(t, strings.Count(log.String(), "reason=unreachable"), 1, log.String())
}

func livenessStatus(e *Exporter) int {
	response := httptest.NewRecorder()
	e.routes().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/livez", nil))
	return response.Code
}
