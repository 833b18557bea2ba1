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

// underWay limits the concurrent messages on the single connection.
const underWay = 8

// Apply applies each change set atomically and verifies it. Each result's Err is nil or one of:
//
//   - *dns.ConflictError: the zone changed after planning;
//   - [dns.OvertakenError]: it was applied, and another writer then changed the name;
//   - *NotStoredError: the server accepted it but does not serve it;
//   - *UnknownOutcomeError: there was no reply, so it may have been applied;
//   - *RcodeError: the server refused it;
//   - the error that prevented sending it.
//
// The returned error concerns the key, zone or connection, and means that every outcome is unknown.
func (p *Publisher) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	zone, err := p.zone("change", zone)
	if err != nil {
		return nil, err
	}
	if len(sets) == 0 {
		return nil, nil
	}
	if ctx.Err() != nil {
		return nil, fmt.Errorf("updating DNS zone %s: %w", zone, context.Cause(ctx))
	}
	w := &writer{
		session: p.session(zone, p.cfg.Key), results: make([]dns.Result, len(sets)), items: make([]*item, len(sets)),
		settled: map[int]bool{},
	}
	defer w.close()
	if _, err := w.connect(ctx); err != nil {
		return nil, fmt.Errorf("no changes were made to DNS zone %s: %w", zone, err)
	}
	return w.outcome(w.write(ctx, sets))
}

// writer holds the state of one Apply call.
type writer struct {
	*session
	results []dns.Result
	items   []*item // by change set index; nil if not sent

	mu       sync.Mutex
	known    *bool        // nil until checked
	settled  map[int]bool // by change set index
	accepted []*item      // answered with NOERROR, but not yet verified
}

// write sends change sets as they are encoded, and verifies them.
func (w *writer) write(ctx context.Context, sets []dns.ChangeSet) error {
	p := w.packer(nil)
	err := w.wave(ctx, p, func() {
		for i, set := range sets {
			if w.encode(i, set, p.empty); w.items[i] != nil {
				p.add(w.items[i])
			}
		}
	})
	for again := p.waiting(); err == nil && len(again) > 0; again = p.waiting() {
		err = w.wave(ctx, p, func() {
			for _, it := range again {
				p.add(it)
			}
		})
	}
	return err
}

// packer returns a batcher that leaves space for the TSIG record.
func (w *writer) packer(send func([]*item)) *packer {
	empty := emptySize(w.zone)
	return &packer{empty: empty, limit: w.room(MaxMessage), size: empty, names: map[string]int{}, send: send}
}

// wave concurrently sends the change sets that feed adds to the batcher, then verifies them.
func (w *writer) wave(ctx context.Context, p *packer, feed func()) error {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(underWay)
	p.send = func(batch []*item) {
		group.Go(func() error { return w.carryOut(groupCtx, batch) })
	}
	feed()
	p.flush()
	err := group.Wait()
	w.prove(ctx)
	return err
}

// encode encodes a change set, or sets its result if it is empty, invalid or too large.
func (w *writer) encode(i int, set dns.ChangeSet, empty int) {
	w.results[i].Name = set.Name
	it, err := encode(w.zone, i, set)
	switch limit := w.room(maxWire); {
	case err != nil:
		w.settle(i, err)
	case len(it.changes) == 0:
		w.settle(i, nil)
	case it.size+empty > limit:
		w.settle(i, fmt.Errorf("the update for %s needs %d bytes, but a DNS message is limited to %d: reduce the number of replicas "+
			"that share this name", set.Name, it.size+empty, limit))
	default:
		w.items[i] = it
	}
}

func (w *writer) room(limit int) int { return limit - tsigRoom(w.key) }

func (w *writer) settle(at int, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.results[at].Err = err
	w.settled[at] = true
}

// outcome returns err itself if no change set succeeded. Otherwise it assigns err to the change sets without a result.
func (w *writer) outcome(err error) ([]dns.Result, error) {
	if err == nil {
		return w.results, nil
	}
	done := slices.ContainsFunc(w.items, func(it *item) bool { return it != nil && w.settled[it.at] && w.results[it.at].Err == nil })
	if !done {
		return nil, err
	}
	for i, it := range w.items {
		switch {
		case w.settled[i]:
		case it != nil && it.unknown:
			w.results[i].Err = &OutcomeError{Err: err}
		default:
			w.results[i].Err = err
		}
	}
	return w.results, nil
}

// update sends one message and returns the reply's rcode. An error means that there was no reply, or a failure that affects all change
// sets.
func (w *writer) update(ctx context.Context, items []*item) (int, error) {
	reply, err := w.exchange(ctx, message(w.zone, items))
	// SERVFAIL can also occur after the update was written.
	unknown := errors.Is(err, errLost) || reply != nil && reply.Rcode == mdns.RcodeServerFailure
	for _, it := range items {
		it.unknown = unknown
		it.lost = it.lost || unknown
	}
	if sig, ok := errors.AsType[*TSIGError](err); ok && sig.Code == mdns.RcodeBadKey && w.isKeyKnown(ctx) {
		return mdns.RcodeBadKey, nil
	}
	if err != nil {
		return mdns.RcodeSuccess, err
	}
	return reply.Rcode, w.verdict(ctx, reply)
}

// verdict returns an error if a reply rejects the zone or key rather than a particular change.
func (w *writer) verdict(ctx context.Context, reply *mdns.Msg) error {
	switch reply.Rcode {
	case mdns.RcodeNotImplemented:
		return w.rcodeError("update", reply.Rcode, false)
	case mdns.RcodeNotAuth:
		return w.rcodeError("update", reply.Rcode, w.isUnsigned(reply) && !w.isKeyKnown(ctx))
	case mdns.RcodeRefused:
		if w.isUnsigned(reply) && !w.isKeyKnown(ctx) {
			return w.rcodeError("update", reply.Rcode, true)
		}
	}
	return nil
}

// isKeyKnown reports whether the server answers queries signed with the key. Knot DNS also returns BADKEY if its ACL denies a known key
// one of the names. PowerDNS returns an unsigned REFUSED for any key problem.
func (w *writer) isKeyKnown(ctx context.Context) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.known == nil {
		_, err := w.askOnce(ctx, []mdns.Question{{Name: w.zone, Qtype: mdns.TypeSOA, Qclass: mdns.ClassINET}}, make([]*mdns.Msg, 1))
		known := err == nil
		w.known = &known
	}
	return *w.known
}
