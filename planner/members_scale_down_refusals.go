package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

const restoreReplicaCountsHint = "restore the previous replica counts"

// refuseUnsafeScaleDown checks the preconditions of a removal. A removal that an earlier run started is exempt from most of them.
func refuseUnsafeScaleDown(ps *planState, b *planBuilder, removed []replica) {
	if unavailable := ps.unavailableMemberClusters(); len(unavailable) > 0 {
		b.refuseUnavailable(unavailable, "", "scaling down requires all clusters to be available, but "+b.plan.describeUnavailable())
		return
	}
	refuseUnretainableVolumes(ps, b, removed)
	if !slices.ContainsFunc(removed, func(r replica) bool { return !r.removalStarted() }) {
		return
	}
	needsReplace := false
	for _, p := range ps.allPools() {
		for ordinal := range p.want {
			if why := p.needsReplace[ordinal]; why != "" {
				b.addRefusal(Refusal{
					Code: codeMembershipChanging, Cluster: p.cluster.name,
					Message: fmt.Sprintf("cannot scale down while %s needs to be replaced: %s", p.replicaID(ordinal), why),
					Hint:    "replace it first: quorate replace " + p.replicaID(ordinal).String(),
				})
				needsReplace = true
			}
		}
	}
	if !needsReplace && !ps.isRemovalInProgress() && !ps.expandingRegions {
		refuseScaleDownWhileUnstable(ps, b)
	}
}

// refuseScaleDownWhileUnstable refuses a removal during an update, or while replicas are down that the plan could recover only later.
func refuseScaleDownWhileUnstable(ps *planState, b *planBuilder) {
	for _, p := range ps.allPools() {
		sts := FindStatefulSet(p.cluster.state, p.name)
		if sts == nil || sts.Replicas == 0 || sts.ObservedGeneration == 0 {
			continue
		}
		if reason := PendingUpdateReason(p.cluster.state, *sts); reason != "" {
			b.addRefusal(Refusal{
				Code: "update-pending", Cluster: p.cluster.name, Message: p.cluster.name + ": cannot scale down while " + reason,
				Hint: restoreReplicaCountsHint + ", and finish or roll back the update. Then scale down",
			})
			return
		}
	}
	if ps.hasMissingReplicas() && ps.mustScaleDownBeforeApply() || !ps.hasMissingReplicas() && !b.hasQuorum() {
		b.addRefusal(Refusal{
			Code: "replicas-down", Message: "cannot scale down while replicas are down or missing",
			Hint: restoreReplicaCountsHint + " and run `quorate apply`. Then scale down",
		})
	}
}

// haveRemovalsStarted reports whether the database confirms that earlier runs began to remove all of these replicas.
func (ps *planState) haveRemovalsStarted(ids []regions.ReplicaID) bool {
	return !slices.ContainsFunc(ids, func(id regions.ReplicaID) bool {
		p := ps.findPool(id)
		return p == nil || !replica{p, id.Ordinal}.removalStarted()
	})
}

func refuseUnretainableVolumes(ps *planState, b *planBuilder, removed []replica) {
	for _, s := range ps.clusters {
		here := slices.DeleteFunc(slices.Clone(removed), func(r replica) bool { return r.pool.cluster != s })
		if len(here) == 0 {
			continue
		}
		r, refusal := here[0], ps.retentionRefusal(s)
		if refusal == nil {
			continue
		}
		switch {
		case !ps.KeepPVCNames:
			refusal.Hint += ". Alternatively, re-run with --keep-pvc-names. The PVCs then keep their names, so do not scale up " +
				"manually: the new pods would start with the data of removed members"
		case r.pool.live != nil && r.pool.live.DropsPVCs:
			refusal.Hint += ". Alternatively, set persistentVolumeClaimRetentionPolicy.whenScaled to Retain, so that the StatefulSet " +
				"does not delete the PVCs. Then re-run with --keep-pvc-names"
		case slices.ContainsFunc(here, func(r replica) bool { return r.ordinal < r.pool.want }):
			refusal.Hint += ". Alternatively, finish the scale-down with the lower replica count first, because a new replica would " +
				"reuse one of these PVCs"
		default:
			b.addNote(fmt.Sprintf("%s: the PVCs of %s keep their names (--keep-pvc-names), so scaling up manually would reuse them and "+
				"start pods with the data of removed members", s.name, joinIDs(replicaIDs(here))))
			continue
		}
		b.addRefusal(*refusal)
	}
}

func pvPermissionRefusal(cluster string, ids []regions.ReplicaID) Refusal {
	return Refusal{
		Code: "volumes-denied", Cluster: cluster,
		Message: fmt.Sprintf("%s: no permission to modify PVs, so the volumes of %s cannot be retained. quorate moves a removed "+
			"replica's PV to a PVC with a new name, so that no new pod mounts its outdated data", cluster, joinIDs(ids)),
		Hint: "grant the permissions printed by `quorate rbac --mode volumes --cluster " + cluster + "`",
	}
}

// refuseRemovalBelowSurvivalGoal checks survive.whileUpdating after each removal, and survive.failure after the last. The remaining
// replicas count as ready, because the run waits for them.
func refuseRemovalBelowSurvivalGoal(ps *planState, b *planBuilder, step Step, last bool) {
	if ps.haveRemovalsStarted(step.Payload.Targets) || b.members.Layout.Model == regions.ModelNone {
		return
	}
	layout := b.members.Layout
	layout.Replication = regions.RulesAfterRebalancing(layout.Replication) // unplaced ranges are no reason to keep a member
	tolerance := layout.FaultTolerance(nil)
	declared, enforced := b.plan.Goal, b.plan.Goal.enforced()
	reason := SurvivalGoalViolation(tolerance, goalFor(tolerance, declared.WhileUpdating, enforced.WhileUpdating))
	if goal := goalFor(tolerance, declared.Failure, enforced.Failure); last && tolerance.Cap(goal) != goal {
		reason = fmt.Sprintf("survive.failure requires tolerating the loss of one %s, and this removal would break that requirement. "+
			"After the removal, the database %s. The quorum margin is the number of additional voting replicas that can fail", goal,
			tolerance)
	}
	if reason == "" {
		return
	}
	hint := "remove fewer replicas, or lower the survival goal (spec.survive)"
	if ps.addsReplicas() {
		hint = "add the new replicas in a separate run first, then scale down"
	}
	b.addRefusal(Refusal{
		Code: codeBreaksGoal, Cluster: step.Cluster, Step: step.ID, Message: step.Summary + ": " + reason + b.describeWeakestRule(),
		Hint: hint,
	})
}

// replicaRemovalDrift returns the replica removals that are not in the saved plan.
func (s *SavedPlan) replicaRemovalDrift(fresh *Plan) []Drift {
	var out []Drift
	for _, id := range fresh.RemovedReplicas() {
		if !slices.Contains(s.RemovedReplicas(), id) {
			out = append(out, Drift{"replicas", id.Cluster, id.Pod() + " would now be removed, which is not in the saved plan"})
		}
	}
	return out
}
