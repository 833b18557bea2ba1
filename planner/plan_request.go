package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// Request is the operation that a plan was built for, and its arguments, as plain data. It lets the engine build the plan again.
type Request interface {
	build(Input) *Plan
	// evidence returns the queries that determine the operation's steps. The queries of the steps' checks are added to them.
	evidence(*planState) []evidence.Kind
}

func isRequest[R Request](p *Plan) bool {
	_, is := p.Request.(R)
	return is
}

// The requests of the Build functions that take no request type.
type (
	// applyRequest has the baseline of the saved plan that it resumes, and the data to install, if any.
	applyRequest struct {
		Saved   *Baseline
		Restore *archive.Source
	}
	finalizeRequest        struct{}
	profileApprovalRequest struct{}
	destroyRequest         struct{ DeleteData bool }
	deleteVolumesRequest   struct{ Names []string }
	// replaceRequest has no replica for `replace --all`.
	replaceRequest struct{ Replica regions.ReplicaID }
	releaseRequest struct {
		Clusters []string
		Undo     bool
	}
	failbackRequest struct {
		Region   string
		Replicas []regions.ReplicaID
	}
)

func (finalizeRequest) build(in Input) *Plan        { return BuildFinalize(in) }
func (profileApprovalRequest) build(in Input) *Plan { return BuildProfileApproval(in) }
func (r destroyRequest) build(in Input) *Plan       { return BuildDestroy(in, r.DeleteData) }
func (r deleteVolumesRequest) build(in Input) *Plan { return BuildDeleteRetainedPVCs(in, r.Names) }
func (r releaseRequest) build(in Input) *Plan       { return BuildRelease(in, r.Clusters, r.Undo) }
func (r failbackRequest) build(in Input) *Plan      { return BuildFailback(in, r.Region, r.Replicas) }
func (r Restart) build(in Input) *Plan              { return BuildRestart(in, r) }
func (e Evacuation) build(in Input) *Plan           { return BuildEvacuate(in, e) }
func (r Drill) build(in Input) *Plan                { return BuildDrill(in, r) }
func (r RecoveryRequest) build(in Input) *Plan      { return BuildRecovery(in, r) }

func (r applyRequest) build(in Input) *Plan {
	if r.Restore != nil {
		return BuildArchiveRestore(in, *r.Restore)
	}
	if r.Saved != nil {
		in = SeparateTombstonedClusters(r.Saved.withOptions(in))
	}
	return Build(in)
}

func (r replaceRequest) build(in Input) *Plan {
	if r.Replica == (regions.ReplicaID{}) {
		return BuildReplaceAll(in)
	}
	return BuildReplace(in, r.Replica)
}

// EvidenceForApply has the other queries of an apply.
func (applyRequest) evidence(ps *planState) []evidence.Kind { return ps.upgradeRestartEvidence() }

func (profileApprovalRequest) evidence(*planState) []evidence.Kind { return nil }
func (releaseRequest) evidence(*planState) []evidence.Kind         { return nil }
func (failbackRequest) evidence(*planState) []evidence.Kind        { return nil }

func (Evacuation) evidence(ps *planState) []evidence.Kind {
	return append(ps.toleranceEvidence(), ps.archiveEvidence()...)
}

func (r Restart) evidence(ps *planState) []evidence.Kind {
	restarted := lists.Filter(lists.FlatMap(ps.clusterStates, ExpectedReplicas), r.Includes)
	return slices.Concat(ps.toleranceEvidence(), ps.generatedSecretEvidence(), ps.archiveEvidence(), ps.sicknessEvidence(restarted))
}

func (deleteVolumesRequest) evidence(*planState) []evidence.Kind {
	return []evidence.Kind{evidence.RetainedVolumes}
}

func (r RecoveryRequest) evidence(ps *planState) []evidence.Kind {
	return slices.Concat([]evidence.Kind{evidence.RetainedVolumes, evidence.ConfigMaps, evidence.Reports}, r.archiveEvidence(ps),
		ps.proxiesEvidence())
}

