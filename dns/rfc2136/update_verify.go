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

// markAccepted queues change sets for verifyAccepted.
func (w *updater) markAccepted(items []*encodedChangeSet) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accepted = append(w.accepted, items...)
}

// bulkVerifyThreshold is the number of change sets from which verification uses prerequisites.
const bulkVerifyThreshold = 64

// verifyAccepted verifies the accepted change sets, because NOERROR is not proof. For many change sets it uses prerequisites, and queries
// only a sample and those that fail.
func (w *updater) verifyAccepted(ctx context.Context) {
	items := w.accepted
	w.accepted = nil
	if len(items) >= bulkVerifyThreshold {
		samples, others := samplePerTypeAndTTL(items)
		if items = others; w.verifyByQueries(ctx, samples) {
			items = w.verifyByPrerequisites(ctx, others)
		}
	}
	w.verifyByQueries(ctx, items)
}

// verifyByQueries sets the result of each change set, and reports whether all were applied.
func (w *updater) verifyByQueries(ctx context.Context, items []*encodedChangeSet) bool {
	stored, err := w.queryRecords(ctx, questionsForChanges(items))
	allApplied := err == nil
	for _, it := range items {
		if err != nil {
			w.setResult(it.index, fmt.Errorf("the server accepted the update (NOERROR), but the verification query failed: %w", err))
			continue
		}
		missing := w.checkChangeSetApplied(ctx, it, stored)
		if concurrent := it.findConcurrentUpdate(stored); missing != nil && concurrent != nil {
			missing = concurrent
		}
		allApplied = allApplied && missing == nil
		w.setResult(it.index, missing)
	}
	return allApplied
}

// checkChangeSetApplied returns an error for the first unapplied change. A deleted name counts as applied even if a wildcard now matches
// it.
func (w *updater) checkChangeSetApplied(ctx context.Context, it *encodedChangeSet, stored queryResults) error {
	for _, c := range it.changes {
		if err := stored.checkApplied(c); err != nil && !w.isDeletedUnderWildcard(ctx, c, stored) {
			return err
		}
	}
	return nil
}

// samplePerTypeAndTTL selects one change set per type and TTL, and one more for TTL-only changes, because prerequisites do not compare
// TTLs (RFC 2136 §2.4.2). The samples also show that the server serves what it stores.
func samplePerTypeAndTTL(items []*encodedChangeSet) (samples, others []*encodedChangeSet) {
	type kind struct {
		rtype   dns.Type
		ttl     int
		ttlOnly bool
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

// verifyByPrerequisites returns the change sets that the server did not confirm. Prerequisite-only updates cost the server a tenth as
// much as queries, and no more than transferring those names.
func (w *updater) verifyByPrerequisites(ctx context.Context, items []*encodedChangeSet) []*encodedChangeSet {
	var mu sync.Mutex
	var remaining []*encodedChangeSet
	var group errgroup.Group
	group.SetLimit(maxInFlightMessages)
	p := w.newBatcher(func(batch []*encodedChangeSet) {
		group.Go(func() error {
			reply, err := w.exchange(ctx, newVerificationMessage(w.zone, batch))
			if err != nil || reply.Rcode != mdns.RcodeSuccess { // queries will find the cause
				mu.Lock()
				defer mu.Unlock()
				remaining = append(remaining, batch...)
				return nil
			}
			for _, it := range batch {
				w.setResult(it.index, nil)
			}
			return nil
		})
	})
	for _, it := range items {
		p.add(it)
	}
	p.flush()
	_ = group.Wait() // never fails
	return remaining
}

// isDeletedUnderWildcard reports whether a change is a deletion and the remaining answer comes from a wildcard.
func (w *updater) isDeletedUnderWildcard(ctx context.Context, c dns.Change, stored queryResults) bool {
	found := dns.RecordSet{Name: c.Name, Type: c.Type, Values: stored.valuesAt(c.Name, c.Type)}
	if len(c.After) > 0 || len(found.Values) == 0 {
		return false
	}
	synthesized, err := w.findWildcardSynthesized(ctx, []dns.RecordSet{found})
	return err == nil && synthesized[recordSetKey{c.Name, c.Type}]
}
