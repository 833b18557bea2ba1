package kube

import (
	"context"

	"quorate.dev/quorate/regions"
)

// readOnly is why CompareReadOnly makes no dry run.
const readOnly = "read-only mode: no server-side dry run"

// CompareReadOnly is Compare that only reads (GET): each object is merged with the live one here, without what the API
// server would fill in, and with ClientSide set. It cannot see conflicts, refusals, and what webhooks change.
func (c comparison) CompareReadOnly(ctx context.Context, scope Scope, objects []map[string]any) ([]regions.ObjectState, error) {
	return c.compareAll(ctx, scope, objects, c.beside)
}

// beside compares an object with the live one by merging them.
func (c comparison) beside(ctx context.Context, t target) (regions.ObjectState, error) {
	live, err := c.get(ctx, t)
	if err != nil {
		return regions.ObjectState{}, err
	}
	after := merged(t.object, live)
	state := regions.ObjectState{Ref: t.ref, ClientSide: readOnly, After: c.presentable(after), Shared: sharedWith(after)}
	if live != nil {
		state.Live, state.AppliedBy = c.presentable(live), appliedBy(live)
	}
	return state, nil
}
