package kube

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

// compareConcurrency limits concurrent comparisons in one cluster. Round trips dominate, so it exceeds the size of a typical overlay. A
// limit is still needed, because API Priority and Fairness responds with 429 when its queues are full.
const compareConcurrency = 128

// objectComparer computes what an apply would change, without changing anything.
type objectComparer struct {
	objectClient
	masker secretMasker
}

// Compare returns, in the given order, each object's live state and the result of a server-side dry-run apply as ManagerQuorate. Objects
// without a namespace default to the scope's.
//
// An existing StatefulSet keeps its replicas and partition, which ManagerRollout owns. Its dry run uses the live volume sizes and
// StorageClasses, which are immutable, while After has the desired ones.
//
// A rejected dry run is part of the result. An error means that there is no result: Unreachable, Forbidden, or several of them.
func (c objectComparer) Compare(ctx context.Context, scope Scope, objects []map[string]any) ([]regions.ObjectState, error) {
	return c.compareAll(ctx, scope, objects, func(ctx context.Context, t resolvedObject) (regions.ObjectState, error) {
		state, err := c.compareObject(ctx, t, scope.TakeFrom)
		isPrivileged := drains.IsClusterScopedObject(t.ref, scope.Namespace) || schedules.NeedsAdministrator(scope.Deployment, t.ref)
		if _, forbidden := errors.AsType[*Forbidden](err); forbidden && isPrivileged {
			state, err = c.compareClientSide(ctx, t) // a dry run needs write access, which only an apply has
			state.ClientSide = "no permission for a dry run"
		}
		return state, err
	})
}

func (c objectComparer) compareAll(
	ctx context.Context, scope Scope, objects []map[string]any, compare func(context.Context, resolvedObject) (regions.ObjectState, error),
) ([]regions.ObjectState, error) {
	states := make([]regions.ObjectState, len(objects))
	errs := make([]error, len(objects))
	var group errgroup.Group
	group.SetLimit(compareConcurrency)
	for i, object := range objects {
		// Resolve sequentially, so that discovery runs once and an unreachable cluster is tried once.
		t, err := c.resolveObject(ctx, object, scope.Namespace)
		if meta.IsNoMatchError(err) {
			states[i] = c.unknownKindState(t)
			continue
		}
		if err != nil {
			errs[i] = err
			break
		}
		group.Go(func() error {
			states[i], errs[i] = compare(ctx, t)
			if schedules.NeedsAdministrator(scope.Deployment, t.ref) { // the mode apply could not take it over
				states[i].Shared = nil
			}
			return nil
		})
	}
	_ = group.Wait() // the tasks report through errs
	if err := combineErrors(errs); err != nil {
		return nil, err
	}
	skipEscalationRejections(states)
	return states, nil
}

func (c objectComparer) unknownKindState(t resolvedObject) regions.ObjectState {
	return regions.ObjectState{
		Ref: t.ref, After: c.sanitize(t.object),
		Rejected: "the cluster does not serve kind " + t.ref.Kind + " in " + t.ref.APIVersion + "; install its " +
			"CustomResourceDefinition, or use a Kubernetes version that supports it",
	}
}

// maxCompareAttempts limits how often an object is compared again after a concurrent write.
const maxCompareAttempts = 3

// compareObject reads an object and dry-runs its apply. It retries after a write in between, which would appear as part of the diff.
func (c objectComparer) compareObject(ctx context.Context, t resolvedObject, takeFrom []string) (state regions.ObjectState, err error) {
	for try, stale := 0, true; try < maxCompareAttempts && stale && err == nil; try++ {
		var live *unstructured.Unstructured
		if live, err = c.getLiveObject(ctx, t); err == nil {
			state, stale, err = c.compareWithLive(ctx, t, live, takeFrom)
		}
	}
	return state, err
}

// compareWithLive also reports whether the dry run saw a different version than live, which is nil for a missing object.
func (c objectComparer) compareWithLive(
	ctx context.Context, t resolvedObject, live *unstructured.Unstructured, takeFrom []string,
) (state regions.ObjectState, stale bool, err error) {
	state = regions.ObjectState{Ref: t.ref}
	version := ""
	if live != nil {
		state.Live, state.AppliedBy, version = c.sanitize(live), detectGitOpsTool(live), live.GetResourceVersion()
	}
	dryRunCtx, collector := withWarningCollector(ctx)
	var result dryRunResult
	state.PodsRefused, err = c.podSecurityRejection(ctx, t, live, func() (after *unstructured.Unstructured, err error) {
		result, err = c.dryRunApply(dryRunCtx, t, fieldsToApply(withVolumeTemplatesFrom(t.object, live), live), live, ManagerQuorate)
		return result.after, err
	})
	stale = result.after != nil && result.after.GetResourceVersion() != version
	if err == nil && result.namespaceMissing {
		result, err = c.dryRunInDefaultNamespace(ctx, t, result, collector)
	}
	if err != nil {
		return regions.ObjectState{}, false, err
	}
	state.Warnings, state.Left = collector.sortedWarnings(), foreignMetadataConflicts(t.object, live)
	state.Conflicts, state.Shared = withWriteTimes(result.conflicts, live), result.coOwners
	state.ClientSide, state.Rejected = result.skipReason, result.rejected
	after := result.after
	if after == nil {
		after = mergeClientSide(t.object, live)
	} else {
		after = withVolumeTemplatesFrom(withLiveRolloutFields(withoutAdmissionMetadata(after, t.object, live), live), t.object)
	}
	state.After = c.sanitize(after)
	if t.ref.Kind != "Namespace" { // quorate takes over no fields of a Namespace; see EnsureNamespace
		state.Shared = withPreviousManagers(slices.Concat(state.Shared, removableCoOwners(after)), live, takeFrom)
	}
	return state, stale, nil
}

// withVolumeTemplatesFrom returns a StatefulSet with the volume sizes and StorageClasses of other. If other is nil or the object is of
// another kind, it returns the object unchanged.
func withVolumeTemplatesFrom(object, other *unstructured.Unstructured) *unstructured.Unstructured {
	if other == nil || !isStatefulSet(object) {
		return object
	}
	return &unstructured.Unstructured{Object: regions.WithVolumeTemplates(object.Object, regions.VolumeTemplatesOf(other.Object))}
}

// sanitize removes server-managed fields and masks Secret values, for display and diffing.
func (c objectComparer) sanitize(object *unstructured.Unstructured) map[string]any {
	return c.masker.maskSecretValues(withoutServerFields(object))
}
