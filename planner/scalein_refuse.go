package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

const formerNumbers = "restore the previous replica counts"

// refuseRemoval checks the preconditions of a removal. A removal that an earlier run started is exempt from most of them.
func refuseRemoval(pic *picture, d *draft, leaving []replica) {
	if away := pic.away(); len(away) > 0 {
		d.refuseAway(away, "", "scaling down requires all clusters to be available, but "+d.plan.whyAway())
		return
	}
	refuseKeeping(pic, d, leaving)
	if !slices.ContainsFunc(leaving, func(r replica) bool { return !r.removalStarted() }) {
		return
	}
	for _, p := range pic.pools() {
		for ordinal := range p.want {
			if why := p.out[ordinal]; why != "" {
				d.refuse(Refusal{
					Code: codeMoving, Cluster: p.site.name,
					Message: fmt.Sprintf("cannot scale down while %s needs to be replaced: %s", p.id(ordinal), why),
					Hint:    "replace it first: quorate replace " + p.id(ordinal).String(),
				})
				return
			}
		}
	}
	if !pic.halfOut() && !pic.spreading {
		refuseUnsettled(pic, d)
	}
	if pic.turnToLeave() != leaveLast || !pic.addsReplicas() {
		refuseNoRoomLeft(pic, d, identities(leaving))
	}
}

// refuseUnsettled refuses a removal during an update, or while replicas are down that the plan could recover only later.
func refuseUnsettled(pic *picture, d *draft) {
	for _, p := range pic.pools() {
		set := FindSet(p.site.state, p.name)
		if set == nil || set.Replicas == 0 || set.ObservedGeneration == 0 {
			continue
		}
		if reason := Pending(p.site.state, *set); reason != "" {
			d.refuse(Refusal{
				Code: "update-pending", Cluster: p.site.name, Message: p.site.name + ": cannot scale down while " + reason,
				Hint: formerNumbers + ", and finish or roll back the update. Then scale down",
			})
			return
		}
	}
	if pic.lacksReplicas() && pic.mustLeaveFirst() || !pic.lacksReplicas() && !d.serves() {
		d.refuse(Refusal{
			Code: "replicas-down", Message: "cannot scale down while replicas are down or missing",
			Hint: formerNumbers + " and run `quorate apply`. Then scale down",
		})
	}
}

func refuseNoRoomLeft(pic *picture, d *draft, leaving []regions.ReplicaID) {
	refuseWithoutRoom(pic, d, leaving, stayers{"the remaining replicas", "the remaining replicas", "remove fewer replicas"})
}

func refuseKeeping(pic *picture, d *draft, leaving []replica) {
	for _, s := range pic.sites {
		here := slices.DeleteFunc(slices.Clone(leaving), func(r replica) bool { return r.pool.site != s })
		if len(here) == 0 {
			continue
		}
		r, refusal := here[0], pic.retentionRefusal(s)
		if refusal == nil {
			continue
		}
		switch {
		case !pic.LeaveClaims:
			refusal.Hint += ". Alternatively, re-run with --keep-pvc-names. The PVCs then keep their names, so a manual scale-up would " +
				"start new pods with the old data"
		case r.pool.live != nil && r.pool.live.DropsClaims:
			refusal.Hint += ". Alternatively, set persistentVolumeClaimRetentionPolicy.whenScaled to Retain, so that the StatefulSet " +
				"does not delete the PVCs. Then re-run with --keep-pvc-names"
		case slices.ContainsFunc(here, func(r replica) bool { return r.ordinal < r.pool.want }):
			refusal.Hint += ". Alternatively, finish the scale-down with the lower replica count first, because a new replica would " +
				"reuse one of these PVCs"
		default:
			d.note(fmt.Sprintf("%s: the PVCs of %s keep their names (--keep-pvc-names), so scaling up manually would reuse them",
				s.name, joinIDs(identities(here))))
			continue
		}
		d.refuse(*refusal)
	}
}

func volumesDenied(cluster string, ids []regions.ReplicaID) Refusal {
	return Refusal{
		Code: "volumes-denied", Cluster: cluster,
		Message: fmt.Sprintf("%s: no permission to modify PVs, so the volumes of %s cannot be retained under new PVC names", cluster,
			joinIDs(ids)),
		Hint: "grant the permissions printed by `quorate rbac --mode volumes --cluster " + cluster + "`",
	}
}

// refuseWeaker checks survive.whileUpdating after each removal, and survive.failure after the last. The remaining replicas count as
// ready, because the run waits for them.
func refuseWeaker(pic *picture, d *draft, step Step, last bool) {
	begun := !slices.ContainsFunc(pic.departing(), func(r replica) bool {
		return slices.Contains(step.Payload.Targets, r.id()) && !r.removalStarted()
	})
	if begun || d.members.Layout.Model == regions.ModelNone {
		return
	}
	layout := d.members.Layout
	layout.Replication = regions.Placed(layout.Replication) // unplaced ranges are no reason to keep a member
	exposure := layout.Exposure(nil)
	reason := BreaksPromise(exposure, d.plan.Promise.WhileUpdating)
	if promise := d.plan.Promise.Failure; last && promise != "" && promise != regions.FailureNone && !exposure.Survives[promise] {
		reason = fmt.Sprintf("survive.failure requires tolerating the loss of one %s, and this removal would break that requirement. "+
			"After the removal, the database %s. The quorum margin is the number of additional voting replicas that can fail", promise,
			exposure)
	}
	if reason == "" {
		return
	}
	hint := "remove fewer replicas, or lower the survival goal (spec.survive)"
	if pic.addsReplicas() {
		hint = "add the new replicas in a separate run first, then scale down"
	}
	d.refuse(Refusal{
		Code: "breaks-promise", Cluster: step.Cluster, Step: step.ID, Message: step.Summary + ": " + reason + d.weakestText(), Hint: hint,
	})
}

// movedRemovals returns the replica removals that are not in the saved plan.
func (s *Saved) movedRemovals(fresh *Plan) []Moved {
	var out []Moved
	for _, id := range fresh.Removed() {
		if !slices.Contains(s.Removed(), id) {
			out = append(out, Moved{"replicas", id.Cluster, id.Pod() + " would now be removed, which is not in the saved plan"})
		}
	}
	return out
}
