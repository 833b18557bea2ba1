package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// repairReplicas recovers every replica that is down or sick before any healthy replica is restarted. It updates outdated ones, starts
// missing ones, and waits for those that recover by themselves, which may depend on the others. Only then can the health check pass. If
// the plan changes no replica, it does not wait.
func repairReplicas(ps *planState, b *planBuilder) {
	unverified := ps.unverifiedRun()
	updateUnfinishedMembers(ps, b)
	if deferUntilReplaced(ps, b); unverified == "" && !ps.planChangesReplicas() && len(b.blocked) == 0 {
		return
	}
	if isDeferred := deferRepairsForDefaults(ps, b); isDeferred {
		return
	}
	due, restarted := ps.outdatedReplicas(), startMissingWithoutQuorum(ps, b)
	due.stuck = b.repairableReplicas(due)
	crashing := repairStuckReplicas(ps, b, due.stuck)
	if restarted+crashing > 0 {
		awaitQuorumRecovery(ps, b)
	}
	if ps.Profile.Members.StopsBeforeRemoval() {
		cancelRemovals(ps, b) // confirms that a stopped replica is still a member before it starts again
	}
	repaired := len(due.stuck) + restarted + recreateMissingReplicas(ps, b)
	cancelRemovals(ps, b)
	repaired += finishPendingJoins(ps, b) // first, because `quorate replace` for another replica waits for these
	repaired += awaitOtherDownReplicas(ps, b)
	if len(b.blocked) > 0 || ps.chooseScaleDownPhase() == scaleDownAfterRepair && ps.isRemovalInProgress() {
		return
	}
	addHealthCheck(ps, b, "before")
	if unverified != "" && (repaired > 0 || ps.hasHealthCheckOrSoak()) {
		b.addNote("an earlier run (" + unverified + ") stopped before its final health check; this plan performs that check before " +
			"restarting any healthy replica")
	}
	if repaired > 0 || unverified != "" {
		together := max(0, crashing-1) // those have had no soak of their own
		addSoak(b, "before", ps.soakDuration(ps.countUnverifiedUpdates(unverified)+due.countUpdatedByRepair()-together-1))
	}
}

// repairStuckReplicas returns how many of the repairs do not wait for readiness.
func repairStuckReplicas(ps *planState, b *planBuilder, stuck []stuckReplica) int {
	others := updateCrashingReplicas(ps, b, stuck)
	unawaited := len(stuck) - len(others)
	for _, r := range others {
		soakBeforeRepair(ps, b, r.replica, slices.Index(stuck, r))
		if !repairReplica(ps, b, r) {
			unawaited++
		}
	}
	return unawaited
}

// countUnverifiedUpdates counts the replicas that an interrupted run updated without a final health check. The last of them may be that
// run's canary. If all replicas run the desired template, it excludes those that must still restart for a volume expansion
// or a fix.
func (ps *planState) countUnverifiedUpdates(unverified string) int {
	n, outdated, members := 0, 0, 0
	for _, p := range ps.allPools() {
		if unverified != "" && p.live != nil {
			n, outdated = n+p.liveReplicas()-len(p.outdatedOrdinals()), outdated+len(p.outdatedOrdinals())
		}
		members += p.members
	}
	pending := ps.replicasToRemount()
	pending = append(pending, lists.Difference(replicaIDs(ps.membersToRestartForFixes()), pending)...)
	if n > 0 && outdated == 0 && len(pending) > 0 {
		return members - len(slices.DeleteFunc(pending, func(id regions.ReplicaID) bool { return !ps.isReady(id) }))
	}
	return n
}

// unverifiedRun returns the run that changed replicas but stopped before its final health check, or "".
func (ps *planState) unverifiedRun() string {
	for _, s := range ps.clusterStates {
		if run := s.Stored.Database.Unverified; run != "" {
			return run
		}
	}
	return ""
}

// planChangesReplicas reports whether this plan takes a replica down or cuts it off, starts one, or completes an update.
func (ps *planState) planChangesReplicas() bool {
	return ps.changesReplicasBesidesTemplates() || len(ps.outdatedReadReplicas(true)) > 0 ||
		slices.ContainsFunc(ps.allPools(), func(p *pool) bool {
			// An earlier update may have reached every replica, but stopped before verifying that.
			unsettled := p.live != nil && !p.staysReleased && p.live.Replicas > 0 && p.live.CurrentRevision != p.targetRevision
			return unsettled || !p.cluster.isUnavailable() && len(p.outdatedOrdinals()) > 0
		})
}

