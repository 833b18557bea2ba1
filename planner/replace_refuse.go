package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// newReplacement validates the replica to replace. It returns false if the plan is refused.
func newReplacement(pic *picture, d *draft, id regions.ReplicaID) (replacement, bool) {
	if !mayReplace(pic, d, id.Cluster) {
		return replacement{}, false
	}
	if p := pic.findPool(id); p == nil || id.Ordinal >= p.members && p.move(id.Ordinal) == nil {
		d.refuse(Refusal{
			Code: "no-such-replica", Cluster: id.Cluster, Message: fmt.Sprintf("%s is not a database member yet", id),
			Hint: "specify a replica listed by `quorate status`; to start replicas added to the topology, run `quorate apply`",
		})
		return replacement{}, false
	}
	r := replacementOf(pic, id)
	return r, passesAll(d, r.checks())
}

// mayReplace refuses unless the database is installed and all clusters are available.
func mayReplace(pic *picture, d *draft, cluster string) bool {
	switch {
	case len(d.plan.Refusals) > 0:
	case pic.incomplete():
		d.refuseAway(pic.away(), "", "replacing a replica requires all clusters to be available, but "+d.plan.whyAway())
	case !pic.initialised:
		d.refuse(Refusal{
			Code: "not-installed", Cluster: cluster, Message: "there is nothing to replace yet: the database is not installed",
			Hint: "finish the installation first: quorate apply",
		})
	}
	return len(d.plan.Refusals) == 0
}

// replacementOf returns the replacement of a replica, with any progress that an earlier run recorded.
func replacementOf(pic *picture, id regions.ReplicaID) replacement {
	r := replacement{picture: pic, replica: replica{pic.findPool(id), id.Ordinal}}
	if move := r.state().Record.MoveOf(id); move != nil && move.Kind == regions.MoveReplaced {
		r.earlier = move
	}
	return r
}

func (r replacement) checks() []func(*draft) {
	return []func(*draft){r.refuseStatic, r.refuseMissing, r.refuseOthers, r.refuseDenied, r.refuseNoQuorum}
}

// passesAll runs the checks until one refuses.
func passesAll(d *draft, checks []func(*draft)) bool {
	return !slices.ContainsFunc(checks, func(refuse func(*draft)) bool {
		refuse(d)
		return len(d.plan.Refusals) > 0
	})
}

// refuseStatic refuses if the new pod would start with a static member list.
func (r replacement) refuseStatic(d *draft) {
	hint := "add " + dynamicLine + " under spec and run `quorate apply` to remove the static member list from the pod template"
	switch {
	case r.Topology.DeclaresMembers():
	case StartsStatic(r.Profile, r.state(), r.id()):
		hint = r.newTemplateHint()
	default:
		return
	}
	d.refuse(Refusal{
		Code: "static-members", Cluster: r.id().Cluster, Hint: hint,
		Message: fmt.Sprintf("%s would start with a static member list, so it cannot join with an empty volume", r.id()),
	})
}

// newTemplateHint explains how to give the replica a template without the static list. A controller updates from the highest ordinal
// down, and no healthy replica restarts while this one is down, so only OnDelete lets a lower ordinal go first.
func (r replacement) newTemplateHint() string {
	set, s := FindSet(r.state(), r.pool.name), r.pool.site
	removed := r.members() != nil && len(r.members().Of(r.id())) == 0 // apply does not update a pod whose member was removed
	_, listed := r.Profile.Members.Listed(NewestTemplate(*set))
	if listed || r.pool.serves(r.ordinal) || r.ordinal >= set.Replicas-1 && !removed {
		return "run `quorate apply` first to remove the static member list from the pod template"
	}
	return fmt.Sprintf("switch the StatefulSet to updateStrategy OnDelete, so that the replica's next pod uses the latest template: "+
		"`kubectl --context %s -n %s patch statefulset %s --type merge -p "+
		"'{\"spec\":{\"updateStrategy\":{\"type\":\"OnDelete\",\"rollingUpdate\":null}}}'`. Then re-run this command. Afterwards, run "+
		"`quorate apply` and follow its instructions", ShellWord(s.cluster.Context), s.cluster.Namespace, set.Name)
}

// refuseMissing refuses if no StatefulSet would create the replica's pod. With dynamic membership, this plan starts the next missing
// ordinal itself.
func (r replacement) refuseMissing(d *draft) {
	id, set := r.id(), FindSet(r.state(), r.pool.name)
	switch {
	case set == nil:
		d.refuse(Refusal{
			Code: "set-gone", Cluster: id.Cluster, Message: r.pool.site.missingSet(id.Pool),
			Hint: "recreate the StatefulSet first: quorate apply",
		})
	case id.Ordinal < set.Replicas:
	case !r.Topology.RunsListMembers(), r.pool.created > set.Replicas:
		d.refuse(Refusal{
			Code: "replicas-down", Cluster: id.Cluster, Hint: "recover the missing replicas first: quorate apply",
			Message: fmt.Sprintf("%s: StatefulSet %s is scaled to %s, but the database expects %d", id.Cluster, id.Pool,
				replicaCount(set.Replicas), r.pool.members),
		})
	case id.Ordinal > set.Replicas:
		next := r.pool.id(set.Replicas)
		d.refuse(Refusal{
			Code: "replicas-down", Cluster: id.Cluster, Message: fmt.Sprintf("%s cannot start before %s", id, next),
			Hint: "replace the lower ordinal first: quorate replace " + next.String(),
		})
	}
}

