package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// planRecover continues without the lost clusters. It rebuilds the database from a survivor's volume, unless the survivors have a quorum.
func (r *recoveryPlanner) planRecover(ps *planState, b *planBuilder) {
	if r.refuseServingLostClusters(ps, b); len(b.plan.Refusals) > 0 {
		return
	}
	if r.requireSnapshotOfOtherSide(ps, b); len(b.plan.Refusals) > 0 {
		return
	}
	unfinished := lists.Filter(ps.clusterStates, func(s regions.ClusterState) bool { return s.Stored.Restore.IsUnfinished() })
	for _, s := range unfinished {
		if record := s.Stored.Restore; !r.canContinue(*record) {
			b.addRefusal(UnfinishedRestoreRefusal(s.Cluster, *record))
			return
		}
	}
	if len(unfinished) > 0 || !ps.survivorsServe() && r.DatabaseID == "" && r.mayNeedLostClusters(ps) {
		r.rebuildFromSurvivors(ps, b)
		return
	}
	b.plan.Recovery.ID = newRestoreID(ps, "")
	repairLoadBalancers(ps, b)
	r.checkDatabaseID(ps, b)
	r.fenceClusters(ps, b, r.lost)
	r.dropLostServers(ps, b)
	r.removeLostMembers(ps, b)
	r.removeLostClusters(ps, b)
}

// canContinue reports whether the request may resume or supersede an unfinished operation. Only a request for a rebuild may.
func (r *recoveryPlanner) canContinue(record regions.RestoreRecord) bool {
	return len(r.lost) > 0 && r.DatabaseID == "" && (record.Phase == regions.RestoreFenced || record.Snapshot == "" && !record.Undone)
}

// mayNeedLostClusters reports whether the lost clusters may still have voters of the survivors' database. Once they are removed, a
// database that is down has another problem.
func (r *recoveryPlanner) mayNeedLostClusters(ps *planState) bool {
	return slices.ContainsFunc(r.lost, func(l lostCluster) bool { return !ps.isRemoved(l) }) ||
		len(r.lost) > 0 && ps.isUndone(latestRestoreID(ps))
}

// survivorReports returns the reports of the replicas in the remaining clusters.
func (ps *planState) survivorReports() []regions.ReplicaReport {
	return lists.Filter(ps.Reports, func(r regions.ReplicaReport) bool { return ps.findCluster(r.Replica.Cluster) != nil })
}

func serves(r regions.ReplicaReport) bool { return r.HasQuorumRead }

// survivorsServe reports whether a replica in the remaining clusters has a quorum. Without a quorum check, all must be ready.
func (ps *planState) survivorsServe() bool {
	if !dboutput.SupportsQuorumQuery(ps.Profile.Hooks) {
		return !slices.ContainsFunc(ps.desiredReplicas(), func(id regions.ReplicaID) bool { return !ps.isReady(id) })
	}
	return slices.ContainsFunc(ps.survivorReports(), serves)
}

// rebuildFromSurvivors retains the survivors' volumes before it reads them, so that nothing changes them any more.
func (r *recoveryPlanner) rebuildFromSurvivors(ps *planState, b *planBuilder) {
	if refuseUnrestorable(ps, b); len(b.plan.Refusals) > 0 {
		return
	}
	op := r.findOrBeginRestore(ps, b)
	if !op.isStaged() {
		refuseUnstageable(ps, b)
		r.refuseRebuildWithQuorum(ps, b)
		r.refuseRebuildWithoutSource(ps, b)
	}
	if ps.promotesSurvivor() && len(b.plan.Refusals) == 0 {
		r.compareSurvivorWithArchive(op, b)
	}
	if len(b.plan.Refusals) > 0 {
		return
	}
	if !op.isStaged() {
		if r.SkipTrial {
			b.addNote("the helper pods are not tested before the replicas stop, because you passed --skip-preflight")
		} else {
			op.addTrialStep(b)
		}
		op.addBeginStep(b)
		noteExpectedRevision(ps, b)
	}
	r.fenceClusters(ps, b, r.lost)
	b.endChainAsBarrier()
	checkReplicaIdentity(ps, b)
	applyObjects(ps, b)
	issueScheduleTokens(ps, b)
	startDNSServers(ps, b)
	prepareLoadBalancers(ps, b)
	op.addStopSteps(b)
	op.addStageStep(b)
	op.addAttachSteps(b)
	r.startRestoredDatabase(op, b)
}

