package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// newReplacement validates the replica to replace. It returns false if the plan is refused.
func newReplacement(ps *planState, b *planBuilder, id regions.ReplicaID) (replacement, bool) {
	if len(b.plan.Refusals) > 0 || !ps.canReplaceDuringOutage(id) && !checkReplacePreconditions(ps, b, id.Cluster) {
		return replacement{}, false
	}
	if p := ps.findPool(id); p == nil || id.Ordinal >= p.members && p.pendingMembershipChange(id.Ordinal) == nil {
		b.addRefusal(Refusal{
			Code: "no-such-replica", Cluster: id.Cluster, Message: fmt.Sprintf("%s is not a database member yet", id),
			Hint: "specify a replica listed by `quorate status`; to start replicas added to the topology, run `quorate apply`",
		})
		return replacement{}, false
	}
	r := replacementOf(ps, id)
	if r.recorded != nil && r.recorded.Ended && r.isVolumeLost() {
		r.recorded = nil // the new volume is lost too, so all checks of a new replacement apply
	}
	return r, passesAllChecks(b, r.safetyChecks())
}

// checkReplacePreconditions refuses unless the database is installed and all clusters are available.
func checkReplacePreconditions(ps *planState, b *planBuilder, cluster string) bool {
	switch {
	case len(b.plan.Refusals) > 0:
	case len(ps.unavailableMemberClusters()) > 0, slices.Contains(ps.unavailableClusters(), cluster):
		b.refuseUnavailable(ps.unavailableClusters(), "", "replacing a replica requires all clusters to be available, but "+
			b.plan.describeUnavailable())
		if hint := ps.lostRegionsHint(b); hint != "" {
			b.plan.Refusals[0].Hint += ". " + hint
		}
	case !ps.stage.IsInstalled():
		b.addRefusal(Refusal{
			Code: "not-installed", Cluster: cluster, Message: "there is nothing to replace yet: the database is not installed",
			Hint: "finish the installation first: quorate apply",
		})
	}
	return len(b.plan.Refusals) == 0
}

// replacementOf returns the replacement of a replica, with any progress that an earlier run recorded.
func replacementOf(ps *planState, id regions.ReplicaID) replacement {
	r := replacement{planState: ps, replica: replica{ps.findPool(id), id.Ordinal}}
	if change := r.clusterState().Stored.MembershipChangeOf(id); change != nil && change.Kind == regions.MemberBeingReplaced {
		r.recorded = change
	}
	return r
}

func (r replacement) safetyChecks() []func(*planBuilder) {
	if r.pool.isRead {
		return []func(*planBuilder){r.withPVPermission(r.refuseIfPodCannotStart)}
	}
	return []func(*planBuilder){
		r.refuseUnsupportedReplacement, r.refuseStaticMembership,
		r.withPVPermission(r.refuseIfPodCannotStart, r.refuseOtherMembershipChange, r.refuseWithoutIntactQuorum, r.refuseWithoutQuorum,
			r.refuseUnidentifiedMember, r.refuseWhileReplicasAreMissing),
	}
}

// withPVPermission runs checks whose failures may cause each other until one refuses. A missing permission is reported in any case.
func (r replacement) withPVPermission(checks ...func(*planBuilder)) func(*planBuilder) {
	return func(b *planBuilder) {
		passesAllChecks(b, checks)
		r.refuseWithoutPVPermission(b)
	}
}

// refuseWhileReplicasAreMissing refuses to give up a healthy replica if the health check before that could only time out.
func (r replacement) refuseWhileReplicasAreMissing(b *planBuilder) {
	for _, p := range r.allPools() {
		if r.recorded == nil && r.disruptsReplica() && p.liveReplicas() < p.members {
			refuseIncompletePool(b, p)
		}
	}
}

// passesAllChecks runs the checks until one refuses.
func passesAllChecks(b *planBuilder, checks []func(*planBuilder)) bool {
	return !slices.ContainsFunc(checks, func(refuse func(*planBuilder)) bool {
		refuse(b)
		return len(b.plan.Refusals) > 0
	})
}

