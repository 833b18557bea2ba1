package sync

import (
	"context"
	"slices"
	"time"
)

// waitForWork returns when the desired records change, a re-read is due, or the set of unread clusters changes, which may not affect any
// record.
func (k *serverWorker) waitForWork(ctx context.Context, changed <-chan struct{}) {
	for ctx.Err() == nil && k.timeUntilReread() > 0 {
		k.pollUnreachableClusters(ctx)
		limit := k.timeUntilReread()
		if len(k.unread) > 0 {
			limit = min(limit, k.w.c.Patience)
		}
		switch {
		case waitForSignal(ctx, changed, limit):
			waitForSignal(ctx, nil, k.w.c.Debounce)
			return
		case len(k.unread) > 0 && k.unreadClustersChanged():
			return
		}
	}
}

// pollUnreachableClusters collects the result of the last probe, and starts another if clusters are still unreachable. It does not block,
// so that timeouts do not delay other clusters' records.
func (k *serverWorker) pollUnreachableClusters(ctx context.Context) {
	select {
	case k.unreachable = <-k.probeResult:
		k.probeResult = nil
	default:
	}
	if len(k.unreachable) == 0 || k.probeResult != nil {
		return
	}
	result := make(chan []string, 1)
	k.probeResult = result
	go func() { result <- k.w.c.Source.UnreachableClusters(ctx) }()
}

// unreadClustersChanged reports whether the set of unread clusters differs from the last pass.
func (k *serverWorker) unreadClustersChanged() bool {
	w, _, err := k.w.c.Source.DesiredRecords(k.unreachable)
	return err != nil || !slices.Equal(w.Unread, k.unread)
}

// nextBackoff doubles the backoff, and returns a random duration between half and all of it.
func (k *serverWorker) nextBackoff() time.Duration {
	k.backoff = min(max(2*k.backoff, k.w.c.Backoff), k.w.c.BackoffCap)
	return k.backoff/2 + time.Duration(k.w.c.Random()*float64(k.backoff/2))
}

// waitForSignal returns true when signal is closed, or false on timeout or when ctx is done.
func waitForSignal(ctx context.Context, signal <-chan struct{}, timeout time.Duration) bool {
	select {
	case <-signal:
		return true
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return false
}
