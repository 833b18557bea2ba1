package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// codeVolumeAtRisk is the refusal code for terminating a pod whose PVC is terminating or lost.
const codeVolumeAtRisk = "disk-goes"

// VolumeAtRiskReason explains why a replica would lose its volume if its pod terminated now, or returns "". Both the planner and the
// engine check it before taking a replica down.
func VolumeAtRiskReason(state regions.ClusterState, id regions.ReplicaID) string {
	pvcs := regions.TerminatingPVCs(state, id)
	switch {
	case len(pvcs) == 0:
		return ""
	case pvcs[0].Terminating:
		return fmt.Sprintf("%s: PVC %s is being deleted, so the replica loses its volume when the pod terminates", id, pvcs[0].Name)
	}
	return fmt.Sprintf("%s: the PV bound to PVC %s is lost, so no new pod can start with this PVC", id, pvcs[0].Name)
}

// replicasWithVolumeAtRisk returns the replicas that would lose their volumes with their pods. The replica to handle first comes last.
func (s *targetCluster) replicasWithVolumeAtRisk() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, pod := range s.state.AllPods() {
		if len(regions.TerminatingPVCs(s.state, pod.ID)) > 0 {
			out = append(out, pod.ID)
		}
	}
	return out
}

func (ps *planState) replicasWithVolumeAtRisk() []regions.ReplicaID {
	return lists.FlatMap(ps.clusters, (*targetCluster).replicasWithVolumeAtRisk)
}

// deferIfVolumeAtRisk defers a step that restarts a replica whose volume is at risk, and reports whether it did.
func (b *planBuilder) deferIfVolumeAtRisk(p *pool, step Step) bool {
	defer b.attributeTo(checkVolumeAtRisk)()
	for _, id := range step.Disrupts {
		if reason := VolumeAtRiskReason(p.cluster.state, id); reason != "" {
			b.deferStep(step, reason)
			return true
		}
	}
	return false
}

// repairableReplicas returns the stuck replicas that can be repaired without the user's consent. One blocked replica blocks its whole pool,
// because the controller replaces pods from the highest ordinal down. A blocked replica is down, so all updates are deferred too.
func (b *planBuilder) repairableReplicas(due pendingUpdates) []stuckReplica {
	blocked := map[*pool]bool{}
	for _, r := range due.stuck {
		blocked[r.pool] = blocked[r.pool] || VolumeAtRiskReason(r.pool.cluster.state, r.id()) != ""
	}
	var out []stuckReplica
	for _, r := range due.stuck {
		if !blocked[r.pool] {
			out = append(out, r)
			continue
		}
		b.blocked[r.id()] = true
		if !r.inPlace { // otherwise it is deferred with the updates
			b.deferStep(updateStep(r.replica, ""), reasonVolumeAtRisk)
		}
	}
	if len(b.blocked) > 0 {
		for _, r := range due.update {
			b.deferStep(updateStep(r, ""), reasonVolumeAtRisk)
		}
	}
	return out
}

const reasonVolumeAtRisk = "a replica is down, and its PVC is terminating or lost. quorate does not repair such a replica automatically"

func (p *pool) hasVolumeAtRisk() bool {
	return slices.ContainsFunc(p.cluster.replicasWithVolumeAtRisk(), func(id regions.ReplicaID) bool { return id.Pool == p.name })
}

// refuseVolumeLoss refuses a plan that takes down a replica whose volume is at risk, and notes all other such replicas. It checks the
// finished steps, so the rule covers every operation.
func refuseVolumeLoss(ps *planState, b *planBuilder) {
	affected := ps.clustersLosingVolumes(b.plan)
	// such a step takes many replicas down, and needs all of them healthy
	needsSteadyState := b.plan.HasStep(func(t Traits) bool { return t.IsPlannedOutage })
	for _, s := range ps.clusters {
		ids := slices.DeleteFunc(s.replicasWithVolumeAtRisk(), func(id regions.ReplicaID) bool {
			// An unfinished replacement has deleted this PVC, and the plan names the command that finishes it.
			return b.plan.retainsVolumeOf(id) || slices.Contains(b.plan.ToReplace, id) && !affected[s.name] && !needsSteadyState
		})
		switch {
		case len(ids) == 0 || ps.DiscardVolume != (regions.ReplicaID{}) || b.plan.Destroys:
		case affected[s.name] || needsSteadyState:
			b.addRefusal(Refusal{
				Code: codeVolumeAtRisk, Cluster: s.name, Message: "cannot run this plan, because it would terminate pods whose volumes " +
					"are " +
					"at risk: " + s.describeVolumesAtRisk(ids),
				Hint: ps.volumeAtRiskHint(s, ids),
			})
		default:
			b.addNote(s.describeVolumesAtRisk(ids) + ". To recover, " + ps.volumeAtRiskHint(s, ids))
		}
	}
}