// refuseStaticMembership refuses if the new pod would start with a static member list.
func (r replacement) refuseStaticMembership(b *planBuilder) {
	hint := "add " + dynamicMembershipSetting + " under spec and run `quorate apply` to remove the static member list from the pod template"
	switch {
	case r.Topology.HasStaticMembership():
	case StartsWithStaticMembers(r.Profile, r.clusterState(), r.id()):
		hint = r.updateTemplateHint()
	default:
		return
	}
	b.addRefusal(Refusal{
		Code: "static-members", Cluster: r.id().Cluster, Hint: hint,
		Message: fmt.Sprintf("%s would start with a static member list, so it cannot join with an empty volume", r.id()),
	})
}

// updateTemplateHint explains how to give the replica a template without the static list. A controller updates from the highest ordinal
// down, and no healthy replica restarts while this one is down, so only OnDelete lets a lower ordinal go first.
func (r replacement) updateTemplateHint() string {
	sts, s := FindStatefulSet(r.clusterState(), r.pool.name), r.pool.cluster
	// apply does not update a pod whose member was removed, or whose PVC is lost or terminating
	removed := r.databaseMembers() != nil && len(r.databaseMembers().ForReplica(r.id())) == 0
	isUpdatable := (r.pool.isReady(r.ordinal) || r.ordinal >= sts.Replicas-1 && !removed) && !r.isVolumeAtRisk(r.id())
	_, listed := r.Profile.Members.InitialMembers(NewestTemplate(*sts))
	if listed || isUpdatable {
		return "run `quorate apply` first to remove the static member list from the pod template"
	}
	return fmt.Sprintf("switch the StatefulSet to updateStrategy OnDelete, so that the replica's next pod uses the latest template: "+
		"`kubectl --context %s -n %s patch statefulset %s --type merge -p "+
		"'{\"spec\":{\"updateStrategy\":{\"type\":\"OnDelete\",\"rollingUpdate\":null}}}'`. Then re-run this command. Afterwards, run "+
		"`quorate apply` and follow its instructions", ShellQuote(s.spec.Context), s.spec.Namespace, sts.Name)
}

// refuseIfPodCannotStart refuses if no StatefulSet would create the replica's pod. With dynamic membership, this plan starts the next
// missing ordinal itself.
func (r replacement) refuseIfPodCannotStart(b *planBuilder) {
	id, sts := r.id(), FindStatefulSet(r.clusterState(), r.pool.name)
	switch {
	case sts == nil:
		b.addRefusal(Refusal{
			Code: "set-gone", Cluster: id.Cluster, Message: r.pool.cluster.missingStatefulSetMessage(id.Pool),
			Hint: "recreate the StatefulSet first: quorate apply",
		})
	case id.Ordinal < sts.Replicas:
	case !r.Topology.HasDynamicMembership(), r.pool.isRead, r.pool.created > sts.Replicas:
		b.addRefusal(Refusal{
			Code: "replicas-down", Cluster: id.Cluster, Hint: "recover the missing replicas first: quorate apply",
			Message: fmt.Sprintf("%s: StatefulSet %s is scaled to %s, but the database expects %d", id.Cluster, id.Pool,
				formatReplicaCount(sts.Replicas), r.pool.members),
		})
	case id.Ordinal > sts.Replicas:
		next := r.pool.replicaID(sts.Replicas)
		b.addRefusal(Refusal{
			Code: "replicas-down", Cluster: id.Cluster, Message: fmt.Sprintf("%s cannot start before %s", id, next),
			Hint: "replace the lower ordinal first: quorate replace " + next.String(),
		})
	}
}

// refuseOtherMembershipChange refuses while another member is being added, removed or replaced. A replica that is down may still be
// replaced during a removal, which can take hours and may need it, during a join that the database has not seen yet, or during a
// replacement that has not started.
func (r replacement) refuseOtherMembershipChange(b *planBuilder) {
	for _, m := range regions.PendingMembershipChanges(r.clusterStates...) {
		own := m.Replica == r.id()
		canWait := m.Kind == regions.MemberLeaving || m.Kind == regions.MemberJoining && r.databaseMembers() != nil &&
			len(r.databaseMembers().ForReplica(m.Replica)) == 0 ||
			m.Kind == regions.MemberBeingReplaced && slices.ContainsFunc(r.allPools(), func(p *pool) bool {
				return p.replicaID(m.Replica.Ordinal) == m.Replica && p.isReplacementUnstarted(r.planState, m)
			})
		if own && m.Kind == regions.MemberLeaving || !own && (!canWait || r.disruptsReplica()) {
			b.addRefusal(membershipChangeRefusal(m))
			return
		}
	}
}

