package rfc2136

import (
	"context"
	"fmt"
	"slices"
	"sync"

	mdns "github.com/miekg/dns"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/dns"
)

// accept queues change sets for verifyAccepted.
func (w *writer) accept(items []*item) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accepted = append(w.accepted, items...)
}

// checkedFrom is the number of change sets from which verification uses prerequisites.
const checkedFrom = 64

// prove verifies the accepted change sets, because NOERROR is not proof. For many change sets it uses prerequisites, and queries only a
// sample and those that fail.
func (w *writer) prove(ctx context.Context) {
	items := w.accepted
	w.accepted = nil
	if len(items) >= checkedFrom {
		samples, others := sampled(items)
		if items = others; w.look(ctx, samples) {
			items = w.unconfirmed(ctx, others)
		}
	}
	w.look(ctx, items)
}

// look sets the result of each change set, and reports whether all were applied.
func (w *writer) look(ctx context.Context, items []*item) bool {
	held, err := w.holds(ctx, questionsOf(items))
	right := err == nil
	for _, it := range items {
		if err != nil {
			w.settle(it.at, fmt.Errorf("the server accepted the update (NOERROR), but the verification query failed: %w", err))
			continue
		}
		missing := w.missing(ctx, it, held)
		if overtaken := it.overtaken(held); missing != nil && overtaken != nil {
			missing = overtaken
		}
		right = right && missing == nil
		w.settle(it.at, missing)
	}
	return right
}

// missing returns an error for the first unapplied change. A deleted name counts as applied even if a wildcard now matches it.
func (w *writer) missing(ctx context.Context, it *item, held holding) error {
	for _, c := range it.changes {
		if err := held.missing(c); err != nil && !w.isGone(ctx, c, held) {
			return err
		}
	}
	return nil
}

// sampled selects one change set per type and TTL, and one more for TTL-only changes, because prerequisites do not compare TTLs (RFC 2136
// §2.4.2). The samples also show that the server serves what it stores.
func sampled(items []*item) (samples, others []*item) {
	type kind struct {
		rtype dns.Type
		ttl   int
		alone bool
	}
	seen := map[kind]bool{}
	for _, it := range items {
		before := len(seen)
		for _, c := range it.changes {
			seen[kind{c.Type, c.TTL, slices.Equal(c.Before, c.After)}] = true
		}
		if len(seen) > before {
			samples = append(samples, it)
		} else {
			others = append(others, it)
		}
	}
	return samples, others
}

// unconfirmed returns the change sets that the server did not confirm. Prerequisite-only updates cost the server a tenth as much as
// queries, and no more than transferring those names.
func (w *writer) unconfirmed(ctx context.Context, items []*item) []*item {
	var mu sync.Mutex
	var left []*item
	var group errgroup.Group
	group.SetLimit(underWay)
	p := w.packer(func(batch []*item) {
		group.Go(func() error {
			reply, err := w.exchange(ctx, expectation(w.zone, batch))
			if err != nil || reply.Rcode != mdns.RcodeSuccess { // queries will find the cause
				mu.Lock()
				defer mu.Unlock()
				left = append(left, batch...)
				return nil
			}
			for _, it := range batch {
				w.settle(it.at, nil)
			}
			return nil
		})
	})
	for _, it := range items {
		p.add(it)
	}
	p.flush()
	_ = group.Wait() // never fails
	return left
}

// isGone reports whether a change is a deletion and the remaining answer comes from a wildcard.
func (w *writer) isGone(ctx context.Context, c dns.Change, held holding) bool {
	found := dns.RecordSet{Name: c.Name, Type: c.Type, Values: held.values(c.Name, c.Type)}
	if len(c.After) > 0 || len(found.Values) == 0 {
		return false
	}
	made, err := w.synthesized(ctx, []dns.RecordSet{found})
	return err == nil && made[setKey{c.Name, c.Type}]
}