// clustersLosingVolumes returns the clusters in which a plan would terminate a pod whose volume is deleted with it.
func (ps *planState) clustersLosingVolumes(plan *Plan) map[string]bool {
	clusters := map[string]bool{}
	for _, step := range plan.Steps {
		if plan.Lifecycle().IsNew() || step.Payload.DiscardVolume || step.Payload.Replaces {
			continue
		}
		for _, id := range step.Disrupts {
			clusters[id.Cluster] = clusters[id.Cluster] || ps.isVolumeAtRisk(id)
		}
	}
	return clusters
}

// retainsVolumeOf reports whether the plan itself replaces or removes the replica, and retains its volume.
func (p *Plan) retainsVolumeOf(id regions.ReplicaID) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool {
		return (s.Payload.Replaces || s.Traits().Removes) && slices.Contains(s.Payload.Targets, id)
	})
}

func (ps *planState) isVolumeAtRisk(id regions.ReplicaID) bool {
	return slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
		return s.Cluster == id.Cluster &&
			VolumeAtRiskReason(s, id) != ""
	})
}

func (s *targetCluster) describeVolumesAtRisk(ids []regions.ReplicaID) string {
	var terminating, lost []string
	for _, id := range ids {
		for _, c := range regions.TerminatingPVCs(s.state, id) {
			text := fmt.Sprintf("PVC %s of pod %s", c.Name, id)
			if c.Terminating {
				terminating = append(terminating, text)
			} else {
				lost = append(lost, text)
			}
		}
	}
	var out []string
	if len(terminating) > 0 {
		out = append(out, strings.Join(terminating, ", ")+" will be deleted as soon as the pod terminates (the deletion is already "+
			"pending)")
	}
	if len(lost) > 0 {
		out = append(out, "the PV is lost for "+strings.Join(lost, ", ")+", so a terminated pod cannot be recreated")
	}
	return strings.Join(out, "; ")
}

// volumeAtRiskHint explains how to move the replicas to new volumes, one at a time.
func (ps *planState) volumeAtRiskHint(s *targetCluster, ids []regions.ReplicaID) string {
	var steps []string
	if volumes := s.unprotectedPVs(ids); len(volumes) > 0 {
		steps = append(steps, "retain the PVs, so that their data survives the deletion of the PVCs: `"+retainPVsCommand(s, volumes)+"`")
	}
	next := ids[len(ids)-1] // updates start at the highest ordinal
	if ps.Topology.HasStaticMembership() {
		return strings.Join(append(steps, fmt.Sprintf("set %s in the topology, and run `quorate replace %s` to add the replica as a new "+
			"member. Existing %s members cannot rejoin with an empty volume", dynamicMembershipSetting, next, ps.Profile.Name)), ". Then ")
	}
	if ps.Topology.UsesMemberList() {
		return "move the replicas to new volumes, one at a time: `quorate replace " + next.String() + "`. Any remaining PV is retained"
	}
	if pvc := findLostPVC(s.state, next); pvc != "" {
		steps = append(steps, "delete the lost PVC, so that the StatefulSet can create a new one: `"+deletePVCCommand(s, pvc)+"`")
	}
	steps = append(steps, "restart each affected replica with a new, empty volume, so that it can copy its data from the other "+
		"replicas: `quorate apply --discard-volume "+next.String()+"`. Wait until its data is re-replicated before you restart the next "+
		"replica")
	return strings.Join(steps, ". Then ")
}

// unprotectedPVs returns the PVs that may be deleted with the terminating PVCs of these replicas.
func (s *targetCluster) unprotectedPVs(ids []regions.ReplicaID) []string {
	var out []string
	for _, id := range ids {
		for _, c := range regions.TerminatingPVCs(s.state, id) {
			if isDeletingUnretainedPV(c) {
				out = append(out, c.Volume)
			}
		}
	}
	return out
}

func retainPVsCommand(s *targetCluster, volumes []string) string {
	return fmt.Sprintf(`kubectl --context %s patch pv %s -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`,
		ShellQuote(s.spec.Context), strings.Join(volumes, " "))
}

func deletePVCCommand(s *targetCluster, pvc string) string {
	return fmt.Sprintf("kubectl --context %s -n %s delete pvc %s --wait=false", ShellQuote(s.spec.Context), s.spec.Namespace, pvc)
}

