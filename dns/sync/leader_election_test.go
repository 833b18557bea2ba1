package sync_test

import (
	"context"
	"slices"
	gosync "sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/dns/sync"
)

// fakeLeaseCluster grants this process the Lease when elected is closed.
type fakeLeaseCluster struct {
	unreachable atomic.Bool
	elected     chan struct{}
}

func (h *fakeLeaseCluster) IsReachable(context.Context) bool { return !h.unreachable.Load() }

func (h *fakeLeaseCluster) Elect(ctx context.Context, lead func(context.Context), heard func(string)) error {
	heard("another")
	select {
	case <-h.elected:
		lead(ctx)
	case <-ctx.Done():
	}
	return nil
}

type electionEventRecorder struct {
	mu     gosync.Mutex
	events []string
}

func (o *electionEventRecorder) recordEvent(event sync.ElectionEvent, leader string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.events = append(o.events, string(event)+leader)
}

// One or two failed probes are not an outage. After recovery, the Lease applies again.
func TestLeadsWhileLeaseClusterIsUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var leading atomic.Bool
		var recorder electionEventRecorder
		ctx, cancel := context.WithCancel(t.Context())
		lead := func(ctx context.Context) {
			if !leading.CompareAndSwap(false, true) {
				t.Error("two leaders at once")
			}
			<-ctx.Done()
			leading.Store(false)
		}
		h := &fakeLeaseCluster{elected: make(chan struct{})}
		done := make(chan error)
		go func() { done <- sync.LeaseElector{Cluster: h, OnEvent: recorder.recordEvent}.Lead(ctx, lead) }()
		assertLeadingAfter := func(after time.Duration, want bool) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if leading.Load() != want {
				t.Errorf("it leads: %v", !want)
			}
		}
		assertLeadingAfter(time.Hour, false)
		h.unreachable.Store(true)
		assertLeadingAfter(10*time.Second, false)
		h.unreachable.Store(false)
		assertLeadingAfter(10*time.Second, false)
		h.unreachable.Store(true)
		assertLeadingAfter(30*time.Second, true)
		close(h.elected) // takes effect when the cluster recovers
		assertLeadingAfter(time.Hour, true)
		h.unreachable.Store(false)
		assertLeadingAfter(time.Minute, true)
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		assertLeadingAfter(0, false)
		want := []string{"runs", "stands byanother", "home lost", "leads", "home back", "ends"}
		if !slices.Equal(recorder.events, want) {
			t.Errorf("told %q, want %q", recorder.events, want)
		}
	})
}
