package kube

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// compareConcurrency limits concurrent comparisons in one cluster. Round trips dominate, so it exceeds the size of a typical overlay. A
// limit is still needed, because API Priority and Fairness responds with 429 when its queues are full.
const compareConcurrency = 128

// comparison computes what an apply would change, without changing anything.
type comparison struct {
	objects
	masker masker
}

// Compare returns, in the given order, each object's live state and the result of a server-side dry-run apply as ManagerQuorate. Objects
// without a namespace default to the scope's.
//
// An existing StatefulSet keeps its replicas and partition, which ManagerRollout owns. Its dry run uses the live volume sizes and
// StorageClasses, which are immutable, while After has the desired ones.
//
// A rejected dry run is part of the result. An error means that there is no result: Unreachable, Forbidden, or several of them.
func (c comparison) Compare(ctx context.Context, scope Scope, objects []map[string]any) ([]regions.ObjectState, error) {
	return c.compareAll(ctx, scope, objects, func(ctx context.Context, t target) (regions.ObjectState, error) {
		return c.compare(ctx, t, scope.TakeFrom)
	})
}

func (c comparison) compareAll(
	ctx context.Context, scope Scope, objects []map[string]any, compare func(context.Context, target) (regions.ObjectState, error),
) ([]regions.ObjectState, error) {
	states := make([]regions.ObjectState, len(objects))
	errs := make([]error, len(objects))
	var group errgroup.Group
	group.SetLimit(compareConcurrency)
	for i, object := range objects {
		// Resolve sequentially, so that discovery runs once and an unreachable cluster is tried once.
		t, err := c.target(ctx, object, scope.Namespace)
		if meta.IsNoMatchError(err) {
			states[i] = c.unknownKind(t)
			continue
		}
		if err != nil {
			errs[i] = err
			break
		}
		group.Go(func() error {
			states[i], errs[i] = compare(ctx, t)
			return nil
		})
	}
	_ = group.Wait() // the tasks report through errs
	if err := gather(errs); err != nil {
		return nil, err
	}
	return states, nil
}

func (c comparison) unknownKind(t target) regions.ObjectState {
	return regions.ObjectState{
		Ref: t.ref, After: c.presentable(t.object),
		Rejected: "the cluster does not serve kind " + t.ref.Kind + " in " + t.ref.APIVersion + "; install its " +
			"CustomResourceDefinition, or use a Kubernetes version that supports it",
	}
}

// compareTries limits how often an object is compared again after a concurrent write.
const compareTries = 3

// compare reads an object and dry-runs its apply. It retries after a write in between, which would appear as part of the diff.
func (c comparison) compare(ctx context.Context, t target, takeFrom []string) (state regions.ObjectState, err error) {
	for try, moved := 0, true; try < compareTries && moved && err == nil; try++ {
		var live *unstructured.Unstructured
		if live, err = c.get(ctx, t); err == nil {
			state, moved, err = c.compareWith(ctx, t, live, takeFrom)
		}
	}
	return state, err
}

// compareWith also reports whether the dry run saw a different version than live, which is nil for a missing object.
func (c comparison) compareWith(
	ctx context.Context, t target, live *unstructured.Unstructured, takeFrom []string,
) (state regions.ObjectState, moved bool, err error) {
	state = regions.ObjectState{Ref: t.ref}
	version := ""
	if live != nil {
		state.Live, state.AppliedBy, version = c.presentable(live), appliedBy(live), live.GetResourceVersion()
	}
	asking, said := collecting(ctx)
	var result dryRunResult
	state.PodsRefused, err = c.refusedPods(ctx, t, live, func() (after *unstructured.Unstructured, err error) {
		result, err = c.dryRun(asking, t, ours(withVolumesOf(t.object, live), live), live, ManagerQuorate)
		return result.after, err
	})
	moved = result.after != nil && result.after.GetResourceVersion() != version
	if err == nil && result.unmade {
		result, err = c.judgeUnmade(ctx, t, result, said)
	}
	if err != nil {
		return regions.ObjectState{}, false, err
	}
	state.Warnings, state.Left = said.sorted(), leftFields(t.object, live)
	state.Conflicts, state.Shared = dated(result.conflicts, live), result.shared
	state.ClientSide, state.Rejected = result.clientSide, result.rejected
	after := result.after
	if after == nil {
		after = merged(t.object, live)
	} else {
		after = withVolumesOf(withRolloutOf(after, live), t.object)
	}
	state.After = c.presentable(after)
	if t.ref.Kind != "Namespace" { // quorate takes over no fields of a Namespace; see EnsureNamespace
		state.Shared = withFormerOwners(slices.Concat(state.Shared, sharedWith(after)), live, takeFrom)
	}
	return state, moved, nil
}

// withVolumesOf returns a StatefulSet with the volume sizes and StorageClasses of other. If other is nil or the object is of another
// kind, it returns the object unchanged.
func withVolumesOf(object, other *unstructured.Unstructured) *unstructured.Unstructured {
	if other == nil || !isStatefulSet(object) {
		return object
	}
	return &unstructured.Unstructured{Object: regions.WithVolumes(object.Object, regions.VolumesOf(other.Object))}
}

// presentable removes server-managed fields and masks Secret values, for display and diffing.
func (c comparison) presentable(object *unstructured.Unstructured) map[string]any {
	return c.masker.masked(stripped(object))
}
