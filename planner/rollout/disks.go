package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// keepsDisks fails if taking a target down would delete its volume, because its PVC was deleted after planning. v is the read that the
// action is based on. A deletion cannot be undone, so there is nothing to wait for.
func (b stepBase) keepsDisks(v view, targets []regions.ReplicaID) error {
	if !b.plan.Promise.InForce || len(targets) == 0 || b.step.Payload.Replaces {
		return nil
	}
	for _, state := range v.all() {
		if state.NamespaceTerminating {
			return outdated(fmt.Sprintf("%s: namespace %s is terminating, and everything in it will be deleted", state.Cluster,
				state.Namespace))
		}
	}
	for _, id := range targets {
		reason := planner.DiskGoes(v.states[id.Cluster], id)
		if reason != "" && !(b.step.Payload.LoseDisk && b.gaveUp(v.states[id.Cluster], id)) {
			return outdated(reason)
		}
	}
	return nil
}

// gaveUp reports whether the user's approval still covers everything that would be lost with a replica: its PVCs are terminating, and no
// PV is known to be deleted with them.
func (stepBase) gaveUp(state regions.ClusterState, id regions.ReplicaID) bool {
	for _, c := range regions.GoingClaims(state, id) {
		if !c.Terminating || c.Reclaim != "" && !c.Kept() {
			return false
		}
	}
	return true
}

// keepingDisks wraps a disruptive action so that refuseVolumeLoss runs immediately before it.
func (b stepBase) keepingDisks(targets []regions.ReplicaID, act func(context.Context, view) error) func(context.Context, view) error {
	return func(ctx context.Context, seen view) error {
		if err := b.keepsDisks(seen, targets); err != nil {
			return err
		}
		return act(ctx, seen)
	}
}

func replaceAction(base stepBase) action {
	if base.step.Payload.LoseDisk {
		return diskStep{base}
	}
	return replaceStep{base}
}

// diskStep deletes the pod of a replica that the user named, so that it restarts with an empty volume.
type diskStep struct{ stepBase }

func (s diskStep) target() regions.ReplicaID { return s.step.Payload.Targets[0] }

func (s diskStep) perform(ctx context.Context) error {
	return s.guard().runAfter(ctx, s.step.Disrupts, s.handOver, func(ctx context.Context, seen view) error {
		state := seen.states[s.step.Cluster]
		pod := planner.FindPod(state, s.target())
		if pod == nil || planner.DiskGoes(state, s.target()) == "" {
			return nil // already done; verifyStep waits for the replica
		}
		others := downReasons(seen)
		delete(others, s.target())
		// Check this even if the replica is already down, because its data will be lost.
		if missing := s.promiseBlocker(seen, others, s.step.Disrupts); len(missing) > 0 {
			return notYet(missing[0])
		}
		if err := s.intend(s.step.Summary, seen); err != nil {
			return err
		}
		return s.pools().deletePod(ctx, *pod)
	})
}

func (s diskStep) handOver(ctx context.Context, seen view) error {
	if s.Profile.Hooks.Handover == nil {
		return nil
	}
	return handover{stepBase: s.stepBase, target: s.target()}.moveAway(ctx, seen)
}

func (s diskStep) verify(ctx context.Context) error {
	return s.waits().await(ctx, s.waits().forReplicas(s.step.Payload.Targets, s.step.Payload.Condition, planner.DiskGoes))
}