func (finalizeRequest) evidence(ps *planState) []evidence.Kind {
	return onlyIf(ps.stage.IsInstalled() && ps.Profile.Upgrade.Finalization != nil, evidence.DataVersion)
}

func (r destroyRequest) evidence(*planState) []evidence.Kind {
	return onlyIf(r.DeleteData, evidence.RetainedVolumes)
}

func (r Drill) evidence(ps *planState) []evidence.Kind {
	isFull := r.Fault == FaultFullRestart
	needsBackup := isFull && !r.SkipBackupCheck || ps.Topology.Spec.Rollout.MaxBackupAge() > 0
	return slices.Concat(ps.toleranceEvidence(), onlyIf(isFull, evidence.ConfigMaps), onlyIf(needsBackup, evidence.Backup),
		ps.archiveEvidence())
}

func (r replaceRequest) evidence(ps *planState) []evidence.Kind {
	isAll := r.Replica == regions.ReplicaID{}
	return slices.Concat(ps.toleranceEvidence(), []evidence.Kind{evidence.Members, evidence.VolumePermissions, evidence.RemovalDryRun},
		onlyIf(isAll, evidence.ExpansionDryRuns, evidence.DiskUsage), ps.generatedSecretEvidence(), ps.archiveEvidence())
}

func onlyIf(needed bool, kinds ...evidence.Kind) []evidence.Kind {
	if !needed {
		return nil
	}
	return kinds
}

// EvidenceForApply returns the queries that determine the steps of an apply and have not run yet. The input must already have the member
// list, if NeedsMemberList.
func EvidenceForApply(in Input) []evidence.Kind {
	ps := newPlanState(in)
	kinds := slices.Concat(
		[]evidence.Kind{evidence.RemovalDryRun, evidence.Quorum, evidence.UpgradeBlockers, evidence.ConfigMaps, evidence.ExpansionDryRuns},
		ps.toleranceEvidence(), onlyIf(ps.stage.IsInstalled() && ps.identifiesDatabase(), evidence.Identities),
		onlyIf(len(ReplicasToRemove(in)) > 0, evidence.DiskUsage, evidence.VolumePermissions),
		onlyIf(DataVersionQuery(in) != nil, evidence.DataVersion), onlyIf(DataSizeQuery(in) != nil, evidence.DataSizes),
		onlyIf(NeedsBackup(in), evidence.Backup), onlyIf(ps.notesLeaderDeviation(), evidence.Leadership),
		onlyIf(ps.comparesConfiguration(), evidence.Configuration), ps.generatedSecretEvidence(), ps.archiveEvidence(),
		ps.sicknessEvidence(ps.outdatedReplicaIDs()), ps.scriptsEvidence(), ps.proxiesEvidence(), ps.accountsEvidence(),
		ps.groupsEvidence(),
	)
	kinds = append(kinds, lists.Difference(ps.upgradeRestartEvidence(), kinds)...)
	return lists.Filter(kinds, func(k evidence.Kind) bool { return in.Evidence[k].Status == evidence.NotQueried })
}

// ReplicasToDryRun returns the replaced replicas whose removal the database should dry-run. plan may be nil for an apply.
func ReplicasToDryRun(in Input, plan *Plan) []regions.ReplicaID {
	if plan == nil || !isRequest[replaceRequest](plan) {
		return nil
	}
	if id := plan.Request.(replaceRequest).Replica; in.Topology.IsReadPool(id.Pool) {
		return nil
	} else if id != (regions.ReplicaID{}) {
		return []regions.ReplicaID{id}
	}
	all := newPlanState(in).desiredReplicas()
	return all[:min(1, len(all))] // one member is enough to verify the removal command
}

// ClustersRetainingVolumes returns the clusters in which the plan may have to modify PVs. plan may be nil for an apply.
func ClustersRetainingVolumes(in Input, plan *Plan) []string {
	switch {
	case plan == nil || !isRequest[replaceRequest](plan):
		return ClustersOfReplicas(ReplicasToRemove(in))
	case plan.Request == Request(replaceRequest{}):
		return regions.ClusterNames(in.Topology)
	}
	return []string{plan.Request.(replaceRequest).Replica.Cluster}
}
