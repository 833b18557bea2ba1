package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/regions"
)

// RecoveryRequest is what the user asks of `quorate backup restore` or `quorate recover`.
type RecoveryRequest struct {
	Operation RecoveryOperation
	// Snapshot is the digest of the file to restore.
	Snapshot string
	// Lost are the clusters that the user declared lost. The topology has them as clusters that are being removed.
	Lost []string
	// ChoosesSide is set if the user named the clusters to keep, so that the lost ones are fenced even if they have a quorum.
	ChoosesSide bool
	// RequireSnapshot, with ChoosesSide, refuses the plan if replicas run in the lost clusters and a snapshot of Recovery.Serving would
	// not save their data.
	RequireSnapshot bool
	// Unfenced are the lost clusters whose replicas the user accepts may still run, or restart later.
	Unfenced []string
	// Prompts is set if the caller prompts for the other such clusters (Recovery.Unconfirmed), so that the plan is not refused.
	Prompts bool
	// SkipVolumes are the surviving replicas whose volumes are not read.
	SkipVolumes []regions.ReplicaID
	// SkipTrial stops the survivors without testing the helper pods, for which there may be no capacity until then.
	SkipTrial bool
	// DatabaseID is the ID that the user accepts in place of the recorded one, if any.
	DatabaseID string
	// Archive has the choices for a profile with an archive.
	Archive archive.RecoveryOptions
	// finishedID is the finished restore that the approved plan only verifies. The run's own lock hides the signs of that from a new plan.
	finishedID string
}

// RecoveryOperation is the kind of a Recovery.
type RecoveryOperation string

// The recovery operations.
const (
	OperationRestore RecoveryOperation = "restore" // replace the data with a snapshot
	OperationRecover RecoveryOperation = "recover" // continue without lost clusters
	OperationUndo    RecoveryOperation = "undo"    // return to the volumes from before the last restore or recovery
)

// Recovery describes a plan that restores or recovers the database (docs/decisions/membership-and-recovery.md).
type Recovery struct {
	Operation RecoveryOperation `json:"operation"`
	// ID identifies the restore in the state ConfigMaps (regions.RestoreRecord).
	ID       string `json:"id,omitempty"`
	Snapshot string `json:"snapshot,omitempty"`
	// ReplacesData is set if the plan starts or continues an exchange of the replicas' volumes.
	ReplacesData bool `json:"replaces_data,omitempty"`
	// Overwrites is set if the clusters had volumes or a database before.
	Overwrites bool `json:"overwrites,omitempty"`
	// Members are the replicas of the restored database.
	Members []regions.ReplicaID `json:"members,omitempty"`
	// SeenRevision is the highest revision that clients are known to have seen. The restored database starts above it.
	SeenRevision int64               `json:"seen_revision,omitempty"`
	SkipVolumes  []regions.ReplicaID `json:"skip_volumes,omitempty"`
	// Lost are the clusters that the user declared lost. If there are any, the run needs the Lease of every remaining cluster instead of
	// a majority.
	Lost        []string `json:"lost,omitempty"`
	ChoosesSide bool     `json:"chooses_side,omitempty"`
	// Stopped are the lost clusters in which the run stops the replicas. Unfenced are those in which replicas may still run or restart
	// afterwards, and Unconfirmed those of them that the user has yet to confirm.
	Stopped     []string `json:"stopped,omitempty"`
	Unfenced    []string `json:"unfenced,omitempty"`
	Unconfirmed []string `json:"unconfirmed,omitempty"`
	// Serving is the replica of a lost cluster from which the caller saves a snapshot before the run. It has a quorum, if any does.
	Serving regions.ReplicaID `json:"serving,omitzero"`
	// PreviousImages has, by cluster, the database image that ran on the current volumes, if that is known.
	PreviousImages map[string]string `json:"previous_images,omitempty"`
	// NewCA is set if the restored database gets a new CA, so that every client needs a new certificate.
	NewCA bool `json:"new_ca,omitempty"`
	// Controller is the GitOps controller that manages the remaining clusters (Argo CD or Flux), if any.
	Controller string `json:"controller,omitempty"`
}

// ReplacesExistingData reports whether the plan gives the replicas of an existing deployment other data, or continues to.
func (p *Plan) ReplacesExistingData() bool {
	return p.Recovery != nil && p.Recovery.ReplacesData && p.Recovery.Overwrites
}

// BuildRecovery builds the plan for `quorate backup restore` or `quorate recover`. The input has the lost clusters as clusters that are
// being removed, with their observations; the overlays of the remaining clusters, with dynamic membership if the profile has a member
// list; and the reports of all reachable replicas.
func BuildRecovery(in Input, request RecoveryRequest) *Plan {
	ps := newRecoveryState(in)
	ps.keepsBootstrapOpen = ps.promotesSurvivor() && request.Operation == OperationRecover
	r := &recoveryPlanner{RecoveryRequest: request, fullTopology: in.Topology, lost: ps.lostClusters}
	plan := runPlanningPasses(ps, request, []planningPass{
		r.describeRecovery, refuseTombstonedClusters, r.refuseUnusableClusters, r.planOperation,
	})
	r.summariseRecovery(ps, plan)
	return plan
}

