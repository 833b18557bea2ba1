package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// reReplicationTimeout is enough to copy several terabytes to an empty volume over a slow link.
const reReplicationTimeout = 24 * time.Hour

// restartWithEmptyVolume implements --discard-volume: it restarts the named replica, whose volume is lost with its pod, and waits until
// its data is re-replicated. Topology changes wait for the next apply. If the volume is already gone it only waits, so the command can be
// re-run after a crash.
func restartWithEmptyVolume(ps *planState, b *planBuilder) {
	id := ps.DiscardVolume
	s, p := ps.findRequestedReplica(id)
	if p == nil {
		b.addRefusal(Refusal{
			Code: "no-such-replica", Message: fmt.Sprintf("replica %s does not exist", id),
			Hint: "specify a replica listed by `quorate status`",
		})
		return
	}
	if ps.stage.IsNew() {
		b.addRefusal(Refusal{
			Code: "not-installed", Cluster: s.name, Message: "there is no volume to discard: the database is not installed",
			Hint: "finish the installation first: quorate apply",
		})
		return
	}
	if VolumeAtRiskReason(s.state, id) == "" {
		resumeVolumeDiscard(ps, b, s, id)
		return
	}
	refuseUnsafeVolumeDiscard(ps, b, s, id)
	if len(b.plan.Refusals) > 0 {
		return
	}
	if p.isReady(id.Ordinal) { // otherwise the health check cannot pass yet
		addHealthCheck(ps, b, "")
	}
	step := b.withFaultTolerance(Step{
		ID: id.Cluster + "/disk/" + id.Pod(), Kind: KindRecreatePod, Cluster: s.name, Region: s.region,
		Summary: "Restart " + id.String() + " with an empty volume", Why: "requested with --discard-volume; the old PVC is deleted with " +
			"the pod",
		Disrupts: []regions.ReplicaID{id},
		Payload: Payload{
			Pool: id.Pool, Targets: []regions.ReplicaID{id}, Condition: ConditionReady, DiscardVolume: true,
			Repairs: !p.isReady(id.Ordinal),
		},
	})
	if reason := b.plan.DisruptionViolation(*step.FaultTolerance); reason != "" &&
		b.members.Layout.Model != regions.ModelNone {
		b.addRefusal(Refusal{
			Code: "breaks-promise", Cluster: s.name, Step: step.ID, Message: step.Summary + ": " + reason + b.describeWeakestRule(),
			Hint: b.survivalGoalHint(ps, step, *step.FaultTolerance),
		})
	}
	b.chainDisruption(step)
	awaitReReplication(ps, b, step.ID)
}

// findRequestedReplica returns the cluster and pool of a replica that is within its StatefulSet's spec.replicas, or in an unavailable
// cluster.
func (ps *planState) findRequestedReplica(id regions.ReplicaID) (*targetCluster, *pool) {
	if p := ps.findPool(id); p != nil && (p.cluster.isUnavailable() || id.Ordinal < p.liveReplicas()) {
		return p.cluster, p
	}
	return nil, nil
}

// resumeVolumeDiscard plans the remaining steps once the replica has no volume at risk.
func resumeVolumeDiscard(ps *planState, b *planBuilder, s *targetCluster, id regions.ReplicaID) {
	if ps.hasUnavailableCluster() {
		b.refuseUnavailable(ps.unavailableClusters(), "", "cannot verify that the data is fully replicated: "+b.plan.describeUnavailable())
		return
	}
	down := b.members.Down[id]
	if !down && ps.unverifiedRun() == "" {
		b.addNote(id.String() + " keeps its volume: none of its PVCs is being deleted")
		return
	}
	if r := replicas.Of(s.state, id); r.IsFailing() {
		b.addNote(fmt.Sprintf("%s has a new volume, but its pod does not start: %s; run `quorate apply` to repair it", id,
			PodWaitingReason(*r.Pod)))
		return
	}
	if down {
		b.chainStep(Step{
			ID: "recovered", Kind: KindWait, Summary: "Wait for " + id.String() + " to become ready",
			Why:     "none of the replica's PVCs is being deleted any more",
			Payload: Payload{Condition: ConditionReady, Targets: []regions.ReplicaID{id}, DiscardVolume: true},
		})
		b.markRecovered(id)
	}
	awaitReReplication(ps, b, "recovered")
}

func awaitReReplication(ps *planState, b *planBuilder, after string) {
	addHealthCheck(ps, b, after)
	if last := len(b.plan.Steps) - 1; last >= 0 && b.plan.Steps[last].Traits().IsHealthCheck {
		payload := &b.plan.Steps[last].Payload
		payload.Within, payload.DiscardVolume = reReplicationTimeout.String(), true
		return
	}
	b.addNote("quorate has no replication check for this database: verify that the data is fully replicated before you discard another " +
		"volume")
}

// refuseUnsafeVolumeDiscard refuses cases that are unsafe even though the user named the replica.
func refuseUnsafeVolumeDiscard(ps *planState, b *planBuilder, s *targetCluster, id regions.ReplicaID) {
	unprotected := s.unprotectedPVs([]regions.ReplicaID{id})
	// Without permission to read PVs, quorate relies on the user.
	deletes := slices.DeleteFunc(slices.Clone(regions.TerminatingPVCs(s.state, id)), func(c regions.PVCState) bool {
		return c.Reclaim == "" || c.RetainsPV()
	})
	switch pvc := findLostPVC(s.state, id); {
	case ps.hasUnavailableCluster():
		b.refuseUnavailable(ps.unavailableClusters(), "", "discarding a volume requires all clusters to be available, but "+
			b.plan.describeUnavailable())
	case ps.Topology.UsesMemberList():
		b.addRefusal(Refusal{
			Code: "member-lost-its-data", Cluster: s.name,
			Message: fmt.Sprintf("cannot discard the volume of %s: %s members cannot rejoin with an empty volume, because they would "+
				"vote again under their old member ID", id, ps.Profile.Name),
			Hint: ps.volumeAtRiskHint(s, []regions.ReplicaID{id}),
		})
	case pvc != "":
		b.addRefusal(Refusal{
			Code: codeVolumeAtRisk, Cluster: s.name, Message: VolumeAtRiskReason(s.state, id),
			Hint: "delete the PVC so that the StatefulSet creates a new one: `" + deletePVCCommand(s,
				pvc) + "`; then re-run the command",
		})
	case len(deletes) > 0:
		b.addRefusal(Refusal{
			Code: "volume-not-kept", Cluster: s.name,
			Message: fmt.Sprintf("cannot discard the volume of %s yet: PV %s would be deleted with its PVC, and its data could not be "+
				"recovered", id, deletes[0].Volume),
			Hint: "to keep a copy of the data, retain the PV first: `" + retainPVsCommand(s, unprotected) + "`. Then re-run the command",
		})
	case len(unprotected) > 0:
		b.addNote("no permission to read PVs, so quorate cannot check that this replica's PV is retained. Before you continue, run `" +
			retainPVsCommand(s,
				unprotected) + "`")
	}
}
