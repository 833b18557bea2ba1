package sync

import (
	"context"
	"slices"
	"time"
)

// waitForWork returns when the desired records change, a re-read is due, or the set of unread clusters changes, which may not affect any
// record.
func (k *worker) waitForWork(ctx context.Context, changed <-chan struct{}) {
	for ctx.Err() == nil && k.untilReading() > 0 {
		k.askSilent(ctx)
		limit := k.untilReading()
		if len(k.unread) > 0 {
			limit = min(limit, k.w.c.Patience)
		}
		switch {
		case wait(ctx, changed, limit):
			wait(ctx, nil, k.w.c.Debounce)
			return
		case len(k.unread) > 0 && k.knowsMore():
			return
		}
	}
}

// askSilent collects the result of the last probe, and starts another if clusters are still unreachable. It does not block, so that
// timeouts do not delay other clusters' records.
func (k *worker) askSilent(ctx context.Context) {
	select {
	case k.silent = <-k.answer:
		k.answer = nil
	default:
	}
	if len(k.silent) == 0 || k.answer != nil {
		return
	}
	answer := make(chan []string, 1)
	k.answer = answer
	go func() { answer <- k.w.c.Source.Silent(ctx) }()
}

// knowsMore reports whether the set of unread clusters differs from the last pass.
func (k *worker) knowsMore() bool {
	w, _, err := k.w.c.Source.Wanted(k.silent)
	return err != nil || !slices.Equal(w.Unread, k.unread)
}

// backoff doubles the backoff, and returns a random duration between half and all of it.
func (k *worker) backoff() time.Duration {
	k.pause = min(max(2*k.pause, k.w.c.Backoff), k.w.c.BackoffCap)
	return k.pause/2 + time.Duration(k.w.c.Random()*float64(k.pause/2))
}

// wait returns true when signal is closed, or false on timeout or when ctx is done.
func wait(ctx context.Context, news <-chan struct{}, limit time.Duration) bool {
	select {
	case <-news:
		return true
	case <-time.After(limit):
	case <-ctx.Done():
	}
	return false
}
