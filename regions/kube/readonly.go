package kube

import (
	"context"

	"quorate.dev/quorate/regions"
)

const readOnly = "read-only mode: no server-side dry run"

// CompareReadOnly is like Compare, but sends only GET requests. It merges each object client-side and sets ClientSide, so it cannot
// detect defaults, conflicts, rejections or webhook mutations.
func (c comparison) CompareReadOnly(ctx context.Context, scope Scope, objects []map[string]any) ([]regions.ObjectState, error) {
	return c.compareAll(ctx, scope, objects, c.beside)
}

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
