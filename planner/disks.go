package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// codeDiskGoes is the refusal code for terminating a pod whose PVC is terminating or lost.
const codeDiskGoes = "disk-goes"

// DiskGoes explains why a replica would lose its volume if its pod terminated now, or returns "". Both the planner and the engine check
// it before taking a replica down.
func DiskGoes(state regions.ClusterState, id regions.ReplicaID) string {
	claims := regions.GoingClaims(state, id)
	switch {
	case len(claims) == 0:
		return ""
	case claims[0].Terminating:
		return fmt.Sprintf("%s: PVC %s is being deleted, so the replica loses its volume when the pod terminates", id, claims[0].Name)
	}
	return fmt.Sprintf("%s: the PV bound to PVC %s is lost, so no new pod can start with this PVC", id, claims[0].Name)
}

// atRisk returns the replicas that would lose their volumes with their pods. The replica to handle first comes last.
func (s *site) atRisk() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, pod := range s.state.Pods {
		if len(regions.GoingClaims(s.state, pod.ID)) > 0 {
			out = append(out, pod.ID)
		}
	}
	return out
}

func (pic *picture) atRisk() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, s := range pic.sites {
		out = append(out, s.atRisk()...)
	}
	return out
}

// putOffForDisk defers a step that restarts a replica whose volume is at risk, and reports whether it did.
func (d *draft) putOffForDisk(p *pool, step Step) bool {
	for _, id := range step.Disrupts {
		if reason := DiskGoes(p.site.state, id); reason != "" {
			d.putOff(step, reason)
			return true
		}
	}
	return false
}

// mayRepair returns the stuck replicas that can be repaired without the user's consent. One blocked replica blocks its whole pool,
// because the controller replaces pods from the highest ordinal down. A blocked replica is down, so all updates are deferred too.
func (d *draft) mayRepair(due outdated) []stuckReplica {
	waits := map[*pool]bool{}
	for _, r := range due.stuck {
		waits[r.pool] = waits[r.pool] || DiskGoes(r.pool.site.state, r.id()) != ""
	}
	var out []stuckReplica
	for _, r := range due.stuck {
		if !waits[r.pool] {
			out = append(out, r)
			continue
		}
		d.waits[r.id()] = true
		if !r.inPlace { // otherwise it is deferred with the updates
			d.putOff(updateStep(r.replica, ""), waitsForDisk)
		}
	}
	if len(d.waits) > 0 {
		for _, r := range due.update {
			d.putOff(updateStep(r, ""), waitsForDisk)
		}
	}
	return out
}

const waitsForDisk = "a replica is down, and its PVC is terminating or lost. quorate does not repair such a replica automatically"

func (p *pool) atRisk() bool {
	return slices.ContainsFunc(p.site.atRisk(), func(id regions.ReplicaID) bool { return id.Pool == p.name })
}

// keepDisks refuses a plan that takes down a replica whose volume is at risk, and notes all other such replicas. It checks the finished
// steps, so the rule covers every operation.
func keepDisks(pic *picture, d *draft) {
	taken := pic.clustersLosingVolumes(d.plan)
	away := d.plan.Has(func(t Traits) bool { return t.Calm }) // such a step takes many replicas down, and needs all of them healthy
	for _, s := range pic.sites {
		ids := slices.DeleteFunc(s.atRisk(), func(id regions.ReplicaID) bool {
			// An unfinished replacement has deleted this PVC, and the plan names the command that finishes it.
			return d.plan.givesUp(id) || slices.Contains(d.plan.ToReplace, id) && !taken[s.name] && !away
		})
		switch {
		case len(ids) == 0 || pic.LoseDisk != (regions.ReplicaID{}) || d.plan.Destroys:
		case taken[s.name] || away:
			d.refuse(Refusal{
				Code: codeDiskGoes, Cluster: s.name, Message: "cannot run this plan, because it would terminate pods whose volumes are " +
					"at risk: " + s.goingText(ids),
				Hint: pic.volumeAtRiskHint(s, ids),
			})
		default:
			d.note(s.goingText(ids) + ". To recover, " + pic.volumeAtRiskHint(s, ids))
		}
	}
}

// clustersLosingVolumes returns the clusters in which a plan would terminate a pod whose volume is deleted with it.
func (pic *picture) clustersLosingVolumes(plan *Plan) map[string]bool {
	clusters := map[string]bool{}
	for _, step := range plan.Steps {
		if !plan.Promise.InForce || step.Payload.LoseDisk || step.Payload.Replaces {
			continue
		}
		for _, id := range step.Disrupts {
			clusters[id.Cluster] = clusters[id.Cluster] || pic.diskGoes(id)
		}
	}
	return clusters
}

// givesUp reports whether the plan itself replaces or removes the replica, and retains its volume.
func (p *Plan) givesUp(id regions.ReplicaID) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool {
		return (s.Payload.Replaces || s.Traits().Removes) && slices.Contains(s.Payload.Targets, id)
	})
}

func (pic *picture) diskGoes(id regions.ReplicaID) bool {
	return slices.ContainsFunc(pic.answers, func(s regions.ClusterState) bool { return s.Cluster == id.Cluster && DiskGoes(s, id) != "" })
}