func (ps *planState) changesReplicasBesidesTemplates() bool {
	return len(ps.replicasToRemount())+len(ps.membersRestartingForFixes()) > 0 || ps.changesLoadBalancers() ||
		ps.awaitsReplicasForConfiguration() || slices.ContainsFunc(ps.allPools(), func(p *pool) bool {
		// A StatefulSet that adopts orphaned pods also starts the missing ordinals between them.
		adopts := FindStatefulSet(p.cluster.state, p.name) == nil && len(p.cluster.state.OrphanedPods(p.name)) < p.liveReplicas()
		return adopts || len(p.joins)+len(p.cancellations) > 0 || !p.cluster.isUnavailable() && p.want > p.liveReplicas()
	})
}

// awaitsReplicasForConfiguration is false if the changes need no restart and an upgrade restart is deferred. They may only be new defaults,
// and the run must not wait for the member that is the obstacle.
func (ps *planState) awaitsReplicasForConfiguration() bool {
	return ps.changesConfiguration() &&
		(len(ps.Configuration.Restarts()) > 0 || !ps.hasUpgradeRestart() || ps.upgradeRestartObstacle() == "")
}

// repairReplica does not wait for a health check, which cannot pass while a replica is sick. It reports whether the step waits for the
// replica to become ready.
func repairReplica(ps *planState, b *planBuilder, r stuckReplica) bool {
	p, id, step := r.pool, r.id(), r.updateStep(ps)
	switch {
	case r.inPlace:
		step = ps.asRepair(recreatePodStep(r.replica))
		step.Why = "the replica is down; it restarts with its previous pod template"
	case !r.outOfOrder && !p.live.Parallel && r.isStuck():
		// With OrderedReady the controller never replaces an unready pod, so the plan lowers the partition to this ordinal and deletes
		// the pod (kubernetes/kubernetes#67250).
		b.chainStep(Step{
			ID: id.Cluster + "/lower/" + id.Pod(), Kind: KindPartition, Cluster: id.Cluster, Region: p.cluster.region,
			Summary: "Lower the rolling-update partition so that " + id.String() + " gets the new pod template",
			Why:     "the replica is down, and all replicas with higher ordinals are already updated",
			Payload: Payload{Pool: p.name, Partition: step.Payload.Partition, AcceptsOutage: ps.ExpectsOutage},
		})
		step = ps.asRepair(recreatePodStep(r.replica))
	case !b.canBecomeReady(ps, step):
		step.Payload.Condition = ConditionRunning
	}
	b.lowered[p] = b.lowered[p] || !r.inPlace
	b.chainStep(b.withFaultTolerance(step))
	if b.markRecovered(id); step.Payload.Condition != ConditionReady {
		b.members.Down[id] = true
	}
	return step.Payload.Condition == ConditionReady
}

// updateUnfinishedMembers gives the new template to sick replicas that are joining or being replaced, since the old one may be why they
// cannot finish. Under GitOps it needs --gitops-suspended, but the change can also be finished without it.
func updateUnfinishedMembers(ps *planState, b *planBuilder) {
	for _, p := range ps.allPools() {
		for _, ordinal := range p.outdatedOrdinals() {
			r := stuckReplica{replica: replica{p, ordinal}, outOfOrder: true}
			switch isSick := p.observe(ordinal).IsStuck() || ps.isSick(r.id()); {
			case !isSick, !r.needsMembershipChange(), p.pendingMembershipChange(ordinal) == nil, ordinal >= p.liveReplicas(),
				VolumeAtRiskReason(p.cluster.state, r.id()) != "", !p.live.Parallel:
			case p.gitOpsController() != "" && !ps.GitOpsSuspended:
				b.addNote("if " + r.id().String() + " needs the new pod template in order to join the database, " + hintSuspendGitOps)
			default:
				step := r.updateStep(ps)
				step.ID, step.Payload.Condition, b.lowered[p] = step.ID+"/early", "", true
				b.chainStep(b.withFaultTolerance(step))
			}
		}
	}
}