// refuseOthers refuses while another member is being added, removed or replaced. A replica that is down may still be replaced during a
// removal, which can take hours and may need it, during a join that the database has not seen yet, or during a replacement that has not
// started.
func (r replacement) refuseOthers(d *draft) {
	for _, m := range regions.Moving(r.answers...) {
		own := m.Replica == r.id()
		waits := m.Kind == regions.MoveLeaves || m.Kind == regions.MoveJoins && r.members() != nil && len(r.members().Of(m.Replica)) == 0 ||
			m.Kind == regions.MoveReplaced && slices.ContainsFunc(r.pools(), func(p *pool) bool {
				return p.id(m.Replica.Ordinal) == m.Replica && p.untouched(r.picture, m)
			})
		if own && m.Kind == regions.MoveLeaves || !own && (!waits || r.takesDown()) {
			d.refuse(movingRefusal(m))
			return
		}
	}
}

// refuseDenied refuses if the PV cannot be retained under a new PVC name. With --keep-pvc-names, a member that is down may reuse its
// current volume, which may be empty.
func (r replacement) refuseDenied(d *draft) {
	id := r.id()
	bound := slices.ContainsFunc(regions.DisksOf(r.state(), id, r.Now), func(disk regions.GivenUp) bool { return disk.Volume != "" })
	if !slices.Contains(r.VolumesDenied, id.Cluster) || r.hasNewDisk() || !bound && !r.LeaveClaims {
		return
	}
	refusal := volumesDenied(id.Cluster, []regions.ReplicaID{id})
	if r.Topology.RunsListMembers() && (r.earlier != nil || !r.pool.serves(r.ordinal)) {
		if r.LeaveClaims {
			return
		}
		refusal.Hint += ". If the replica's current volume is empty, you can instead re-run the command with --keep-pvc-names"
	}
	d.refuse(refusal)
}

// refuseNoQuorum refuses to discard a volume that the database may need to regain its quorum. Only a quorum-group database proves its
// quorum by listing its members: a range-based one does so while some ranges are unavailable.
func (r replacement) refuseNoQuorum(d *draft) {
	id, model, listed := r.id(), d.members.Layout.Model, r.members() != nil
	if d.serves() || listed && model == regions.ModelQuorumGroup {
		return
	}
	refusal := Refusal{
		Code: "replicas-down", Cluster: id.Cluster,
		Message: fmt.Sprintf("%s cannot be replaced while the database has no quorum; these replicas are down: %s", id,
			enumerate((calm{}).down(r.picture, d))),
		Hint: "recover the replicas that still have their volumes (`quorate status` shows why they are down, and `quorate apply` starts " +
			"missing replicas)",
	}
	switch {
	case !listed && model != regions.ModelNone:
		refusal.Hint += ". If a majority of the volumes are lost, restore from a backup"
	case r.DeclaredLost == id, !slices.ContainsFunc(r.claimsToDiscard(), MayBeIntact):
		return
	default:
		refusal.Message = fmt.Sprintf("the database has no quorum, and the volume of %s may hold data needed to regain quorum, so the "+
			"volume cannot be replaced. These replicas are down: %s", id, enumerate((calm{}).down(r.picture, d)))
		refusal.Hint += fmt.Sprintf(". If you are sure that the volume is lost, run: quorate replace %s --declare-lost %s", id, id)
	}
	d.refuse(refusal)
}

// MayBeIntact reports whether a PVC may still give its replica access to data. A PV whose node is gone counts: the node may return.
func MayBeIntact(claim regions.ClaimState) bool { return hasVolume(claim) && !claim.Terminating }

// claimsToDiscard returns the replica's PVCs that the replacement deletes. A resumed replacement keeps the new PVCs.
func (r replacement) claimsToDiscard() []regions.ClaimState {
	claims := claimsOf(r.state(), r.id())
	if !r.keepsDisk() && (r.earlier == nil || r.earlier.Ended || r.startsOver()) {
		return claims
	}
	return slices.DeleteFunc(claims, func(c regions.ClaimState) bool {
		return r.earlier == nil || !slices.ContainsFunc(r.earlier.Disks, func(disk regions.GivenUp) bool { return disk.UID == c.UID })
	})
}

// markDeclaredLost passes Input.DeclaredLost on to the step that discards the volume.
func markDeclaredLost(pic *picture, d *draft) {
	for i, s := range d.plan.Steps {
		if s.Payload.Replaces && s.Traits().KeepsDisks && s.Payload.Targets[0] == pic.DeclaredLost {
			d.plan.Steps[i].Payload.DeclaredLost = true
		}
	}
}
