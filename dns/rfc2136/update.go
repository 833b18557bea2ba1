package rfc2136

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	mdns "github.com/miekg/dns"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/dns"
)

// maxInFlightMessages limits the concurrent messages on the single connection.
const maxInFlightMessages = 8

// Apply applies each change set atomically and verifies it. Each result's Err is nil or one of:
//
//   - *dns.ConflictError: the zone changed after planning;
//   - [dns.ConcurrentUpdateError]: it was applied, and another writer then changed the name;
//   - *NotStoredError: the server accepted it but does not serve it;
//   - *UnknownOutcomeError: there was no reply, so it may have been applied;
//   - *RcodeError: the server refused it;
//   - the error that prevented sending it.
//
// The returned error concerns the key, zone or connection, and means that every outcome is unknown.
func (p *Publisher) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	zone, err := p.validateZone("change", zone)
	if err != nil {
		return nil, err
	}
	if len(sets) == 0 {
		return nil, nil
	}
	if ctx.Err() != nil {
		return nil, fmt.Errorf("updating DNS zone %s: %w", zone, context.Cause(ctx))
	}
	w := &updater{
		serverSession: p.newSession(zone, p.cfg.Key), results: make([]dns.Result, len(sets)), items: make([]*encodedChangeSet, len(sets)),
		hasResult: map[int]bool{},
	}
	defer w.close()
	if _, err := w.ensureConnected(ctx); err != nil {
		return nil, fmt.Errorf("no changes were made to DNS zone %s: %w", zone, err)
	}
	return w.finalResults(w.applyChangeSets(ctx, sets))
}

// updater holds the state of one Apply call.
type updater struct {
	*serverSession
	results []dns.Result
	items   []*encodedChangeSet // by change set index; nil if not sent

	mu        sync.Mutex
	keyKnown  *bool               // nil until checked
	hasResult map[int]bool        // by change set index
	accepted  []*encodedChangeSet // answered with NOERROR, but not yet verified
}

// applyChangeSets sends change sets as they are encoded, and verifies them.
func (w *updater) applyChangeSets(ctx context.Context, sets []dns.ChangeSet) error {
	p := w.newBatcher(nil)
	err := w.sendAndVerify(ctx, p, func() {
		for i, set := range sets {
			if w.encodeOrSetResult(i, set, p.emptySize); w.items[i] != nil {
				p.add(w.items[i])
			}
		}
	})
	for deferred := p.takeDeferred(); err == nil && len(deferred) > 0; deferred = p.takeDeferred() {
		err = w.sendAndVerify(ctx, p, func() {
			for _, it := range deferred {
				p.add(it)
			}
		})
	}
	return err
}

// newBatcher returns a batcher that leaves space for the TSIG record.
func (w *updater) newBatcher(send func([]*encodedChangeSet)) *batcher {
	empty := emptyMessageSize(w.zone)
	return &batcher{emptySize: empty, limit: w.maxUnsignedSize(MaxBatchBytes), size: empty, countByName: map[string]int{}, send: send}
}

// sendAndVerify concurrently sends the change sets that feed adds to the batcher, then verifies them.
func (w *updater) sendAndVerify(ctx context.Context, p *batcher, feed func()) error {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(maxInFlightMessages)
	p.send = func(batch []*encodedChangeSet) {
		group.Go(func() error { return w.sendWithRetries(groupCtx, batch) })
	}
	feed()
	p.flush()
	err := group.Wait()
	w.verifyAccepted(ctx)
	return err
}

// encodeOrSetResult encodes a change set, or sets its result if it is empty, invalid or too large.
func (w *updater) encodeOrSetResult(i int, set dns.ChangeSet, empty int) {
	w.results[i].Name = set.Name
	it, err := encodeChangeSet(w.zone, i, set)
	switch limit := w.maxUnsignedSize(maxTCPMessageBytes); {
	case err != nil:
		w.setResult(i, err)
	case len(it.changes) == 0:
		w.setResult(i, nil)
	case it.size+empty > limit:
		w.setResult(i, fmt.Errorf("the update for %s needs %d bytes, but a DNS message is limited to %d: reduce the number of replicas "+
			"that share this name", set.Name, it.size+empty, limit))
	default:
		w.items[i] = it
	}
}

func (w *updater) maxUnsignedSize(limit int) int { return limit - maxTSIGSize(w.key) }

func (w *updater) setResult(at int, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.results[at].Err = err
	w.hasResult[at] = true
}

// finalResults returns err itself if no change set succeeded. Otherwise it assigns err to the change sets without a result.
func (w *updater) finalResults(err error) ([]dns.Result, error) {
	if err == nil {
		return w.results, nil
	}
	done := slices.ContainsFunc(w.items, func(it *encodedChangeSet) bool {
		return it != nil && w.hasResult[it.index] && w.results[it.index].Err == nil
	})
	if !done {
		return nil, err
	}
	for i, it := range w.items {
		switch {
		case w.hasResult[i]:
		case it != nil && it.outcomeUnknown:
			w.results[i].Err = &UnknownOutcomeError{Err: err}
		default:
			w.results[i].Err = err
		}
	}
	return w.results, nil
}

// sendUpdate sends one message and returns the reply's rcode. An error means that there was no reply, or a failure that affects all change
// sets.
func (w *updater) sendUpdate(ctx context.Context, items []*encodedChangeSet) (int, error) {
	reply, err := w.exchange(ctx, newUpdateMessage(w.zone, items))
	// SERVFAIL can also occur after the update was written.
	unknown := errors.Is(err, errNoResponse) || reply != nil && reply.Rcode == mdns.RcodeServerFailure
	for _, it := range items {
		it.outcomeUnknown = unknown
		it.maybeApplied = it.maybeApplied || unknown
	}
	if sig, ok := errors.AsType[*TSIGError](err); ok && sig.Code == mdns.RcodeBadKey && w.isKeyKnown(ctx) {
		return mdns.RcodeBadKey, nil
	}
	if err != nil {
		return mdns.RcodeSuccess, err
	}
	return reply.Rcode, w.zoneOrKeyError(ctx, reply)
}

// zoneOrKeyError returns an error if a reply rejects the zone or key rather than a particular change.
func (w *updater) zoneOrKeyError(ctx context.Context, reply *mdns.Msg) error {
	switch reply.Rcode {
	case mdns.RcodeNotImplemented:
		return w.newRcodeError("update", reply.Rcode, false)
	case mdns.RcodeNotAuth:
		return w.newRcodeError("update", reply.Rcode, w.isUnsigned(reply) && !w.isKeyKnown(ctx))
	case mdns.RcodeRefused:
		if w.isUnsigned(reply) && !w.isKeyKnown(ctx) {
			return w.newRcodeError("update", reply.Rcode, true)
		}
	}
	return nil
}

// isKeyKnown reports whether the server answers queries signed with the key. Knot DNS also returns BADKEY if its ACL denies a known key
// one of the names. PowerDNS returns an unsigned REFUSED for any key problem.
func (w *updater) isKeyKnown(ctx context.Context) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.keyKnown == nil {
		_, err := w.queryUnanswered(ctx, []mdns.Question{{Name: w.zone, Qtype: mdns.TypeSOA, Qclass: mdns.ClassINET}}, make([]*mdns.Msg, 1))
		known := err == nil
		w.keyKnown = &known
	}
	return *w.keyKnown
}
