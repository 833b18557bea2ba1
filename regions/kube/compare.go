package kube

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// compareConcurrency limits how many objects are compared at once in one cluster. Most of the time goes into round trips,
// so it is more than an overlay has. There is a limit all the same: an API server queues what it cannot serve at once, and
// refuses requests when its queues are full (priority and fairness: 429).
const compareConcurrency = 128

// comparison tells what applying objects would change, without changing anything.
type comparison struct {
	objects
	masker masker
}

// Compare asks the cluster what each object is now and what applying it as
// ManagerQuorate would make of it, by a server-side dry run, in the order given. Nothing
// is changed. Objects that name no namespace are looked for in the scope's. Of a
// StatefulSet that exists, replicas and partition stay as they are (ManagerRollout steps
// them); its dry run has the live sizes and classes of volumes, which the API server lets nobody change, and After has the
// desired ones. A refusal is part of the answer; an error means that there is no
// answer: Unreachable, Forbidden to read, or several of them.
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
		// One after the other: the first discovery serves all, and a dead cluster is asked once.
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

// compareTries is how often an object is compared while others write it.
const compareTries = 3

// compare reads an object and has its dry run made. If somebody wrote in between, that would look like a change of the apply.
func (c comparison) compare(ctx context.Context, t target, takeFrom []string) (state regions.ObjectState, err error) {
	for try, moved := 0, true; try < compareTries && moved && err == nil; try++ {
		var live *unstructured.Unstructured
		if live, err = c.get(ctx, t); err == nil {
			state, moved, err = c.compareWith(ctx, t, live, takeFrom)
		}
	}
	return state, err
}

// compareWith also reports whether the dry run found another version of the object than the given one (nil: none).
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
	if t.ref.Kind != "Namespace" { // no fields of a Namespace are taken, see EnsureNamespace
		state.Shared = withFormerOwners(slices.Concat(state.Shared, sharedWith(after)), live, takeFrom)
	}
	return state, moved, nil
}

// withVolumesOf returns a StatefulSet whose volume templates have the sizes and classes of another (nil: there is none). Any other object
// stays as it is.
func withVolumesOf(object, other *unstructured.Unstructured) *unstructured.Unstructured {
	if other == nil || !isStatefulSet(object) {
		return object
	}
	return &unstructured.Unstructured{Object: regions.WithVolumes(object.Object, regions.VolumesOf(other.Object))}
}

// presentable returns an object as it may be shown and compared.
func (c comparison) presentable(object *unstructured.Unstructured) map[string]any {
	return c.masker.masked(stripped(object))
}
