package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/participation"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// This file has the checks that no repair is exempt from: a step must not stop a replica that the database needs, or give up the last
// copy of a write (docs/decisions/planning-and-rollouts.md).

const hintAcceptOutage = "If you accept an outage, re-run the command with --expect-unavailable"

// participationOf returns what the members contribute now. A profile that cannot show it is judged by its pods and its health check.
func (ps *planState) participationOf(layout regions.Layout) participation.View {
	return participation.Observe(participation.Evidence{
		Hooks: ps.Profile.Hooks, Layout: layout, States: ps.clusterStates, Health: ps.Health,
		Reports: ps.Participation, IsQueried: ps.Evidence.IsKnown(evidence.Participation) || ps.failsToQueryParticipation(),
	})
}

// failsToQueryParticipation reports whether a run is denied the queries. A role that may only delete retained volumes never had them.
func (ps *planState) failsToQueryParticipation() bool {
	status := ps.Evidence[evidence.Participation].Status
	return ps.running != nil && !ps.running.Plan.Discards && (status == evidence.Failed || status == evidence.Forbidden)
}

// stoppedReplicas returns the replicas that a step stops or takes the volume of, whether or not they are ready.
func (ps *planState) stoppedReplicas(s Step) []regions.ReplicaID {
	t := s.Traits()
	removesRunningMember := removesMember(s) && ps.Topology.HasDynamicMembership() && !ps.Profile.Members.ReplacesVolumeOfVoter()
	switch {
	case s.Disruptive():
		return s.Disrupts
	case ps.isOldVolumeGone(s):
	case t.PreparesRemoval && t.Replicas == EffectStops, givesUpVolume(s), s.Payload.Replaces && removesRunningMember:
		return s.Payload.Targets
	}
	return nil
}

// givesUpVolume reports whether the step takes the volume of a member, or commits the run to that.
func givesUpVolume(s Step) bool {
	t := s.Traits()
	return s.Payload.DiscardVolume && t.Destroys || s.Payload.Replaces && (t.RetainsVolumes || t.Final != "" && !s.Payload.KeepsVolume)
}

// isOldVolumeGone reports whether the step continues a replacement whose replica no longer has the volume that was marked.
func (ps *planState) isOldVolumeGone(s Step) bool {
	if !s.Payload.Replaces || s.Traits().Final != "" {
		return false
	}
	state := findClusterState(ps.clusterStates, s.Cluster)
	if state == nil {
		return false
	}
	change := state.Stored.MembershipChangeOf(s.Payload.Targets[0])
	return change != nil && len(change.Disks) > 0 &&
		!slices.ContainsFunc(change.Disks, func(old regions.RetainedVolumeRef) bool { return old.FindPVC(*state) != nil })
}

func stopsNoReplica(_ *Plan, s Step) bool {
	t := s.Traits()
	return !s.Disruptive() && !s.Payload.Replaces && !(t.PreparesRemoval && t.Replicas == EffectStops)
}

func keepsAllData(_ *Plan, s Step) bool { return !givesUpVolume(s) && len(s.Payload.Discards) == 0 }

// isDeclaredLost reports whether the user has declared the volume of the step's target lost.
func isDeclaredLost(p *Plan, s Step) bool {
	return slices.ContainsFunc(p.Steps, func(o Step) bool {
		return o.Payload.DeclaredLost && slices.Equal(o.Payload.Targets, s.Payload.Targets)
	})
}

// isCoveredByHealthCheck reports whether the health check and `quorum` show that the other replicas are healthy and sufficient. A plan
// assumes that for a healthy target, because its run waits for both.
func (ps *planState) isCoveredByHealthCheck(s Step) bool {
	if ps.placesVoters() && ps.hasUnavailableCluster() { // the health check then tolerates missing copies, even those of an empty replica
		return false
	}
	if ps.running != nil {
		return ps.running.PassedHealthCheck
	}
	return !s.Payload.Repairs && !slices.ContainsFunc(ps.stoppedReplicas(s), func(id regions.ReplicaID) bool { return !ps.isReady(id) })
}