func (r stuckReplica) updateStep(ps *planState) Step {
	step := ps.asRepair(updateStep(r.replica, ""))
	if step.Payload.OutOfOrder = r.outOfOrder; r.outOfOrder {
		step.Why += "; uses updateStrategy OnDelete, so that higher ordinals keep running"
	}
	return step
}

// recreatePodStep deletes the replica's pod, so that its controller recreates it.
func recreatePodStep(r replica) Step {
	id := r.id()
	targets := []regions.ReplicaID{id}
	return Step{
		ID: id.Cluster + "/replace/" + id.Pod(), Kind: KindRecreatePod, Cluster: id.Cluster, Region: r.pool.cluster.region,
		Summary: "Recreate pod " + id.String(), Disrupts: targets,
		Payload: Payload{Pool: r.pool.name, Targets: targets, Condition: ConditionReady},
	}
}

// awaitOtherDownReplicas waits for replicas that are down and that no step repairs, because no other replica may go down until they
// recover. It returns their number.
func awaitOtherDownReplicas(ps *planState, b *planBuilder) int {
	var others []regions.ReplicaID
	for _, p := range ps.allPools() {
		for _, id := range p.firstReplicas(p.liveReplicas()) {
			if b.members.Down[id] && !b.blocked[id] && !slices.Contains(p.joins, id.Ordinal) {
				others = append(others, id)
			}
		}
	}
	if len(others) == 0 {
		return 0
	}
	b.chainStep(Step{
		ID: "recovered", Kind: KindWait, Summary: "Wait for " + joinIDs(others) + " to become ready",
		Why:     "no replica is restarted while another replica is down",
		Payload: Payload{Condition: ConditionReady, Targets: others},
	})
	b.markRecovered(others...)
	return len(others)
}

// recreateMissingReplicas starts the members that are missing because their StatefulSet was deleted or scaled down manually, or because
// their cluster was emptied. It returns their number.
func recreateMissingReplicas(ps *planState, b *planBuilder) int {
	n := 0
	for _, s := range ps.clusters {
		for _, r := range ps.replicasBetween(s, (*pool).liveReplicas, ps.replicasToStartFirst) {
			if r.ordinal < r.pool.members && !b.members.Down[r.id()] {
				continue // already started by startMissingWithoutQuorum
			}
			what, why := ps.missingReplicaReason(r)
			startReplica(b, r, what, why, true)
			b.markRecovered(r.id())
			n++
		}
	}
	return n
}

// minRequiredReplicas returns how many replicas a pool needs before any other change: its members, plus those that an interrupted run
// created the StatefulSet for but did not start. The database may need those too, for example in an emptied cluster.
func (p *pool) minRequiredReplicas() int {
	if p.live == nil {
		return p.members
	}
	return max(p.members, min(p.live.Partition, p.want))
}

// replicasToStartFirst is like minRequiredReplicas, but excludes new replicas whose hostnames would collide until an update renames the
// running ones.
func (ps *planState) replicasToStartFirst(p *pool) int {
	if ps.Topology.HasDynamicMembership() || ps.expandingRegions {
		return p.members // the others must first join, or wait for the new hostnames
	}
	if n := p.minRequiredReplicas(); n == p.members || !ps.newReplicasWouldCollide(p, n) {
		return n
	}
	return p.members
}

func (ps *planState) missingReplicaReason(r replica) (what, why string) {
	switch {
	case r.ordinal >= r.pool.members:
		return "Start", "an earlier run created the StatefulSet but stopped before starting this replica"
	case r.pool.cluster.emptied, r.ordinal >= r.pool.created && r.ordinal < r.pool.recordedReplicasToRestore():
		return "Recover", "the replica is missing, but the other clusters' state ConfigMaps show that " + r.pool.cluster.name +
			" had replicas"
	case r.ordinal >= r.pool.created && ps.addsStaticMembers(r.pool):
		return "Start", "added in the topology"
	case r.ordinal >= r.pool.created:
		return "Start", "the replica is an initial member of the database, but never started"
	}
	return "Recover", "the replica's PVC exists, but its pod is missing"
}