// findLostPVC returns a PVC of the replica whose PV is lost and that has not been deleted yet, or "".
func findLostPVC(state regions.ClusterState, id regions.ReplicaID) string {
	for _, c := range regions.TerminatingPVCs(state, id) {
		if !c.Terminating {
			return c.Name
		}
	}
	return ""
}

// IsRetainedByMembershipChange reports whether an unfinished scale-down or replacement accounts for a replica's terminating PVCs, and
// none of their PVs would be deleted with them.
func IsRetainedByMembershipChange(state regions.ClusterState, id regions.ReplicaID) bool {
	change := state.Stored.MembershipChangeOf(id)
	return change != nil && !change.Ended && change.Kind != regions.MemberJoining && !slices.ContainsFunc(regions.TerminatingPVCs(state,
		id), isDeletingUnretainedPV)
}

// isDeletingUnretainedPV reports whether a PVC is terminating and its PV is not known to be retained.
func isDeletingUnretainedPV(c regions.PVCState) bool {
	return c.Terminating && !c.IsLost() && !c.RetainsPV() && c.Volume != ""
}

// refuseVolumeLossOnDestroy refuses a destroy that should keep the data if it would terminate pods whose volumes are at risk, or
// interrupt a scale-down or a replacement. Those cannot finish without a quorum, so they then do not block the destroy.
func refuseVolumeLossOnDestroy(ps *planState, b *planBuilder) {
	changes := slices.DeleteFunc(regions.PendingMembershipChanges(ps.clusterStates...),
		func(m regions.MembershipChange) bool { return m.Kind == regions.MemberJoining })
	if len(changes) > 0 && b.hasQuorum() {
		b.addRefusal(membershipChangeRefusal(changes[0]))
		return
	}
	for _, s := range ps.clusters {
		ids := slices.DeleteFunc(s.replicasWithVolumeAtRisk(), func(id regions.ReplicaID) bool {
			retained := IsRetainedByMembershipChange(s.state, id)
			if retained {
				b.addNote(fmt.Sprintf("the PVC of %s was deleted by an operation that did not finish. Its PV is retained (see `quorate "+
					"volumes`), but the replica will not mount that PV if you reinstall", id))
			}
			return retained
		})
		if len(ids) > 0 {
			b.addRefusal(Refusal{
				Code: codeVolumeAtRisk, Cluster: s.name, Message: "cannot uninstall the database and keep its data, because `quorate " +
					"destroy` terminates all pods: " + s.describeVolumesAtRisk(ids),
				Hint: ps.volumeAtRiskHint(s, ids) + ". To uninstall the database and delete all of its data, run `quorate destroy " +
					"--delete-data " +
					b.plan.Deployment + "` instead",
			})
		}
	}
}

// refusePVCDeletionByController refuses to scale down or delete a StatefulSet whose retention policy would delete its PVCs.
func refusePVCDeletionByController(ps *planState, b *planBuilder, steps []Step) {
	isDeletion := slices.ContainsFunc(steps, func(s Step) bool { return s.Traits().Destroys })
	scaled := ClustersOfReplicas(lists.FlatMap(steps, func(s Step) []regions.ReplicaID { return s.Disrupts }))
	for _, s := range ps.clusters {
		for _, sts := range s.state.StatefulSets {
			refusal := Refusal{Code: "volumes-go", Cluster: s.name}
			switch {
			case isDeletion && sts.TakesPVCs: // in any cluster, because the others must not be uninstalled alone
				refusal.Message = fmt.Sprintf("%s: cannot uninstall the database and keep its data: deleting StatefulSet %s would also "+
					"delete its PVCs (persistentVolumeClaimRetentionPolicy.whenDeleted)", s.name, sts.Name)
				refusal.Hint = "to keep the data, set whenDeleted to Retain and run `quorate apply` first. To delete the data too, run " +
					"`quorate destroy --delete-data " + b.plan.Deployment + "`"
			case !isDeletion && sts.DropsPVCs && slices.Contains(scaled, s.name):
				refusal.Message = fmt.Sprintf("%s: cannot evacuate the region: scaling down StatefulSet %s would delete its PVCs "+
					"(persistentVolumeClaimRetentionPolicy.whenScaled)", s.name, sts.Name)
				refusal.Hint = "to keep the PVCs, set whenScaled to Retain and apply that change first"
			default:
				continue
			}
			b.addRefusal(refusal)
		}
	}
}
