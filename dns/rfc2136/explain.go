package rfc2136

import (
	"context"
	"fmt"
	"slices"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// explain finds the change sets that caused a message to be rejected, so that they do not block the others. It returns the messages to
// send instead.
func (w *writer) explain(ctx context.Context, items []*item, rcode int) ([][]*item, error) {
	conflict := rcode == mdns.RcodeYXDomain || rcode == mdns.RcodeYXRrset || rcode == mdns.RcodeNXRrset
	switch {
	case len(items) == 1 && conflict:
		return nil, w.conflict(ctx, items[0], rcode)
	case len(items) == 1 && rcode == mdns.RcodeBadKey:
		w.settle(items[0].at, &TSIGError{Server: w.p.cfg.Server, Key: w.key.Name, Code: rcode, Known: true})
		return nil, nil
	case len(items) == 1:
		w.settle(items[0].at, w.rcodeError("update", rcode, false))
		return nil, nil
	case !conflict:
		return halves(items), nil
	}
	held, err := w.lookup(ctx, items)
	if err != nil {
		return nil, err
	}
	var parts [][]*item
	var others []*item
	for _, it := range items {
		if it.conflict(held) != nil {
			parts = append(parts, []*item{it}) // let the server confirm the conflict
		} else {
			others = append(others, it)
		}
	}
	switch {
	case len(parts) == 0: // queries do not show the conflict
		return halves(items), nil
	case len(others) > 0:
		parts = append(parts, others)
	}
	return parts, nil
}

// conflict reports a conflict with the zone's actual values, or success if they result from our own unanswered attempt.
func (w *writer) conflict(ctx context.Context, it *item, rcode int) error {
	held, err := w.lookup(ctx, []*item{it})
	if err != nil {
		return err
	}
	if it.lost && w.missing(ctx, it, held) == nil {
		w.settle(it.at, nil)
		return nil
	}
	found := it.conflict(held)
	if found == nil {
		found = &dns.ConflictError{Change: it.changes[0], Found: []string{"records that are not visible to queries"}}
	}
	w.settle(it.at, fmt.Errorf("%s: %w", rcodeName(rcode), found))
	return nil
}

// notYetTrue drops the change sets that an unanswered attempt has applied, as far as one query per change shows. A deletion below a
// wildcard is sent again, and recognised as applied when the server rejects it.
func (w *writer) notYetTrue(ctx context.Context, items []*item) ([]*item, error) {
	if !slices.ContainsFunc(items, func(it *item) bool { return it.unknown }) {
		return items, nil
	}
	held, err := w.lookup(ctx, items)
	if err != nil {
		return nil, err
	}
	var left []*item
	for _, it := range items {
		if it.unknown && !slices.ContainsFunc(it.changes, func(c dns.Change) bool { return held.missing(c) != nil }) {
			w.settle(it.at, nil)
			continue
		}
		left = append(left, it)
	}
	return left, nil
}

// lookup queries every changed record set, and ANY at fresh names.
func (w *writer) lookup(ctx context.Context, items []*item) (holding, error) {
	questions := questionsOf(items)
	for _, it := range items {
		if it.fresh {
			questions = append(questions, mdns.Question{Name: it.name, Qtype: mdns.TypeANY, Qclass: mdns.ClassINET})
		}
	}
	return w.holds(ctx, questions)
}

func questionsOf(items []*item) []mdns.Question {
	var questions []mdns.Question
	for _, it := range items {
		for _, c := range it.changes {
			code, _ := typeCode(c.Type)
			questions = append(questions, mdns.Question{Name: c.Name, Qtype: code, Qclass: mdns.ClassINET})
		}
	}
	return questions
}
