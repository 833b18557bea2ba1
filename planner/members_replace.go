package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// BuildReplace builds the plan that gives one replica an empty volume and adds it as a new member, and does nothing else. The old member
// and volume are recorded, so that re-running the command resumes an interrupted replacement.
func BuildReplace(in Input, id regions.ReplicaID) *Plan {
	ps, checks := newPlanState(in), []planningPass{checkPreconditions(effectRemovesMember)}
	if ps.canReplaceDuringOutage(id) { // an unreachable cluster is skipped, whether or not the topology file lists it
		ps.removedClusters = slices.DeleteFunc(ps.removedClusters, func(l removedCluster) bool { return l.Untouched == "" })
		checks = append(checks, refuseUnreachableMajority)
	}
	p := runPlanningPasses(ps, replaceRequest{id}, append(checks, func(ps *planState, b *planBuilder) {
		if refuseDuringCorruption(ps, b, id) { // first, since the advice of other refusals does not work during the alarm
			return
		}
		if r, possible := newReplacement(ps, b, id); possible {
			repairLoadBalancersWith(ps, b, id)
			ensureMemberListsFirst(ps, b)
			r.addSteps(b)
		}
	}))
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

// replacement plans the replacement of one replica's volume and member.
type replacement struct {
	*planState
	replica
	// recorded is the replacement that an earlier run recorded, or nil.
	recorded *regions.MembershipChange
	// partOfAll is set for `replace --all`. afterAnother is set if the previous replacement has just passed its health check.
	partOfAll, afterAnother bool
}

func (r replacement) healthCheckID(name string) string {
	if r.partOfAll {
		return r.id().Cluster + "/" + name + "/" + r.id().Pod()
	}
	return name
}

func (r replacement) clusterState() regions.ClusterState { return r.pool.cluster.state }

func (r replacement) addSteps(b *planBuilder) {
	if r.partOfAll && (len(b.plan.Refusals) > 0 || refuseDuringCorruption(r.planState, b, r.id())) {
		return
	}
	switch hasEnded := r.recorded != nil && r.recorded.Ended; {
	case hasEnded && r.planState.hasCorruptionAlarm():
		r.recorded = nil // the new member is corrupt too
	case hasEnded:
		if !r.partOfAll {
			b.addNote(r.id().String() + " was already replaced, so this run only verifies the replacement. To replace the replica again, " +
				"re-run the command after this run has finished")
		}
		b.chainStep(r.newStep(KindWait, "back", "Wait for "+r.id().String()+" to become ready", ConditionReady))
		r.verifyRecovery(b)
		return
	}
	if r.recorded != nil && !r.mustStartOver() {
		b.addNote("resuming an interrupted `quorate replace " + r.id().String() + "`")
	} else {
		r.markForReplacement(b)
	}
	switch {
	case r.pool.isRead:
		r.addDisruptingStep(b, r.replaceVolumeStep(ConditionReady))
	case r.Profile.Members.ReplacesVolumeOfVoter():
		r.replaceVolumeThenRejoin(b)
	case r.Topology.HasDynamicMembership():
		r.removeThenRejoin(b)
	default:
		r.replaceVolumeThenRemove(b)
	}
	r.verifyRecovery(b)
}

// mustStartOver reports whether a recorded replacement must start again: it has not affected the replica yet, or the new volume is lost or
// corrupt too.
func (r replacement) mustStartOver() bool {
	hasNewVolume := slices.ContainsFunc(regions.VolumesToRetain(r.clusterState(), r.id(), r.Now), func(now regions.RetainedVolumeRef) bool {
		return !slices.ContainsFunc(r.recorded.Disks, func(was regions.RetainedVolumeRef) bool { return was.UID == now.UID })
	})
	seen := r.pool.observe(r.ordinal)
	joined := slices.ContainsFunc(r.databaseMembers().ForReplica(r.id()), func(m regions.DatabaseMember) bool {
		return m.Started && !slices.Contains(r.recorded.Members, m.ID)
	})
	corrupt := slices.ContainsFunc(r.databaseMembers().ForReplica(r.id()), func(m regions.DatabaseMember) bool { return m.Corrupt })
	return corrupt || r.pool.isReplacementUnstarted(r.planState, *r.recorded) ||
		hasNewVolume && (r.isVolumeLost() || joined && seen.Process == replicas.Blocked && seen.IsCrashing(r.Now))
}

// isVolumeLost reports whether the replica cannot start with its current volume. A node that is only unreachable may still be running it.
func (r replacement) isVolumeLost() bool {
	node := regions.FindLostNode(r.clusterState(), r.id())
	return regions.LostVolumeReason(r.clusterState(), r.id()) != "" || node.NeedsUser() && !node.MayRunPods()
}

// hasNewVolume reports whether the replica is already ready as a new member, and only the old member remains to be removed.
func (r replacement) hasNewVolume() bool {
	return r.pool.isReady(r.ordinal) && len(r.databaseMembers().ForReplica(r.id())) > 1
}

func (r replacement) keepsCurrentVolume() bool {
	return r.hasNewVolume() || r.keepsPVCNames(r.id().Cluster)
}

// disruptsReplica reports whether the replica is still ready with the volume that is replaced.
func (r replacement) disruptsReplica() bool {
	return r.pool.isReady(r.ordinal) && !r.keepsCurrentVolume() && !r.planState.hasCorruptionAlarm() &&
		(r.recorded == nil || r.mustStartOver() || r.isOldVolumeInUse())
}

// isOldVolumeInUse reports whether the member that an earlier run marked for replacement still has its volume and its vote.
func (r replacement) isOldVolumeInUse() bool {
	return slices.ContainsFunc(r.recorded.Disks,
		func(volume regions.RetainedVolumeRef) bool { return volume.FindPVC(r.clusterState()) != nil }) &&
		(r.databaseMembers() == nil || r.pool.isRead || !r.isMemberRemoved(*r.recorded))
}

func (r replacement) newStep(kind Kind, name, summary string, until Condition) Step {
	id := r.id()
	return Step{
		ID: id.Cluster + "/" + name + "/" + id.Pod(), Kind: kind, Cluster: id.Cluster, Region: r.pool.cluster.region, Summary: summary,
		Payload: Payload{Pool: id.Pool, Targets: []regions.ReplicaID{id}, Condition: until, Replaces: true, NewVolumesOnly: r.partOfAll},
	}
}

func (r replacement) markForReplacement(b *planBuilder) {
	step := r.newStep(KindMarkForReplacement, "give-up", "Mark the member and volume of "+r.id().String()+" for replacement", "")
	step.Why, step.Payload.KeepsVolume = regions.LostVolumeReason(r.clusterState(), r.id()), r.keepsCurrentVolume()
	if c := r.planState.findCorruption(); c != nil {
		step.Why = c.Summary()
	}
	if r.Profile.Members.KeepsMemberOnReplace() || r.pool.isRead {
		step.Summary = "Mark the volume of " + r.id().String() + " for replacement"
	}
	switch {
	case r.hasNewVolume():
		step.Summary, step.Why = "Mark the old member of "+r.id().String()+" for removal", "the replica already has a new volume"
	case r.keepsCurrentVolume():
		step.Summary, step.Why = "Mark the member of "+r.id().String()+" for replacement",
			"its PVC is reused and must be empty (--keep-pvc-names)"
	case r.disruptsReplica() && r.partOfAll:
		if step.Why = "its volume size or StorageClass differs from the topology"; !r.afterAnother {
			r.awaitFullReplication(b, "before") // an earlier run may have crashed while another replica was re-replicating
			if done := r.planState.countAlreadyReplaced(); done > 0 && r.recorded == nil {
				addSoak(b, r.healthCheckID("before"), r.planState.soakDuration(done-1))
			}
		}
	case r.disruptsReplica():
		step.Why = "replacement was requested, although the replica is ready"
		addHealthCheck(r.planState, b, "before")
	}
	b.chainStep(step)
}

// addDisruptingStep adds the step that takes the replica down, unless it is down already.
func (r replacement) addDisruptingStep(b *planBuilder, step Step) {
	if !r.disruptsReplica() {
		b.chainStep(step)
		return
	}
	step.Disrupts = step.Payload.Targets
	b.chainDisruptionIfSafe(step)
}

func (r replacement) replaceVolumeStep(until Condition) Step {
	step := r.newStep(KindReplaceVolume, "disk", "Replace the volume of "+r.id().String()+" with an empty volume", until)
	step.Why = "the old volume is retained; see `quorate volumes`"
	return step
}

func (r replacement) decommissionOldMemberStep() Step {
	return r.newStep(KindDecommission, "remove", "Decommission the old member of "+r.id().String(), "")
}

// removeThenRejoin replaces a member of a database with dynamic membership. The old member is removed first, because both have the same
// address. No pod may start with an empty volume while the bootstrap member list names it.
func (r replacement) removeThenRejoin(b *planBuilder) {
	r.disableOwnBootstrap(b)
	r.addDisruptingStep(b, r.decommissionOldMemberStep())
	if !r.afterAnother {
		refuseBlockedMemberAdd(r, b)
	}
	disarmCorruptionAlarm(r, b)
	r.disableBootstrapIfOthersStarted(b)
	if !r.keepsCurrentVolume() {
		b.chainStep(r.replaceVolumeStep(""))
	}
	r.rejoin(b)
}

// replaceVolumeThenRejoin replaces the volume of a replica that is still a member. The closed startup state keeps the new pod from
// starting until the last step, so the old member has stopped by the time it is removed.
func (r replacement) replaceVolumeThenRejoin(b *planBuilder) {
	r.disableOwnBootstrap(b)
	if !r.keepsCurrentVolume() {
		r.addDisruptingStep(b, r.replaceVolumeStep(""))
	}
	if !r.Profile.Members.KeepsMemberOnReplace() {
		b.chainStep(r.decommissionOldMemberStep())
	}
	r.rejoin(b)
	r.disableBootstrapIfOthersStarted(b)
}

func (r replacement) disableOwnBootstrap(b *planBuilder) {
	if s := r.pool.cluster; s.state.MemberList.Bootstraps() && b.memberListSteps[s] == "" {
		step := disableBootstrapStep(s, "list")
		b.memberListSteps[s] = step.ID
		b.chainStep(step)
	}
}

func (r replacement) disableBootstrapIfOthersStarted(b *planBuilder) {
	unstarted := replicas.UnstartedVoters(r.databaseMembers(), r.clusterStates)
	if r.databaseMembers() != nil && !slices.ContainsFunc(unstarted, func(m regions.DatabaseMember) bool { return m.Replica != r.id() }) {
		disableBootstrap(r.planState, b)
	}
}

func (r replacement) rejoin(b *planBuilder) {
	step := joinStep(r.replica, r.describeJoin())
	step.Summary, step.Payload.Replaces = "Add "+r.id().String()+" as a new member", true
	if members := r.databaseMembers(); r.Profile.Members.KeepsMemberOnReplace() && (members == nil || len(members.ForReplica(r.id())) > 0) {
		step.Summary, step.Why = "Start "+r.id().String()+" with its empty volume", "it stays a member, and copies the data from the others"
	}
	addJoinStep(r.planState, b, step)
}

// replaceVolumeThenRemove replaces a member of a database that admits empty replicas by itself. The old member is removed afterwards, so
// that its data can move to the new one.
func (r replacement) replaceVolumeThenRemove(b *planBuilder) {
	if !r.keepsCurrentVolume() || r.recorded != nil && len(r.recorded.Disks) > 0 {
		r.addDisruptingStep(b, r.replaceVolumeStep(ConditionReady))
	}
	b.markRecovered(r.id())
	if !r.Profile.Members.CanRemove() {
		b.addNote("quorate cannot decommission members of this database. If the database still lists the old member after the " +
			"replacement, " +
			"remove that member manually")
		return
	}
	step := r.decommissionOldMemberStep()
	step.Payload.MovesData = r.Profile.Members.List.DataCopies != ""
	step.Why, step.FaultTolerance = "its data is re-replicated from the other replicas, which can take hours",
		b.toleranceBetweenDisruptions()
	b.chainStep(step)
}

// verifyRecovery waits until the database is fully replicated, unless other replicas are down or unreachable.
func (r replacement) verifyRecovery(b *planBuilder) {
	if r.pool.live != nil && r.pool.live.Repairing && !r.partOfAll {
		b.chainStep(restoreStrategyStep(r.pool))
	}
	b.markRecovered(r.id())
	if down := (healthPrecondition{}).downReplicas(r.planState, b); len(down) > 0 {
		b.addNote("the database will still be degraded after this run, because other replicas are down: " + joinWithAnd(down) +
			"; see `quorate status`")
		return
	}
	if len(r.unavailableMemberClusters()) > 0 { // the database may have dropped the addresses of the members there
		b.addNote("the database will still be degraded after this run, because " + b.plan.describeUnavailable() + "; see `quorate status`")
		return
	}
	if r.awaitFullReplication(b, "replaced") {
		return
	}
	b.addNote(fmt.Sprintf("quorate has no replication check for this database: verify that %s has all its data before you replace another "+
		"replica", r.id()))
}

// awaitFullReplication adds a health check with reReplicationTimeout. It returns false if the profile has no health check.
func (r replacement) awaitFullReplication(b *planBuilder, name string) bool {
	if r.Profile.Hooks.HealthCheck == nil {
		return false
	}
	addHealthCheck(r.planState, b, r.healthCheckID(name))
	b.plan.Steps[len(b.plan.Steps)-1].Payload.Within = reReplicationTimeout.String()
	return true
}
