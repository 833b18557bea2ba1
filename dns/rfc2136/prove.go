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

// accept notes change sets that the server accepted; they are proven later, all together.
func (w *writer) accept(items []*item) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accepted = append(w.accepted, items...)
}

// checkedFrom is from how many change sets on the server compares them itself.
const checkedFrom = 64

// prove asks for what was accepted: NOERROR alone proves nothing. Of many the server is told what it should hold, and asked only for what
// that leaves open.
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

// look asks for every set of the change sets, and tells whether all are as they should be.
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

// missing is the first change of a set that is not true. A name that is gone is, though a wildcard above it answers in its place.
func (w *writer) missing(ctx context.Context, it *item, held holding) error {
	for _, c := range it.changes {
		if err := held.missing(c); err != nil && !w.isGone(ctx, c, held) {
			return err
		}
	}
	return nil
}

// sampled takes out one change set of each type and TTL, since a server does not compare TTLs (RFC 2136 §2.4.2), and
// one more where nothing but the TTL changes. They show, too, that the server answers with what it holds.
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

// unconfirmed are the change sets that the server does not say to hold. It is told of many at once, by updates that
// have prerequisites and change nothing: they cost it a tenth of what questions do, and no more than a transfer of the
// names alone.
func (w *writer) unconfirmed(ctx context.Context, items []*item) []*item {
	var mu sync.Mutex
	var left []*item
	var group errgroup.Group
	group.SetLimit(underWay)
	p := w.packer(func(batch []*item) {
		group.Go(func() error {
			reply, err := w.exchange(ctx, expectation(w.zone, batch))
			if err != nil || reply.Rcode != mdns.RcodeSuccess { // why, questions tell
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
	_ = group.Wait() // none gives an error
	return left
}

// isGone tells of a name that is to be gone whether what the server answers for it is a wildcard's, and not its own.
func (w *writer) isGone(ctx context.Context, c dns.Change, held holding) bool {
	found := dns.RecordSet{Name: c.Name, Type: c.Type, Values: held.values(c.Name, c.Type)}
	if len(c.After) > 0 || len(found.Values) == 0 {
		return false
	}
	made, err := w.synthesized(ctx, []dns.RecordSet{found})
	return err == nil && made[setKey{c.Name, c.Type}]
}
