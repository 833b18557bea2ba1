package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// remountStep restarts a replica whose file systems have not grown while they were mounted.
type remountStep struct{ stepBase }

func (r remountStep) target() regions.ReplicaID { return r.step.Payload.Targets[0] }

// small returns the replica's volumes that have yet to grow.
func (r remountStep) small(state regions.ClusterState) []regions.Volume {
	id := r.target()
	all := regions.VolumesIn(state, id.Pool, id.Ordinal+1, regions.VolumesOf(remaking(r).desired()))
	return slices.DeleteFunc(all, func(v regions.Volume) bool { return v.Replica != id || v.Fit() != regions.TooSmall })
}

// waitsForDriver reports whether a volume has yet to grow itself, and not only its file system.
func waitsForDriver(v regions.Volume) bool { return v.Claim.Resize.Stage != regions.ResizeOnNode }

func (r remountStep) satisfied(ctx context.Context) (bool, string) {
	state, seen := r.observeAll(ctx, []string{r.step.Cluster}).states[r.step.Cluster]
	return seen && len(r.small(state)) == 0, "the file system of " + r.target().String() + " has grown"
}

// perform deletes the pod. If the driver needs the volume detached, the StatefulSet goes first: its controller would make the pod again at
// once. Whatever happens then, the StatefulSet is made anew.
func (r remountStep) perform(ctx context.Context) error {
	var gone *orphaned
	var before view
	err := r.guard().runAfter(ctx, r.step.Disrupts, restartStep(r).handOver, func(ctx context.Context, seen view) (err error) {
		state := seen.states[r.step.Cluster]
		pod, small := planner.FindPod(state, r.target()), r.small(state)
		if len(small) == 0 || pod == nil || pod.Terminating {
			return nil
		}
		if changed := planner.ReturnsChanged(state, r.target()); changed != "" {
			return outdated(changed)
		}
		if slices.ContainsFunc(small, waitsForDriver) {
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

// detach ends the pod that no StatefulSet owns any more, and waits until the driver has done its part.
func (r remountStep) detach(ctx context.Context, before view) error {
	if _, err := applyStep(r).settled(ctx, r.target().Pool); err != nil {
		return err
	}
	err := r.untilFresh(ctx, r.timeout(), func(ctx context.Context, seen view) error {
		if id, found := wentDown(before, seen); found {
			return outdated(id.String() + " has gone down meanwhile")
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
	return r.pools().until(ctx, resizeRecheck, func(_ context.Context, seen view) error {
		state := seen.states[r.step.Cluster]
		if id, found := wentDown(before, seen, r.target()); found {
			return outdated(id.String() + " has gone down meanwhile, and needs its StatefulSet")
		}
		small := r.small(state)
		if at := slices.IndexFunc(small, waitsForDriver); at >= 0 {
			return growStep(r).judge(small[at], false, false)
		}
		if planner.FindPod(state, r.target()) != nil {
			return notYet("the pod of " + r.target().String() + " to end")
		}
		return nil
	})
}

// wentDown returns a replica that was up in one view and is not in a later one, as far as that shows its cluster.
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
			return fmt.Sprintf("the file system of %s to grow from %s", small[0], small[0].Claim.Capacity)
		}
		return ""
	}
	return r.waits().await(ctx, r.waits().forReplicas(r.step.Payload.Targets, r.step.Payload.Condition, grown))
}
