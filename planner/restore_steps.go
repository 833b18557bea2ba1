package planner

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// planRestore replaces the data with a snapshot. Nothing stops before every replica's new volume is verified.
func (r *recoveryPlanner) planRestore(ps *planState, b *planBuilder) {
	if ps.promotesSurvivor() {
		b.addRefusal(Refusal{Code: codeCannotRestore, Message: "this database is not restored from a file", Hint: hintRestoreArchive})
		return
	}
	if refuseUnrestorable(ps, b); len(b.plan.Refusals) > 0 {
		return
	}
	op := r.findOrBeginRestore(ps, b)
	if !op.isStaged() {
		refuseUnstageable(ps, b)
	}
	if len(b.plan.Refusals) > 0 {
		return
	}
	if !ps.stage.IsInstalled() && !op.isStaged() {
		op.addBeginStep(b) // so that no apply bootstraps an empty database meanwhile
		b.endChainAsBarrier()
	}
	checkReplicaIdentity(ps, b)
	applyObjects(ps, b)
	issueScheduleTokens(ps, b)
	startDNSServers(ps, b)
	prepareLoadBalancers(ps, b)
	op.addStageStep(b)
	r.fenceClusters(ps, b, r.lost)
	op.addStopSteps(b)
	op.addAttachSteps(b)
	r.startRestoredDatabase(op, b)
	if b.plan.Recovery.Overwrites && op.switches() {
		b.addNote("all data written after the snapshot was taken is missing from the restored database. It stays on the current volumes, " +
			"which are retained. The database is unavailable from the first stop until the replicas are ready again")
	}
}

// restoreOperation is the restore that a plan starts or resumes.
type restoreOperation struct {
	*planState
	id      string
	undoes  bool
	members []regions.ReplicaID
	// stopped has the clusters in which the plan stops the replicas.
	stopped map[*targetCluster]bool
}

// findOrBeginRestore resumes the recorded restore if it has the same source and members, and otherwise starts a new one.
func (r *recoveryPlanner) findOrBeginRestore(ps *planState, b *planBuilder) *restoreOperation {
	op := &restoreOperation{planState: ps, stopped: map[*targetCluster]bool{}}
	op.members = slices.SortedFunc(slices.Values(ps.desiredReplicas()), regions.ReplicaID.Compare)
	if op.id = r.resumableRestore(ps, op.members); op.id == "" {
		op.id = newRestoreID(ps, r.Snapshot)
	} else if ps.wasKilledAfterRestore(op.id) {
		request := r.RecoveryRequest
		request.finishedID = op.id
		b.plan.Request = request
	}
	recovery := b.plan.Recovery
	if !slices.ContainsFunc(ps.clusters, func(s *targetCluster) bool { return op.recordIn(s) == nil || len(op.recordIn(s).Previous) > 0 }) {
		recovery.Overwrites = false // the volumes are those of this restore
	}
	recovery.ID, recovery.Members, recovery.ReplacesData, recovery.SeenRevision = op.id, op.members, true, ps.highestSeenRevision()
	return op
}

// resumableRestore returns the ID of the restore to continue, or "".
func (r *recoveryPlanner) resumableRestore(ps *planState, members []regions.ReplicaID) string {
	for _, s := range ps.clusters {
		record := s.state.Stored.Restore
		if record == nil || record.Snapshot != r.Snapshot || record.Phase == regions.RestoreFenced ||
			!slices.Equal(record.Members, members) || !isRestoreID(record.ID) || ps.isUndone(record.ID) {
			continue
		}
		if record.IsUnfinished() || record.ID == r.finishedID || ps.wasKilledAfterRestore(record.ID) {
			return record.ID
		}
	}
	return ""
}

func (ps *planState) isUndone(id string) bool {
	return slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
		return s.Stored.Restore != nil && s.Stored.Restore.ID == id && s.Stored.Restore.Undone
	})
}

// wasKilledAfterRestore reports whether a run finished this restore but was then killed or failed, and no other run has followed. Its
// user cannot know that it finished, and a re-run must not discard the writes since then.
func (ps *planState) wasKilledAfterRestore(id string) bool {
	return slices.ContainsFunc(ps.clusterStates, hasUnfinishedRestoreRun) &&
		!slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
			return s.Stored.Restore == nil || s.Stored.Restore.ID != id || s.Stored.Restore.Epoch != s.Stored.Epoch
		})
}

// hasUnfinishedRestoreRun reports whether the last run that worked on the recorded restore still holds the Lease, or did not succeed.
// Another holder says nothing about it: that may be a second restore of the same file, killed before it recorded anything.
func hasUnfinishedRestoreRun(s regions.ClusterState) bool {
	record := s.Stored.Restore
	if record == nil {
		return false
	}
	runs, _ := s.Stored.Runs.List() // an unreadable history has no runs
	return s.Lease != nil && s.Lease.Holder == record.Run || slices.ContainsFunc(runs, func(run regions.RunRecord) bool {
		return run.ID == record.Run && run.Outcome != regions.OutcomeDone
	})
}