func (s *site) goingText(ids []regions.ReplicaID) string {
	var going, lost []string
	for _, id := range ids {
		for _, c := range regions.GoingClaims(s.state, id) {
			text := fmt.Sprintf("PVC %s of pod %s", c.Name, id)
			if c.Terminating {
				going = append(going, text)
			} else {
				lost = append(lost, text)
			}
		}
	}
	var out []string
	if len(going) > 0 {
		out = append(out, strings.Join(going, ", ")+" will be deleted as soon as the pod terminates (the deletion is already pending)")
	}
	if len(lost) > 0 {
		out = append(out, "the PV is lost for "+strings.Join(lost, ", ")+", so a terminated pod cannot be recreated")
	}
	return strings.Join(out, "; ")
}

// volumeAtRiskHint explains how to move the replicas to new volumes, one at a time.
func (pic *picture) volumeAtRiskHint(s *site, ids []regions.ReplicaID) string {
	var steps []string
	if volumes := s.volumesToKeep(ids); len(volumes) > 0 {
		steps = append(steps, "retain the PVs, so that their data survives the deletion of the PVCs: `"+retainCommand(s, volumes)+"`")
	}
	next := ids[len(ids)-1] // updates start at the highest ordinal
	if pic.Topology.DeclaresMembers() {
		return strings.Join(append(steps, fmt.Sprintf("set %s in the topology, and run `quorate replace %s` to add the replica as a new "+
			"member. Existing %s members cannot rejoin with an empty volume", dynamicLine, next, pic.Profile.Name)), ". Then ")
	}
	if pic.Topology.ListsMembers() {
		return "move the replicas to new volumes, one at a time: `quorate replace " + next.String() + "`. Any remaining PV is retained"
	}
	if claim := lostClaim(s.state, next); claim != "" {
		steps = append(steps, "delete the lost PVC, so that the StatefulSet can create a new one: `"+deleteClaimCommand(s, claim)+"`")
	}
	steps = append(steps, "restart each affected replica with a new, empty volume, so that it can copy its data from the other "+
		"replicas: `quorate apply --discard-volume "+next.String()+"`. Wait until its data is re-replicated before you restart the next "+
		"replica")
	return strings.Join(steps, ". Then ")
}

// volumesToKeep returns the PVs that may be deleted with the terminating PVCs of these replicas.
func (s *site) volumesToKeep(ids []regions.ReplicaID) []string {
	var out []string
	for _, id := range ids {
		for _, c := range regions.GoingClaims(s.state, id) {
			if losesVolume(c) {
				out = append(out, c.Volume)
			}
		}
	}
	return out
}

func retainCommand(s *site, volumes []string) string {
	return fmt.Sprintf(`kubectl --context %s patch pv %s -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`,
		ShellWord(s.cluster.Context), strings.Join(volumes, " "))
}

func deleteClaimCommand(s *site, claim string) string {
	return fmt.Sprintf("kubectl --context %s -n %s delete pvc %s --wait=false", ShellWord(s.cluster.Context), s.cluster.Namespace, claim)
}

// lostClaim returns a PVC of the replica whose PV is lost and that has not been deleted yet, or "".
func lostClaim(state regions.ClusterState, id regions.ReplicaID) string {
	for _, c := range regions.GoingClaims(state, id) {
		if !c.Terminating {
			return c.Name
		}
	}
	return ""
}

// IsRetainedByMove reports whether an unfinished scale-down or replacement accounts for a replica's terminating PVCs, and none of
// their PVs would be deleted with them.
func IsRetainedByMove(state regions.ClusterState, id regions.ReplicaID) bool {
	move := state.Record.MoveOf(id)
	return move != nil && !move.Ended && move.Kind != regions.MoveJoins && !slices.ContainsFunc(regions.GoingClaims(state, id), losesVolume)
}

// losesVolume reports whether a PVC is terminating and its PV is not known to be retained.
func losesVolume(c regions.ClaimState) bool {
	return c.Terminating && !c.Lost() && !c.Kept() && c.Volume != ""
}

// refuseDestroyedDisks refuses a destroy that should keep the data if it would terminate pods whose volumes are at risk, or interrupt a
// scale-down or a replacement. Those cannot finish without a quorum, so they then do not block the destroy.
func refuseDestroyedDisks(pic *picture, d *draft) {
	moves := slices.DeleteFunc(regions.Moving(pic.answers...), func(m regions.Move) bool { return m.Kind == regions.MoveJoins })
	if len(moves) > 0 && d.serves() {
		d.refuse(movingRefusal(moves[0]))
		return
	}
	for _, s := range pic.sites {
		ids := slices.DeleteFunc(s.atRisk(), func(id regions.ReplicaID) bool {
			retained := IsRetainedByMove(s.state, id)
			if retained {
				d.note(fmt.Sprintf("the PVC of %s was deleted by an operation that did not finish. Its PV is retained (see `quorate "+
					"volumes`), but the replica will not mount that PV if you reinstall", id))
			}
			return retained
		})
		if len(ids) > 0 {
			d.refuse(Refusal{
				Code: codeDiskGoes, Cluster: s.name, Message: "cannot uninstall the database and keep its data, because `quorate " +
					"destroy` terminates all pods: " + s.goingText(ids),
				Hint: pic.volumeAtRiskHint(s, ids) + ". To uninstall the database and delete all of its data, run `quorate destroy " +
					"--delete-data " +
					d.plan.Deployment + "` instead",
			})
		}
	}
}
