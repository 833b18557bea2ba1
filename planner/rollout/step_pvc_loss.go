package rollout

import (
	"cmp"
	"context"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
)

// refuseVolumeLoss fails if taking a target down would delete its volume, because its PVC was deleted after planning. v is the read that
// the action is based on. A deletion cannot be undone, so there is nothing to wait for.
func (b stepBase) refuseVolumeLoss(v clusterSnapshot, targets []regions.ReplicaID) error {
	if b.skips(disruption.KeepVolumes) || len(targets) == 0 || b.step.Payload.Replaces {
		return nil
	}
	for _, state := range v.sortedStates() {
		if state.NamespaceTerminating {
			return stalePlanError(fmt.Sprintf("%s: namespace %s is terminating, and everything in it will be deleted", state.Cluster,
				state.Namespace))
		}
	}
	for _, id := range targets {
		reason := planner.VolumeAtRiskReason(v.states[id.Cluster], id)
		if reason != "" && !(b.step.Payload.DiscardVolume && b.isVolumeLossApproved(v.states[id.Cluster], id)) {
			return stalePlanError(reason)
		}
	}
	return nil
}

// isVolumeLossApproved reports whether the user's approval still covers everything that would be lost with a replica: its PVCs are
// terminating, and no PV is known to be deleted with them.
func (stepBase) isVolumeLossApproved(state regions.ClusterState, id regions.ReplicaID) bool {
	for _, c := range regions.TerminatingPVCs(state, id) {
		if !c.Terminating || c.Reclaim != "" && !c.RetainsPV() {
			return false
		}
	}
	return true
}

// withVolumeLossCheck wraps a disruptive action so that refuseVolumeLoss runs immediately before it.
func (b stepBase) withVolumeLossCheck(targets []regions.ReplicaID, act func(context.Context,
	clusterSnapshot) error,
) func(context.Context, clusterSnapshot) error {
	return func(ctx context.Context, seen clusterSnapshot) error {
		if err := b.refuseVolumeLoss(seen, targets); err != nil {
			return err
		}
		return act(ctx, seen)
	}
}

func newRecreatePodAction(base stepBase) stepAction {
	if base.step.Payload.DiscardVolume {
		return restartWithEmptyVolumeStep{base}
	}
	return recreatePodsStep{base}
}

// restartWithEmptyVolumeStep deletes the pod of a replica that the user named, so that it restarts with an empty volume.
type restartWithEmptyVolumeStep struct{ stepBase }

func (s restartWithEmptyVolumeStep) targetReplica() regions.ReplicaID {
	return s.step.Payload.Targets[0]
}

func (s restartWithEmptyVolumeStep) performStep(ctx context.Context) error {
	return s.disruptionGuard().prepareAndRunWhenSafe(ctx, s.step.Disrupts, s.transferLeadership, func(ctx context.Context,
		seen clusterSnapshot,
	) error {
		state := seen.states[s.step.Cluster]
		pod := planner.FindPod(state, s.targetReplica())
		if pod == nil || planner.VolumeAtRiskReason(state, s.targetReplica()) == "" {
			return nil // already done; verifyStep waits for the replica
		}
		// The guard treats a replica that is down as a repair, but its data will be lost.
		check := s.newStepCheck()
		check.TakesDown = s.step.Disrupts
		check.PassedHealthCheck = !s.step.Payload.Repairs && s.disruptionGuard().needsHealthCheck(seen, s.step.Disrupts)
		if missing, err := s.evaluateChecks(check, s.collectEvidence(ctx, check, seen)); err != nil || len(missing) > 0 {
			return cmp.Or(err, error(pendingError(summarisePending(missing))))
		}
		if err := s.journalIntent(ctx, s.step.Summary, seen); err != nil {
			return err
		}
		return s.statefulSetClient().deletePod(ctx, *pod)
	})
}

func (s restartWithEmptyVolumeStep) transferLeadership(ctx context.Context, seen clusterSnapshot) error {
	if s.run.Profile.Hooks.LeadershipTransfer == nil {
		return nil
	}
	return leadershipTransfer{stepBase: s.stepBase, target: s.targetReplica()}.ensureNotLeader(ctx, seen)
}

func (s restartWithEmptyVolumeStep) verifyStep(ctx context.Context) error {
	return s.waiter().waitWithFreshRead(ctx, s.waiter().replicaWaitSpec(s.step.Payload.Targets, s.step.Payload.Condition,
		planner.VolumeAtRiskReason))
}