// addTrialStep tests the staging step's PVCs and pods while the survivors still run and can be backed up. It precedes the record of the
// recovery, so its failure blocks no other run.
func (op *restoreOperation) addTrialStep(b *planBuilder) {
	b.chainStep(Step{
		ID: "restore/trial", Kind: KindStageVolumes, Summary: "Provision the staging PVCs, and test the helper pods",
		Why: "no replica is stopped if this fails", Payload: Payload{Trial: true, Staged: op.stagingVolumes(true)},
	})
}

func noteExpectedRevision(ps *planState, b *planBuilder) {
	if ps.promotesSurvivor() {
		return
	}
	text := "the database is rebuilt from the most recent surviving volume"
	var best regions.ReplicaReport
	for _, report := range ps.survivorReports() {
		if report.DatabaseID == ps.databaseID() && report.Revision > best.Revision {
			best = report
		}
	}
	if best.Revision > 0 {
		text += fmt.Sprintf(" (%s reports revision %d)", best.Replica, best.Revision)
	}
	b.addNote(text + ". Later writes may be lost, even if they were acknowledged. The run states the revision that it restores")
}

// checkDatabaseID records the ID that the user accepts, and refuses survivors that report an ID other than the expected one.
func (r *recoveryPlanner) checkDatabaseID(ps *planState, b *planBuilder) {
	expected := cmp.Or(r.DatabaseID, ps.databaseID())
	reports := ps.survivorReports()
	at := slices.IndexFunc(reports, func(report regions.ReplicaReport) bool {
		return expected != "" && report.DatabaseID != "" && report.DatabaseID != expected && (report.HasQuorumRead || r.DatabaseID != "")
	})
	switch {
	case at >= 0:
		id := texts.SafeValue(reports[at].DatabaseID)
		b.addRefusal(Refusal{
			Code: codeOtherDatabase, Cluster: reports[at].Replica.Cluster,
			Message: fmt.Sprintf("%s reports database ID %s instead of %s", reports[at].Replica, id, texts.SafeValue(expected)),
			Hint: "if you restored or rebuilt the database manually, and all replicas belong to the new database, re-run the " +
				"command with --accept-database-id " + id + ". Otherwise, stop the replicas of the wrong database",
		})
	case r.DatabaseID == "":
	case !slices.ContainsFunc(reports, func(v regions.ReplicaReport) bool { return v.HasQuorumRead && v.DatabaseID == r.DatabaseID }):
		b.addRefusal(Refusal{
			Code: codeOtherDatabase, Message: "no replica with a quorum reports database ID " + texts.SafeValue(r.DatabaseID),
			Hint: "start the restored database first. `quorate status` shows the ID that its replicas report",
		})
	case slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return s.Stored.Database.ClusterID != r.DatabaseID }):
		b.chainStep(Step{
			ID: "accept", Kind: KindHook, Summary: "Record database ID " + texts.SafeValue(r.DatabaseID), Why: "accepted by the user",
			Payload: Payload{Hook: HookAcceptID, DatabaseID: r.DatabaseID},
		})
	}
}

// removeLostMembers removes the lost clusters' members from a database that has a quorum without them.
func (r *recoveryPlanner) removeLostMembers(ps *planState, b *planBuilder) {
	serving := lists.Filter(ps.survivorReports(), serves)
	if len(serving) == 0 || len(r.lost) == 0 || !ps.Profile.Members.CanRemove() {
		return
	}
	at := slices.IndexFunc(serving, func(report regions.ReplicaReport) bool { return report.Members != nil })
	if at < 0 {
		b.addRefusal(quorumUnknownRefusal(serving[0].Replica, "cannot read the member list from "+serving[0].Replica.String()))
		return
	}
	if len(MembersToForceRemove(serving[at].Members, r.Lost)) == 0 {
		return
	}
	r.refuseNeedlessRemoval(ps, b, serving[at].Members)
	b.chainStep(Step{
		ID: "expel", Kind: KindForceRemoveMembers, Summary: "Remove the members in " + joinWithAnd(r.Lost) + " from the database",
		Why: "the remaining members have a quorum, so nothing is rebuilt", FaultTolerance: new(b.members.FaultTolerance()),
		Payload: Payload{RemovedClusters: r.Lost},
	})
}
