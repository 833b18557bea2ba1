package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const codeCannotUndo = "cannot-undo"

// planUndo gives the replicas the volumes from before the last restore or recovery again, and records the previous database ID. It
// removes no lost cluster, and adds none again.
func (r *recoveryPlanner) planUndo(ps *planState, b *planBuilder) {
	op := &restoreOperation{planState: ps, id: latestRestoreID(ps), undoes: true, stopped: map[*targetCluster]bool{}}
	if refuseImpossibleUndo(op, b); len(b.plan.Refusals) > 0 {
		return
	}
	for _, s := range ps.clusters {
		for _, v := range op.volumesToReturn(s) {
			op.members = append(op.members, v.Replica)
		}
	}
	slices.SortFunc(op.members, regions.ReplicaID.Compare)
	op.members = slices.Compact(op.members)
	b.plan.Recovery.ID, b.plan.Recovery.Members = op.id, op.members
	finished := !slices.ContainsFunc(ps.clusters, func(s *targetCluster) bool {
		return op.hasRecord(s) && (op.recordIn(s) == nil || op.recordIn(s).IsUnfinished())
	})
	switch {
	case !finished:
		r.addUndoSteps(op, b)
	case ps.unverifiedRun() == "" || len(r.lost) > 0:
		b.addNote("the last restore is already undone")
		return
	default:
		op.correctPodTemplate(b)
	}
	if len(r.lost) > 0 || len(op.members) == 0 {
		b.addNote("the run does not wait for the previous database, which may have no quorum. Check it with `quorate status`")
		return
	}
	op.addReadySteps(b)
	addHealthCheck(ps, b, "")
}

// correctPodTemplate updates the replicas if they crash on the volumes that an undo has given back to them.
func (op *restoreOperation) correctPodTemplate(b *planBuilder) {
	if len(op.crashingWithoutQuorum()) == 0 {
		return
	}
	if refuseUnrestorable(op.planState, b); len(b.plan.Refusals) == 0 {
		applyObjects(op.planState, b)
		updateCrashingReplicas(op.planState, b, b.repairableReplicas(op.outdatedReplicas()))
	}
}

func (r *recoveryPlanner) addUndoSteps(op *restoreOperation, b *planBuilder) {
	if refuseUnrestorable(op.planState, b); len(b.plan.Refusals) > 0 {
		return
	}
	b.plan.Recovery.ReplacesData = true
	r.fenceClusters(op.planState, b, lists.Filter(r.lost, op.mayRunRestoredData))
	if op.switches() {
		op.addBeginStep(b)
	}
	b.endChainAsBarrier()
	checkReplicaIdentity(op.planState, b)
	applyObjects(op.planState, b)
	startDNSServers(op.planState, b)
	prepareLoadBalancers(op.planState, b)
	op.addStopSteps(b)
	op.addAttachSteps(b)
	op.addStartSteps(b)
	op.addFinishStep(b)
	if len(op.stopped) > 0 {
		b.addNote("all data written since the restore" + op.describeFinishTime() + " is missing from the previous database. It stays on " +
			"the restored volumes, which are retained. The revision decreases, so restart every client that watches or caches keys")
	}
}

// mayRunRestoredData reports whether a lost cluster may be part of the database that the undo abandons, and so must be fenced. A cluster
// that was already lost at the restore has the previous data.
func (op *restoreOperation) mayRunRestoredData(l lostCluster) bool {
	return op.isRegistered(l) && slices.ContainsFunc(op.clusters, func(s *targetCluster) bool {
		record := s.state.Stored.Restore
		return op.hasExchangedVolumes(s) && (!record.IsUnfinished() || hasMemberIn(record, l.Name))
	})
}

// describeFinishTime dates a finished restore, because the user may not know how long ago that was.
func (op *restoreOperation) describeFinishTime() string {
	if record := op.clusterStates[0].Stored.Restore; record != nil && !record.IsUnfinished() && !record.Undone {
		return " of " + record.At.UTC().Format(time.RFC3339)
	}
	return ""
}

// latestRestoreID prefers an unfinished restore. It is "" if no cluster has recorded any.
func latestRestoreID(ps *planState) string {
	var latest *regions.RestoreRecord
	for _, s := range ps.clusterStates {
		record := s.Stored.Restore
		if record != nil && (latest == nil || record.IsUnfinished() && !latest.IsUnfinished() ||
			record.IsUnfinished() == latest.IsUnfinished() && record.At.After(latest.At)) {
			latest = record
		}
	}
	if latest == nil {
		return ""
	}
	return latest.ID
}

// hasRecord reports whether a cluster takes part in the restore that is undone.
func (op *restoreOperation) hasRecord(s *targetCluster) bool {
	record := s.state.Stored.Restore
	if record != nil && record.Phase == regions.RestoreFenced && record.Undone {
		return hasMemberIn(record, s.name) // otherwise it joined the restored database, so its volumes are not previous ones
	}
	return record != nil && (record.ID == op.id || record.IsUnfinished())
}

