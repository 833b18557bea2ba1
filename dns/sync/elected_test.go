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

// home is a cluster that may be lost, and elects this process when it is told to.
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

// turns are what was told of an election.
type turns struct {
	mu   gosync.Mutex
	told []string
}

func (o *turns) tell(turn sync.Turn, leader string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.told = append(o.told, string(turn)+leader)
}

// A writer whose home cluster is lost writes without its Lease, and gives way to the elected one when it is back. One
// that misses a question or two is not lost.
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
		close(h.elected) // as soon as the cluster is back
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