// restoreIDBytes gives IDs of eight digits, which is what fits in the name of a staging PVC.
const restoreIDBytes = 4

// newRestoreID is derived from the state, so that another attempt reuses the staging PVCs of one that failed before it recorded anything.
func newRestoreID(ps *planState, snapshot string) string {
	parts := []any{snapshot, ps.desiredReplicas()}
	for _, s := range ps.clusterStates {
		parts = append(parts, s.UID, s.Stored.Database.ClusterID)
		if record := s.Stored.Restore; record != nil {
			parts = append(parts, record.ID, record.Undone)
		}
	}
	sum := sha256.Sum256([]byte(compactJSON(parts)))
	return hex.EncodeToString(sum[:restoreIDBytes])
}

func isRestoreID(id string) bool {
	decoded, err := hex.DecodeString(id)
	return err == nil && len(decoded) == restoreIDBytes && hex.EncodeToString(decoded) == id
}

// maxPlausibleRevision keeps a forged revision from overflowing when it is bumped.
const maxPlausibleRevision = 1 << 60

func (ps *planState) highestSeenRevision() int64 {
	revisions := lists.Map(ps.Reports, func(r regions.ReplicaReport) int64 { return r.Revision })
	for _, s := range ps.clusterStates {
		if record := s.Stored.Restore; record != nil && record.Data != nil {
			revisions = append(revisions, record.Data.StartRevision)
		}
	}
	return slices.Max(append(lists.Filter(revisions, func(n int64) bool { return n < maxPlausibleRevision }), 0))
}

// recordIn returns a cluster's record of this restore, or nil.
func (op *restoreOperation) recordIn(s *targetCluster) *regions.RestoreRecord {
	if record := s.state.Stored.Restore; record != nil && record.ID == op.id && record.Undone == op.undoes {
		return record
	}
	return nil
}

// isStaged reports whether every cluster has recorded its verified volumes. Until then, none of them has been attached.
func (op *restoreOperation) isStaged() bool {
	return op.undoes ||
		!slices.ContainsFunc(op.clusters, func(s *targetCluster) bool { return op.recordIn(s) == nil || op.recordIn(s).Data == nil })
}

// switchesIn reports whether a cluster's replicas may still have the volumes that are to be replaced.
func (op *restoreOperation) switchesIn(s *targetCluster) bool {
	record := op.recordIn(s)
	return !op.isStaged() || record == nil || record.Phase == regions.RestoreSwitching || record.Phase == regions.RestoreFenced
}

func (op *restoreOperation) switches() bool { return slices.ContainsFunc(op.clusters, op.switchesIn) }

func (op *restoreOperation) addBeginStep(b *planBuilder) {
	b.chainStep(Step{
		ID: "restore/begin", Kind: KindRecordRestore, Summary: "Block other runs until this operation is finished",
		Why: "recorded in every cluster's state ConfigMap", Payload: Payload{Phase: regions.RestoreSwitching},
	})
}

// addStageStep prepares a volume for every member. A recovery also reads the volumes of survivors that are no longer members.
func (op *restoreOperation) addStageStep(b *planBuilder) {
	if op.isStaged() {
		return
	}
	step := Step{
		ID: "restore/stage", Kind: KindStageVolumes, Why: "the current volumes are not changed",
		Summary: fmt.Sprintf("Restore the snapshot onto %s, and verify the data", texts.Count(len(op.members), "staging PVC")),
	}
	if b.plan.Recovery.Snapshot == "" {
		step.Summary = "Restore the most recent surviving data onto " + texts.Count(len(op.members), "staging PVC")
		step.Why = "reads copies of the retained volumes, including their write-ahead logs"
	}
	if op.promotesSurvivor() {
		step.Summary = "Copy the surviving data onto " + texts.Count(len(op.members), "staging PVC")
		step.Why = "the retained volumes stay as they are"
	}
	step.Payload.Staged = op.stagingVolumes(b.plan.Recovery.Snapshot == "")
	b.chainStep(step)
}

func (op *restoreOperation) stagingVolumes(readsSurvivors bool) (staged []regions.RetainedVolumeRef) {
	ids := slices.Clone(op.members)
	if readsSurvivors {
		for _, s := range op.clusters {
			for _, v := range PreviousVolumes(s.state, time.Time{}) {
				ids = append(ids, v.Replica)
			}
		}
	}
	slices.SortFunc(ids, regions.ReplicaID.Compare)
	for _, id := range slices.Compact(ids) {
		if p := op.findPool(id); p != nil {
			data, _ := p.dataVolume(op.planState) // checked by refuseUnstageable
			staged = append(staged, regions.RetainedVolumeRef{
				Replica: id, PVC: data.Mount.Name + "-" + id.Pod(), UID: op.id, Staged: true,
			})
		}
	}
	return staged
}

