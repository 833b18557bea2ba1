package kube

import (
	"context"

	"quorate.dev/quorate/regions"
)

const readOnlySkipReason = "read-only mode: no server-side dry run"

// CompareReadOnly is like Compare, but sends only GET requests. It merges each object client-side and sets ClientSide, so it cannot
// detect defaults, conflicts, rejections or webhook mutations.
func (c objectComparer) CompareReadOnly(ctx context.Context, scope Scope, objects []map[string]any) ([]regions.ObjectState, error) {
	return c.compareAll(ctx, scope, objects, c.compareClientSide)
}

func (c objectComparer) compareClientSide(ctx context.Context, t resolvedObject) (regions.ObjectState, error) {
	live, err := c.getLiveObject(ctx, t)
	if err != nil {
		return regions.ObjectState{}, err
	}
	after := mergeClientSide(t.object, live)
	state := regions.ObjectState{Ref: t.ref, ClientSide: readOnlySkipReason, After: c.sanitize(after), Shared: removableCoOwners(after)}
	if live != nil {
		state.Live, state.AppliedBy = c.sanitize(live), detectGitOpsTool(live)
	}
	return state, nil
}
