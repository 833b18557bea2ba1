package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// remountStep restarts a replica whose file systems could not be expanded online.
type remountStep struct{ stepBase }

func (r remountStep) target() regions.ReplicaID { return r.step.Payload.Targets[0] }

func (r remountStep) small(state regions.ClusterState) []regions.Volume {
	id := r.target()
	all := regions.VolumesIn(state, id.Pool, id.Ordinal+1, regions.VolumesOf(remaking(r).desired()))
	return slices.DeleteFunc(all, func(v regions.Volume) bool { return v.Replica != id || v.Fit() != regions.TooSmall })
}

// waitsForDriver reports whether the volume itself has yet to be expanded, and not only its file system.
func waitsForDriver(v regions.Volume) bool {
	return !v.Asked() || v.Claim.Resize.Stage != regions.ResizeOnNode
}

func (r remountStep) satisfied(ctx context.Context) (bool, string) {
	state, seen := r.observeAll(ctx, []string{r.step.Cluster}).states[r.step.Cluster]
	return seen && len(r.small(state)) == 0, "the file system of " + r.target().String() + " is already expanded"
}

// perform deletes the pod. If the driver needs the volume detached, it deletes the StatefulSet first, whose controller would otherwise
// recreate the pod immediately. The StatefulSet is always recreated afterwards.
func (r remountStep) perform(ctx context.Context) error {
	if err := r.expandDeferred(ctx); err != nil {
		return err
	}
	if grown, _ := r.satisfied(ctx); grown {
		return nil
	}
	var gone *orphaned
	var before view
	err := r.guard().runAfter(ctx, r.step.Disrupts, restartStep(r).handOver, func(ctx context.Context, seen view) (err error) {
		state := seen.states[r.step.Cluster]
		pod, small := planner.FindPod(state, r.target()), r.small(state)
		detaches := slices.ContainsFunc(small, waitsForDriver)
		if len(small) == 0 || !detaches && (pod == nil || pod.Terminating) {
			return nil
		}
		if changed := planner.ReturnsChanged(state, r.target()); changed != "" {
			return outdated(changed)
		}
		if detaches {
			before = seen
			gone, err = remaking(r).orphan(ctx, seen)
			return err
		}
		if err := r.intend(r.step.Summary, seen); err != nil {
			return err
		}
		return r.pools().deletePod(ctx, *pod)
	})
	if gone == nil {
		return err
	}
	if err == nil {
		err = r.detach(ctx, before)
	}
	return remaking(r).finish(ctx, *gone, gone.set.Volumes, err)
}

// expandDeferred runs this cluster's expansions that were deferred because of another driver (expandPVCStep.isAlreadyDone). If this
// cluster's driver needs detaching too, the first PVC shows that, and the others stay deferred.
func (r remountStep) expandDeferred(ctx context.Context) error {
	var state regions.ClusterState
	err := r.pools().until(ctx, resizeRecheck, func(_ context.Context, seen view) error {
		state = seen.states[r.step.Cluster]
		return nil
	})
	if err != nil {
		return err
	}
	var requested []growStep
	for _, s := range r.plan.Steps {
		if !expandsPVC(s) || s.Cluster != r.step.Cluster {
			continue
		}
		grow := growStep(r)
		grow.step.Payload = s.Payload
		v, found := grow.volume(state)
		if own, _ := grow.isOfflineOnly(v); !found || own || !needsRequest(v) {
			continue
		}
		if len(requested) == 0 { // no backoff may build up while the restart waits for an approval or a maintenance window
			if err := r.guard().awaitPermission(ctx, r.step.Disrupts); err != nil {
				return err
			}
		}
		if err := grow.perform(ctx); err != nil {
			return err
		}
		if err := grow.verify(ctx); err != nil {
			return err
		}
		requested = append(requested, grow)
	}
	return r.awaitOnlineExpansion(ctx, requested)
}

// awaitOnlineExpansion gives the kubelets time to expand mounted file systems, so that no replica restarts needlessly.
func (r remountStep) awaitOnlineExpansion(ctx context.Context, steps []growStep) error {
	giveUp := r.Now().Add(planner.GrowsWithin(r.Topology))
	for _, grow := range steps {
		err := grow.until(ctx, func(_ context.Context, _ view, v regions.Volume) error {
			if v.Fit() == regions.TooSmall && !waitsForDriver(v) && r.Now().Before(giveUp) {
				return notYet(fmt.Sprintf("the kubelet to expand the file system of PVC %s", v))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// detach deletes the orphaned pod, and waits until the driver has expanded its volumes.
func (r remountStep) detach(ctx context.Context, before view) error {
	if _, err := applyStep(r).settled(ctx, r.target().Pool); err != nil {
		return err
	}
	err := r.untilFresh(ctx, r.timeout(), func(ctx context.Context, seen view) error {
		if id, found := wentDown(before, seen); found {
			return outdated("replica " + id.String() + " went down during this step")
		}
		pod := planner.FindPod(seen.states[r.step.Cluster], r.target())
		if pod == nil {
			return nil
		}
		if err := r.intend(r.step.Summary, seen); err != nil {
			return err
		}
		return r.pools().deletePod(ctx, *pod)
	})
	if err != nil {
		return err
	}
	giveUp := r.Now().Add(growStep(r).patience(regions.ResizeFailed))
	return r.pools().until(ctx, resizeRecheck, func(ctx context.Context, seen view) error {
		return r.expandDetached(ctx, before, seen, r.Now().After(giveUp))
	})
}

// expandDetached requests the new size once the pod is gone. It returns a pendingError until the driver has expanded the replica's
// volumes. If overdue, a driver error fails the step, so that the replica comes back.
func (r remountStep) expandDetached(ctx context.Context, before, seen view, overdue bool) error {
	state := seen.states[r.step.Cluster]
	if id, found := wentDown(before, seen, r.target()); found {
		return outdated("replica " + id.String() + " went down while its StatefulSet was temporarily deleted for the volume expansion. " +
			"The replica cannot recover until the StatefulSet is recreated")
	}
	if planner.FindPod(state, r.target()) != nil {
		return notYet("pod " + r.target().String() + " to terminate")
	}
	small := r.small(state)
	for _, v := range small {
		if needsRequest(v) {
			return cmp.Or[error](growStep(r).requestSize(ctx, seen, v), notYet(fmt.Sprintf("the CSI driver to expand PVC %s", v)))
		}
	}
	if at := slices.IndexFunc(small, waitsForDriver); at >= 0 {
		return growStep(r).judge(small[at], false, overdue)
	}
	return nil
}

// wentDown returns a replica that was up in before and is down in now. It checks only the clusters in now.
func wentDown(before, now view, except ...regions.ReplicaID) (regions.ReplicaID, bool) {
	for _, state := range now.all() {
		for _, was := range before.states[state.Cluster].Pods {
			if pod := planner.FindPod(state, was.ID); was.Up() && (pod == nil || !pod.Up()) && !slices.Contains(except, was.ID) {
				return was.ID, true
			}
		}
	}
	return regions.ReplicaID{}, false
}

func (r remountStep) verify(ctx context.Context) error {
	grown := func(state regions.ClusterState, _ regions.ReplicaID) string {
		if small := r.small(state); len(small) > 0 {
			return fmt.Sprintf("the file system of PVC %s to be expanded (currently %s)", small[0], small[0].Claim.Capacity)
		}
		return ""
	}
	return r.waits().await(ctx, r.waits().forReplicas(r.step.Payload.Targets, r.step.Payload.Condition, grown))
}