// addStopSteps stops all replicas, and only then takes any volume off its PVC name. Replicas that an earlier attempt has started are
// stopped again if their pod template has changed, because a rolling update needs a healthy database.
func (op *restoreOperation) addStopSteps(b *planBuilder) {
	var stops, detaches []Step
	for _, s := range op.clusters {
		switches := op.switchesIn(s) && !op.keepsVolumesIn(s)
		if !switches && (op.undoes || !slices.ContainsFunc(op.poolsIn(s), (*pool).hasOutdatedPods)) {
			continue
		}
		op.stopped[s] = true
		if stop := stopReplicasStep(s.state, s.region); len(stop.Payload.Targets)+len(ReplicaVolumes(s.state, time.Time{})) > 0 {
			stops = append(stops, stop)
		}
		if switches && hasReplicasOrVolumes(s.state) {
			detaches = append(detaches, detachVolumesStep(s.name, s.region))
		}
	}
	b.addParallel(stops)
	b.addParallel(detaches)
}

// hasReplicasOrVolumes reports whether a replica could start in the cluster, or a volume has yet to get its retained PVC.
func hasReplicasOrVolumes(state regions.ClusterState) bool {
	return len(ExpectedReplicas(state))+len(ReplicaVolumes(state, time.Time{}))+len(state.UnaccountedRetainedPVs()) > 0
}

func (p *pool) hasOutdatedPods() bool {
	return slices.ContainsFunc(p.outdatedOrdinals(), func(ordinal int) bool { return p.findPod(ordinal) != nil })
}

func stopReplicasStep(state regions.ClusterState, region string) Step {
	ids := slices.Concat(ExpectedReplicas(state), podReplicaIDs(state.AllPods()))
	slices.SortFunc(ids, regions.ReplicaID.Compare)
	return Step{
		ID: state.Cluster + "/halt", Kind: KindStopReplicas, Cluster: state.Cluster, Region: region,
		Summary: "Stop all replicas in " + state.Cluster, Why: "sets their PVs to Retain first",
		Payload: Payload{Targets: slices.Compact(ids)},
	}
}

func detachVolumesStep(cluster, region string) Step {
	return Step{
		ID: cluster + "/detach", Kind: KindDetachVolumes, Cluster: cluster, Region: region,
		Summary: "Move the volumes in " + cluster + " to retained PVCs", Why: "no replica can start on them again",
	}
}

// addAttachSteps gives the incoming volumes their PVC names. Certificates come first, while no replica has to reload them.
func (op *restoreOperation) addAttachSteps(b *planBuilder) {
	ensureCertificates(op.planState, b)
	announceNewCA(op.planState, b)
	var steps []Step
	for _, s := range op.clusters {
		if record := op.recordIn(s); !op.switchesIn(s) && !op.stopped[s] && !slices.ContainsFunc(record.Incoming, s.isRecordedAsRetained) {
			continue
		}
		summary := "Give the restored volumes in " + s.name + " the replicas' PVC names"
		if op.undoes {
			summary = "Give the previous volumes in " + s.name + " their PVC names again"
		}
		steps = append(steps, Step{ID: s.name + "/attach", Kind: KindAttachVolumes, Cluster: s.name, Region: s.region, Summary: summary})
	}
	b.addParallel(steps)
	if op.keepsBootstrapOpen {
		op.addBootstrapSteps(b)
	}
	if op.switches() {
		b.chainStep(Step{
			ID: "restore/switched", Kind: KindRecordRestore, Summary: "Check that every cluster has only the new set of volumes",
			Why: "no replica starts before this", Payload: Payload{Phase: regions.RestoreStarting},
		})
	}
}

func (s *targetCluster) isRecordedAsRetained(disk regions.RetainedVolumeRef) bool {
	return slices.ContainsFunc(s.state.Stored.Retained, func(v regions.RetainedVolumeRef) bool { return v.Volume == disk.Volume })
}

// addStartSteps starts all members together, because none can become ready alone.
func (op *restoreOperation) addStartSteps(b *planBuilder) {
	var steps []Step
	for _, p := range op.allPools() {
		want := op.membersIn(p)
		if want == 0 || !op.stopped[p.cluster] && p.liveReplicas() >= want {
			continue
		}
		step := p.parallelStartStep(0, want, "")
		step.Summary = fmt.Sprintf("Start %s in %s", formatReplicaCount(want), p.cluster.name)
		if op.stopped[p.cluster] || p.liveReplicas() == 0 {
			step.Payload.Partition, b.lowered[p] = new(int), true // new pods get the topology's template
		}
		if op.undoes {
			step.Payload.Condition = "" // the previous database may be broken
		}
		steps = append(steps, step)
	}
	b.addParallel(steps)
}