// refuseWithoutPVPermission refuses if the PV cannot be retained under a new PVC name. With --keep-pvc-names, a member that is down may
// reuse its current volume, which may be empty.
func (r replacement) refuseWithoutPVPermission(b *planBuilder) {
	id := r.id()
	bound := slices.ContainsFunc(regions.VolumesToRetain(r.clusterState(), id, r.Now),
		func(volume regions.RetainedVolumeRef) bool { return volume.Volume != "" })
	if !slices.Contains(r.VolumesDenied, id.Cluster) || r.hasNewVolume() || !bound && !r.KeepPVCNames {
		return
	}
	refusal := pvPermissionRefusal(id.Cluster, []regions.ReplicaID{id})
	if r.Topology.HasDynamicMembership() && !r.pool.isRead && (r.recorded != nil || !r.pool.isReady(r.ordinal)) {
		if r.KeepPVCNames {
			return
		}
		refusal.Hint += ". If the replica's current volume is empty, you can instead re-run the command with --keep-pvc-names"
	}
	b.addRefusal(refusal)
}

// refuseWithoutQuorum refuses to discard a volume that the database may need to regain its quorum. Only a quorum-group database proves its
// quorum by listing its members: a range-based one does so while some ranges are unavailable.
func (r replacement) refuseWithoutQuorum(b *planBuilder) {
	id, model, listed := r.id(), b.members.Layout.Model, r.databaseMembers() != nil
	if b.hasQuorum() || listed && model == regions.ModelQuorumGroup {
		return
	}
	refusal := Refusal{
		Code: "replicas-down", Cluster: id.Cluster,
		Message: fmt.Sprintf("%s cannot be replaced while the database has no quorum; these replicas are down: %s", id,
			joinWithAnd((healthPrecondition{}).downReplicas(r.planState, b))),
		Hint: "recover the replicas that still have their volumes (`quorate status` shows why they are down, and `quorate apply` starts " +
			"missing replicas)",
	}
	switch {
	case !listed && model != regions.ModelNone:
		refusal.Hint += ". If a majority of the volumes are lost, restore from a backup"
		if r.Profile.Snapshots != nil {
			refusal.Hint += " with `quorate backup restore FILE`"
		}
	case r.DeclaredLost == id, !slices.ContainsFunc(r.pvcsToDiscard(), MayHoldIntactData):
		return
	default:
		refusal.Message = fmt.Sprintf("the database has no quorum, and the volume of %s may hold data needed to regain quorum, so the "+
			"volume cannot be replaced. These replicas are down: %s", id, joinWithAnd((healthPrecondition{}).downReplicas(r.planState, b)))
		refusal.Hint += fmt.Sprintf(". If you are sure that the volume is lost, run: quorate replace %s --declare-lost %s", id, id)
	}
	b.addRefusal(refusal)
}

// MayHoldIntactData reports whether a PVC may still give its replica access to data. A PV whose node is gone counts: the node may return.
func MayHoldIntactData(pvc regions.PVCState) bool { return hasVolume(pvc) && !pvc.Terminating }

// pvcsToDiscard returns the replica's PVCs that the replacement deletes. A resumed replacement keeps the new PVCs.
func (r replacement) pvcsToDiscard() []regions.PVCState {
	pvcs := replicaPVCs(r.clusterState(), r.id())
	if !r.keepsCurrentVolume() && (r.recorded == nil || r.recorded.Ended || r.mustStartOver()) {
		return pvcs
	}
	return slices.DeleteFunc(pvcs, func(c regions.PVCState) bool {
		return r.recorded == nil || !slices.ContainsFunc(r.recorded.Disks,
			func(volume regions.RetainedVolumeRef) bool { return volume.UID == c.UID })
	})
}

// markDeclaredLost passes Input.DeclaredLost on to the step that discards the volume.
func markDeclaredLost(ps *planState, b *planBuilder) {
	for i, s := range b.plan.Steps {
		if s.Payload.Replaces && s.Traits().RetainsVolumes && s.Payload.Targets[0] == ps.DeclaredLost {
			b.plan.Steps[i].Payload.DeclaredLost = true
		}
	}
}
