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

// home grants this process the Lease when elected is closed.
type home struct {
	lost    atomic.Bool
	elected chan struct{}
}

func (h *home) Answers(context.Context) bool { return !h.lost.Load() }

func (h *home) Elect(ctx context.Context, lead func(context.Context), heard func(string)) error {
	heard("another")
	select {
	case <-h.elected:
		lead(ctx)
	case <-ctx.Done():
	}
	return nil
}

type turns struct {
	mu   gosync.Mutex
	told []string
}

func (o *turns) tell(turn sync.Turn, leader string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.told = append(o.told, string(turn)+leader)
}

// One or two failed probes are not an outage. After recovery, the Lease applies again.
func TestWithoutHome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var leads atomic.Bool
		var told turns
		ctx, cancel := context.WithCancel(t.Context())
		lead := func(ctx context.Context) {
			if !leads.CompareAndSwap(false, true) {
				t.Error("two leaders at once")
			}
			<-ctx.Done()
			leads.Store(false)
		}
		h := &home{elected: make(chan struct{})}
		ended := make(chan error)
		go func() { ended <- sync.Elected{Home: h, Tell: told.tell}.Lead(ctx, lead) }()
		is := func(after time.Duration, want bool) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if leads.Load() != want {
				t.Errorf("it leads: %v", !want)
			}
		}
		is(time.Hour, false)
		h.lost.Store(true)
		is(10*time.Second, false)
		h.lost.Store(false)
		is(10*time.Second, false)
		h.lost.Store(true)
		is(30*time.Second, true)
		close(h.elected) // takes effect when the cluster recovers
		is(time.Hour, true)
		h.lost.Store(false)
		is(time.Minute, true)
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		is(0, false)
		want := []string{"runs", "stands byanother", "home lost", "leads", "home back", "ends"}
		if !slices.Equal(told.told, want) {
			t.Errorf("told %q, want %q", told.told, want)
		}
	})
}