// membersIn returns the replica count that includes all of the pool's members.
func (op *restoreOperation) membersIn(p *pool) (n int) {
	for _, id := range op.members {
		if id.Cluster == p.cluster.name && id.Pool == p.name {
			n = max(n, id.Ordinal+1)
		}
	}
	return n
}

// addReadySteps waits for the members, and pins the partitions again.
func (op *restoreOperation) addReadySteps(b *planBuilder) {
	b.chainStep(Step{
		ID: "restore/ready", Kind: KindWait, Summary: "Wait for all replicas to become ready",
		Payload: Payload{Condition: ConditionReady, Targets: op.members},
	})
	b.members = regions.Membership{Layout: regions.DeclaredLayout(op.Topology), Down: map[regions.ReplicaID]bool{}}
	for _, p := range op.allPools() {
		if want := op.membersIn(p); want > 0 && (b.lowered[p] || p.live != nil && p.live.Partition == 0 && !p.templateChanged) {
			b.chainStep(Step{
				ID: p.cluster.name + "/rest/" + p.name, Kind: KindPartition, Cluster: p.cluster.name, Region: p.cluster.region,
				Summary: fmt.Sprintf("Pin the partition of StatefulSet %s/%s at %d", p.cluster.name, p.name, want),
				Payload: Payload{Pool: p.name, Partition: &want, Condition: ConditionRolledOut, Undo: p.isPartitionReleased()},
			})
		}
	}
}

// startRestoredDatabase adds the steps that follow the exchange of the volumes.
func (r *recoveryPlanner) startRestoredDatabase(op *restoreOperation, b *planBuilder) {
	markRegionsRestored(op.planState, b)
	op.addStartSteps(b)
	if op.keepsBootstrapOpen {
		r.addPromotionSteps(op, b)
	} else {
		op.addReadySteps(b)
	}
	recordIDFromReplicas(op.planState, b, "the restored database has a new ID, so previous members cannot join it")
	addHealthCheck(op.planState, b, "")
	r.removeLostClusters(op.planState, b)
	op.addFinishStep(b)
	if !op.switches() {
		b.addNote("an earlier run has already restored the data. This plan finishes that run, and keeps everything written since")
	}
}

func (op *restoreOperation) addFinishStep(b *planBuilder) {
	b.chainStep(Step{
		ID: "restore/done", Kind: KindRecordRestore, Summary: "Allow other runs again", Payload: Payload{Phase: regions.RestoreDone},
	})
	op.restartReadReplicas(b)
	reconcileRecoveredAccounts(op.planState, b)
}

// ReplicaVolumes returns the volumes that have a replica's PVC name, including those that were retained under it.
func ReplicaVolumes(state regions.ClusterState, now time.Time) []regions.RetainedVolumeRef {
	var out []regions.RetainedVolumeRef
	for _, id := range regions.ReplicasWithPVCs(state, state.Pools) {
		out = append(out, regions.VolumesToRetain(state, id, now)...)
	}
	for _, kept := range state.RetainedPVCs {
		if kept.HasReplicaName {
			out = append(out, regions.RetainedVolumeRef{
				Replica: kept.Replica, PVC: kept.PVC, UID: kept.UID, Volume: kept.Volume, Since: now,
			})
		}
	}
	return out
}

// PreviousVolumes returns the volumes from before a restore that begins now: those that an unfinished one has recorded, or else the
// members' current ones that hold data.
func PreviousVolumes(state regions.ClusterState, now time.Time) []regions.RetainedVolumeRef {
	if record := state.Stored.Restore; record.IsUnfinished() {
		return OwnVolumes(state, record.Previous)
	}
	return lists.Filter(ReplicaVolumes(state, now), func(v regions.RetainedVolumeRef) bool {
		pvc := v.FindPVC(state)
		return pvc != nil && v.Volume != "" && !pvc.IsLost() && !state.IsReadReplica(v.Replica)
	})
}

// OwnVolumes filters recorded volumes, so that a state ConfigMap can name only volumes of its own cluster's replicas.
func OwnVolumes(state regions.ClusterState, recorded []regions.RetainedVolumeRef) []regions.RetainedVolumeRef {
	return lists.Filter(recorded, func(v regions.RetainedVolumeRef) bool {
		return v.Replica.Cluster == state.Cluster && v.Replica.HasPlausibleOrdinal() && v.Volume != "" &&
			v.MatchesReplica([]string{v.Replica.Pool})
	})
}