func hasMemberIn(record *regions.RestoreRecord, cluster string) bool {
	return slices.ContainsFunc(record.Members, func(id regions.ReplicaID) bool { return id.Cluster == cluster })
}

// volumesToReturn returns the volumes that a cluster's replicas have after the undo.
func (op *restoreOperation) volumesToReturn(s *targetCluster) []regions.RetainedVolumeRef {
	if !op.hasRecord(s) {
		return PreviousVolumes(s.state, time.Time{}) // the restore never reached this cluster
	}
	return OwnVolumes(s.state, s.state.Stored.Restore.Previous)
}

// keepsVolumesIn reports whether an undo need not stop a cluster's replicas, because the restore has not taken their volumes.
func (op *restoreOperation) keepsVolumesIn(s *targetCluster) bool {
	return op.undoes && (!op.hasRecord(s) || HasOriginalPVCs(s.state))
}

// HasOriginalPVCs reports whether the cluster's replicas still have all the PVCs from before its recorded restore.
func HasOriginalPVCs(state regions.ClusterState) bool {
	record := state.Stored.Restore
	return record != nil && len(record.Previous) > 0 && !slices.ContainsFunc(record.Previous, func(v regions.RetainedVolumeRef) bool {
		pvc := v.FindPVC(state)
		return pvc == nil || pvc.Terminating
	})
}

func refuseImpossibleUndo(op *restoreOperation, b *planBuilder) {
	refuse := func(cluster, message, hint string) {
		b.addRefusal(Refusal{Code: codeCannotUndo, Cluster: cluster, Message: message, Hint: hint})
	}
	restoreInstead := "restore a snapshot instead: quorate backup restore FILE"
	if op.promotesSurvivor() {
		restoreInstead = hintRestoreArchive
	}
	outside := slices.IndexFunc(op.clusters, func(s *targetCluster) bool { return !op.hasRecord(s) })
	switch {
	case op.id == "":
		refuse("", "no restore or recovery is recorded, so there is nothing to undo", "to see the past runs, run `quorate history`")
		return
	case !slices.ContainsFunc(op.clusters, func(s *targetCluster) bool { return len(op.volumesToReturn(s)) > 0 }):
		refuse("", "the clusters had no volumes before the restore, so there is nothing to return to",
			"to remove the restored database, run `quorate destroy --delete-data "+b.plan.Deployment+"`")
		return
	case outside >= 0 && slices.ContainsFunc(op.clusters, op.hasExchangedVolumes):
		name := op.clusters[outside].name
		refuse(name, "cluster "+name+" has no record of the last restore, so it may have joined the restored database since",
			restoreInstead)
		return
	}
	for _, s := range op.clusters {
		if pvc := findLaterStagingPVC(s.state); pvc != "" {
			refuse(s.name, s.name+": a later restore stopped before it changed the database, and needs no undo. An undo would instead "+
				"revert the restore before it, and discard all writes since then",
				"delete the staging PVCs, such as "+texts.SafeValue(pvc)+", with `quorate volumes delete`. Re-run the command only if "+
					"you want to undo the earlier restore")
		}
		for _, v := range op.volumesToReturn(s) {
			if !volumeExists(s.state, v.Volume) {
				refuse(s.name, fmt.Sprintf("%s: the previous volume of %s (PV %s) no longer exists", s.name,
					texts.SafeValue(v.Replica.String()), texts.SafeValue(v.Volume)), restoreInstead)
			}
		}
	}
}

// findLaterStagingPVC returns a staging PVC that was created after the cluster's recorded restore had finished, or "".
func findLaterStagingPVC(state regions.ClusterState) string {
	record := state.Stored.Restore
	for _, kept := range state.RetainedPVCs {
		if record != nil && !record.IsUnfinished() && !record.Undone && kept.Staged && !kept.Terminating && kept.Since.After(record.At) &&
			!strings.HasSuffix(kept.PVC, record.ID) {
			return kept.PVC
		}
	}
	return ""
}

func (op *restoreOperation) hasExchangedVolumes(s *targetCluster) bool {
	return op.hasRecord(s) && len(s.state.Stored.Restore.Previous)+len(s.state.PVCs) > 0 && !HasOriginalPVCs(s.state)
}

// volumeExists needs the retained PVs that have no PVC (ClusterState.Retained).
func volumeExists(state regions.ClusterState, name string) bool {
	isDiscarded := slices.ContainsFunc(state.Stored.Discarded, func(v regions.RetainedVolumeRef) bool { return v.Volume == name })
	return !isDiscarded && (slices.ContainsFunc(state.PVCs, func(c regions.PVCState) bool { return c.Volume == name && !c.IsLost() }) ||
		slices.ContainsFunc(slices.Concat(state.RetainedPVCs, state.Retained), func(k regions.RetainedVolume) bool {
			return k.Volume == name
		}))
}