func (ps *planState) isStopped(id regions.ReplicaID) bool {
	state := findClusterState(ps.clusterStates, id.Cluster)
	return state != nil && participation.IsStopped(ps.Profile.Hooks, *state, id)
}

func (ps *planState) mayStopServingReplica(s Step) bool {
	return !ps.isCoveredByHealthCheck(s) &&
		slices.ContainsFunc(ps.stoppedReplicas(s), func(id regions.ReplicaID) bool { return !ps.isStopped(id) })
}

func (ps *planState) mayReleaseLastCopy(s Step) bool {
	if len(s.Payload.Discards) > 0 {
		return ps.stage.IsInstalled()
	}
	id := s.Payload.Targets[0]
	state := findClusterState(ps.clusterStates, id.Cluster)
	return !ps.isCoveredByHealthCheck(s) && ps.DeclaredLost != id && state != nil && !ps.isOldVolumeGone(s) &&
		slices.ContainsFunc(replicaPVCs(*state, id), MayHoldIntactData)
}

// participationEvidence falls back to the health check. A profile with neither only warns that it cannot judge a sick replica.
func (ps *planState) participationEvidence(s Step) []evidence.Kind {
	if ps.Profile.Hooks.ReportsParticipation() {
		return []evidence.Kind{evidence.Participation}
	}
	isSick := s.Payload.Repairs || slices.ContainsFunc(ps.stoppedReplicas(s), func(id regions.ReplicaID) bool { return !ps.isReady(id) })
	return append(onlyIf(ps.Profile.Hooks.HealthCheck != nil, evidence.Health),
		onlyIf(isSick && ps.Topology.Spec.Survive.Model != regions.ModelNone, evidence.Participation)...)
}

func neededReplicaEvidence(ps *planState, _ *Plan, s Step) []evidence.Kind {
	return onlyIf(ps.mayStopServingReplica(s), ps.participationEvidence(s)...)
}

func lastCopyEvidence(ps *planState, _ *Plan, s Step) []evidence.Kind {
	return onlyIf(ps.mayReleaseLastCopy(s), ps.participationEvidence(s)...)
}

// participationAt returns what the members contribute just before a step. A plan assumes that its earlier steps recover their targets.
func (b *planBuilder) participationAt(ps *planState, s Step) participation.View {
	view := ps.participationOf(b.membersAt(s).Layout)
	if b.running != nil {
		return view.Doubting(b.running.Unhealthy...)
	}
	for _, earlier := range b.plan.Steps {
		if earlier.ID == s.ID {
			break
		}
		if t := earlier.Traits(); !earlier.Payload.Replaces && (t.Replicas == EffectRestarts || t.Replicas == EffectAdds || t.LeavesReady) {
			view = view.With(earlier.Payload.Targets...)
		}
	}
	return view
}

// isLeftToEngine reports whether a plan lacks evidence that its run will have.
func (ps *planState) isLeftToEngine() bool {
	status := ps.Evidence[evidence.Participation].Status
	return ps.running == nil && ps.Profile.Hooks.ReportsParticipation() && status != evidence.Known && status != evidence.Unsupported
}

// canQueryParticipation is false if no retry could supply the evidence, so that an unknown result only warns.
func (ps *planState) canQueryParticipation() bool {
	status := ps.Evidence[evidence.Participation].Status
	return status != evidence.NotQueried && status != evidence.Unsupported
}