// newRecoveryState returns the state of the remaining clusters.
func newRecoveryState(whole Input) *planState {
	in := WithoutRemovedClusters(whole)
	in.PreviousTemplates = nil // all replicas start together, with the topology's pod template
	in.ForceManagers = slices.Concat(in.ForceManagers, conflictingGitOpsManagers(in))
	if !regions.ObservedLockQuorum(whole.Topology, in.reachableStates()).HasMajority(in.hasCluster) {
		// `quorate region restore` could not get the lock, so this plan ends any evacuation itself.
		in.Returns = lists.Map(in.Topology.Spec.Regions, func(region regions.Region) string { return region.Name })
	}
	ps := newPlanState(in)
	ps.restoring, ps.allowsTombstoned, ps.lostClusters = true, true, findLostClusters(whole)
	return ps
}

func (in Input) hasCluster(name string) bool { return in.Topology.RegionOf(name) != "" }

// recoveryPlanner plans one RecoveryRequest. Its planState has only the remaining clusters.
type recoveryPlanner struct {
	RecoveryRequest
	fullTopology *regions.Topology
	lost         []lostCluster
}

func (r *recoveryPlanner) describeRecovery(ps *planState, b *planBuilder) {
	b.plan.Recovery = &Recovery{
		Operation: r.Operation, Snapshot: r.Snapshot, ChoosesSide: r.ChoosesSide, SkipVolumes: r.SkipVolumes,
		Lost:       lists.Map(r.lost, func(l lostCluster) string { return l.Name }),
		Overwrites: ps.stage.IsInstalled() || slices.ContainsFunc(ps.clusters, (*targetCluster).hasPodsOrPVCs),
	}
	b.plan.Recovery.PreviousImages = ps.imagesOfCurrentVolumes()
	b.plan.DisksAtRisk = nil // every PV is retained before a pod stops
}

func (r *recoveryPlanner) planOperation(ps *planState, b *planBuilder) {
	switch {
	case len(b.plan.Refusals) > 0:
	case r.Operation == OperationRestore:
		r.planRestore(ps, b)
	case r.Operation == OperationUndo:
		r.planUndo(ps, b)
		r.checkLostServersDropped(ps, b)
	default:
		r.planRecover(ps, b)
		if r.checkLostServersDropped(ps, b); len(b.plan.Refusals) == 0 {
			r.finishPromotion(ps, b)
		}
	}
	r.requireUnfencedConfirmed(b)
}

// summariseRecovery corrects the parts of the plan's summary that assume a rolling change.
func (r *recoveryPlanner) summariseRecovery(ps *planState, p *Plan) {
	if p.Recovery == nil {
		r.describeRecovery(ps, &planBuilder{plan: p}) // the plan was refused before any of its passes ran
	}
	p.Summary.Added, p.Summary.Removed = 0, 0
	for i, s := range p.Steps {
		if s.Traits().Replicas == EffectAdds {
			p.Summary.Added += len(s.Payload.Targets)
		}
		if s.Traits().IsHealthCheck {
			p.Steps[i].FaultTolerance = nil // no step before it has a fault tolerance to compare with
		}
	}
	if p.Estimate == nil {
		return
	}
	p.Estimate.Waits = nil // neither pauses, approvals nor maintenance windows apply
	p.Estimate.Undo = r.undoInstructions(ps, p)
}

func (r *recoveryPlanner) undoInstructions(ps *planState, p *Plan) Undo {
	switch {
	case r.Operation == OperationUndo:
		return Undo{Final: []string{"the restored volumes are retained, but no command attaches them again"}}
	case len(r.lost) > 0:
		return Undo{Final: []string{"the lost clusters can only return as new members with empty volumes"}}
	case p.ReplacesExistingData():
		return Undo{Command: undoRestore}
	case r.DatabaseID != "" && ps.hasDatabaseID():
		return Undo{Final: []string{"the recorded database ID " + texts.SafeValue(ps.databaseID()) + " is replaced"}}
	}
	return p.Estimate.Undo
}

const undoRestore = "quorate backup restore --undo"

// recoveryChanges summarises the plan for the run history.
func recoveryChanges(p *Plan) []regions.Change {
	var out []regions.Change
	if p.Recovery.ReplacesData {
		out = append(out, regions.Change{Kind: map[RecoveryOperation]regions.ChangeKind{
			OperationRestore: regions.ChangeDataRestored, OperationRecover: regions.ChangeRecovered,
			OperationUndo: regions.ChangeRestoreUndone,
		}[p.Recovery.Operation]})
	}
	if p.runsHook(HookAcceptID) {
		out = append(out, regions.Change{Kind: regions.ChangeDatabaseID})
	}
	for _, cluster := range p.Recovery.Stopped {
		out = append(out, regions.Change{Kind: regions.ChangeFenced, Where: cluster})
	}
	for _, l := range p.RemovedClusters {
		out = append(out, regions.Change{Kind: regions.ChangeClusterRemoved, Where: l.Name})
	}
	return out
}
