package rfc2136

import (
	"context"
	"fmt"
	"slices"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// isolateRejected finds the change sets that caused a message to be rejected, so that they do not block the others. It returns the
// messages to send instead.
func (w *updater) isolateRejected(ctx context.Context, items []*encodedChangeSet, rcode int) ([][]*encodedChangeSet, error) {
	conflict := rcode == mdns.RcodeYXDomain || rcode == mdns.RcodeYXRrset || rcode == mdns.RcodeNXRrset
	switch {
	case len(items) == 1 && conflict:
		return nil, w.resolveConflict(ctx, items[0], rcode)
	case len(items) == 1 && rcode == mdns.RcodeBadKey:
		w.setResult(items[0].index, &TSIGError{Server: w.publisher.cfg.Server, Key: w.key.Name, Code: rcode, Known: true})
		return nil, nil
	case len(items) == 1:
		w.setResult(items[0].index, w.newRcodeError("update", rcode, false))
		return nil, nil
	case !conflict:
		return splitInHalf(items), nil
	}
	stored, err := w.lookupChangedNames(ctx, items)
	if err != nil {
		return nil, err
	}
	var parts [][]*encodedChangeSet
	var others []*encodedChangeSet
	for _, it := range items {
		if it.findConflict(stored) != nil {
			parts = append(parts, []*encodedChangeSet{it}) // let the server confirm the conflict
		} else {
			others = append(others, it)
		}
	}
	switch {
	case len(parts) == 0: // queries do not show the conflict
		return splitInHalf(items), nil
	case len(others) > 0:
		parts = append(parts, others)
	}
	return parts, nil
}

// resolveConflict reports a conflict with the zone's actual values, or success if they result from our own unanswered attempt.
func (w *updater) resolveConflict(ctx context.Context, it *encodedChangeSet, rcode int) error {
	stored, err := w.lookupChangedNames(ctx, []*encodedChangeSet{it})
	if err != nil {
		return err
	}
	if it.maybeApplied && w.checkChangeSetApplied(ctx, it, stored) == nil {
		w.setResult(it.index, nil)
		return nil
	}
	found := it.findConflict(stored)
	if found == nil {
		found = &dns.ConflictError{Change: it.changes[0], Found: []string{"records that are not visible to queries"}}
	}
	w.setResult(it.index, fmt.Errorf("%s: %w", rcodeName(rcode), found))
	return nil
}

// filterUnapplied drops the change sets that an unanswered attempt has applied, as far as one query per change shows. A deletion below a
// wildcard is sent again, and recognised as applied when the server rejects it.
func (w *updater) filterUnapplied(ctx context.Context, items []*encodedChangeSet) ([]*encodedChangeSet, error) {
	if !slices.ContainsFunc(items, func(it *encodedChangeSet) bool { return it.outcomeUnknown }) {
		return items, nil
	}
	stored, err := w.lookupChangedNames(ctx, items)
	if err != nil {
		return nil, err
	}
	var remaining []*encodedChangeSet
	for _, it := range items {
		if it.outcomeUnknown && !slices.ContainsFunc(it.changes, func(c dns.Change) bool { return stored.checkApplied(c) != nil }) {
			w.setResult(it.index, nil)
			continue
		}
		remaining = append(remaining, it)
	}
	return remaining, nil
}

// lookupChangedNames queries every changed record set, and ANY at fresh names.
func (w *updater) lookupChangedNames(ctx context.Context, items []*encodedChangeSet) (queryResults, error) {
	questions := questionsForChanges(items)
	for _, it := range items {
		if it.fresh {
			questions = append(questions, mdns.Question{Name: it.name, Qtype: mdns.TypeANY, Qclass: mdns.ClassINET})
		}
	}
	return w.queryRecords(ctx, questions)
}

func questionsForChanges(items []*encodedChangeSet) []mdns.Question {
	var questions []mdns.Question
	for _, it := range items {
		for _, c := range it.changes {
			code, _ := recordTypeCode(c.Type)
			questions = append(questions, mdns.Question{Name: c.Name, Qtype: code, Qclass: mdns.ClassINET})
		}
	}
	return questions
}