// refuseNeededReplicas keeps a step from breaking a quorum that works now, unless the other replicas have passed the health check.
func refuseNeededReplicas(ps *planState, b *planBuilder, steps []Step) {
	if b.plan.Lifecycle().IsNew() || ps.isLeftToEngine() || len(b.plan.Refusals) > 0 {
		return
	}
	for _, s := range lists.Filter(steps, ps.mayStopServingReplica) {
		targets := ps.stoppedReplicas(s)
		view := b.participationAt(ps, s)
		if s.Payload.Replaces { // the target is away for a whole copy of the data, so commits must not rest on an unready follower
			view = view.WithoutSubstitutes(slices.Collect(maps.Keys(DownReplicas(ps.clusterStates)))...)
		}
		verdict := view.JudgeStop(targets)
		if verdict.Needed == participation.Yes {
			b.holdBackNeededReplica(s, targets, verdict)
			return // the later steps depend on it
		}
		// The run can wait until the kubelet reports that a crashing container has stopped again.
		crashes := b.running == nil && ps.observe(targets[0]).CannotRun(ps.Now)
		if verdict.Needed == participation.Unknown && ps.canQueryParticipation() && !crashes {
			b.holdBackUndecided(s, checkNeededReplica, "stopping "+joinIDs(targets)+" may cause an outage: "+verdict.Reason)
		}
	}
}

// holdBackNeededReplica defers the step of an apply, whose other steps may be repairs too, and any step during an outage.
func (b *planBuilder) holdBackNeededReplica(s Step, targets []regions.ReplicaID, verdict participation.Verdict) {
	message, hint := "stopping "+joinIDs(targets)+" would cause an outage: "+verdict.Reason, "wait until the replica is healthy"
	if len(verdict.Lacking) > 0 {
		hint = "bring " + joinIDs(verdict.Lacking) + " back first; `quorate status` shows how"
	}
	if s.Traits().Replicas == EffectRestarts && !s.Payload.Replaces && !s.Payload.DiscardVolume {
		hint += ". " + hintAcceptOutage
	}
	if b.running != nil || !isApply(b.plan, s) && len(b.plan.UnavailableClusters()) == 0 {
		b.addRefusal(Refusal{Code: checkNeededReplica, Cluster: s.Cluster, Step: s.ID, Message: message, Hint: hint})
		return
	}
	b.holdBack(s, DeferredStep{Reason: message, Until: "the other replicas have recovered", Check: checkNeededReplica})
	b.addNote("the database needs " + joinIDs(targets) + " although it is not healthy. Before it can be repaired, " + hint)
}

// refuseLastCopies keeps a step from giving up a volume until another replica is known to have every acknowledged write.
func refuseLastCopies(ps *planState, b *planBuilder, steps []Step) {
	if b.plan.Lifecycle().IsNew() || len(b.plan.Refusals) > 0 {
		return
	}
	for _, s := range lists.Filter(steps, ps.mayReleaseLastCopy) {
		// A role that may only delete retained volumes cannot query the database, so the pods' status has to do.
		isDeletion := len(s.Payload.Discards) > 0 && ps.Evidence != nil
		if !isDeletion && (ps.isLeftToEngine() || !ps.canQueryParticipation()) {
			continue
		}
		if verdict := b.participationAt(ps, s).JudgeVolumes(s.Payload.Targets); verdict.Needed != participation.No {
			b.holdBackUndecided(s, checkLastCopy, describeDataLoss(s)+" may cause DATA LOSS: "+verdict.Reason)
		}
	}
}

func describeDataLoss(s Step) string {
	if len(s.Payload.Discards) > 0 {
		return "deleting a retained volume"
	}
	return "replacing the volume of " + joinIDs(s.Payload.Targets)
}

// holdBackUndecided defers a step whose evidence shows neither that it is safe nor that it is unsafe, unless the user accepts the risk.
func (b *planBuilder) holdBackUndecided(s Step, check, risk string) {
	u := UnknownResult{Check: check, Evidence: evidence.Participation, Status: evidence.Failed, Cause: risk}
	u.Assumed = slices.Contains(b.plan.AssumedSafe, check)
	if u.Defers = !u.Assumed; u.Defers {
		b.holdBack(s, DeferredStep{Reason: u.String(), Until: "the other replicas have recovered", Check: check})
	}
	b.addUnknown(u)
}
