package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// BuildReplaceAll builds the plan that replaces every replica whose volumes differ from the topology in size or StorageClass. It replaces
// one at a time, and waits for full replication after each. Progress is derived from the volumes, so the command can be re-run after a
// crash.
func BuildReplaceAll(in Input) *Plan {
	p := runPlanningPasses(newPlanState(in), replaceRequest{}, []planningPass{
		checkPreconditions(effectRemovesMember), replaceMismatchedVolumes,
	})
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

func replaceMismatchedVolumes(ps *planState, b *planBuilder) {
	if !checkReplacePreconditions(ps, b, "") {
		return
	}
	due := ps.orderedReplacements()
	for _, refuse := range []func(*planState, *planBuilder, []replacement){
		refuseOutdatedPVCTemplates, refuseWithoutReplicationCheck,
		refuseUnsafeReplacements, refuseUnusableNewVolumes,
	} {
		if refuse(ps, b, due); len(b.plan.Refusals) > 0 {
			return
		}
	}
	if len(due) == 0 {
		b.addNote("all volumes already have the size and StorageClass specified in the topology")
		return
	}
	repairLoadBalancers(ps, b)
	ensureMemberListsFirst(ps, b)
	for i, r := range due {
		r.partOfAll, r.afterAnother = true, i > 0
		r.addSteps(b)
		if i < len(due)-1 {
			addSoak(b, r.healthCheckID("replaced"), ps.soakDuration(i))
		}
	}
}

// orderedReplacements returns an interrupted replacement first, then replicas that are down, then the others in update order. If only the
// final health check is left, it returns the replacement that awaits it.
func (ps *planState) orderedReplacements() []replacement {
	var begun, down, up, ended []replacement
	for _, s := range ps.clusters {
		mismatched := s.mismatchedVolumes()
		for _, id := range (Restart{}).ReplicasIn(ps.Topology, s.state) {
			r := replacementOf(ps, id)
			differs := slices.ContainsFunc(mismatched, func(v regions.Volume) bool { return v.Replica == id })
			switch {
			case r.recorded != nil && !r.recorded.Ended:
				begun = append(begun, r)
			case differs && ps.isReady(id):
				r.recorded = nil
				up = append(up, r)
			case differs, r.recorded != nil && r.isVolumeLost():
				r.recorded = nil
				down = append(down, r)
			case r.recorded != nil:
				ended = []replacement{r}
			}
		}
	}
	if due := slices.Concat(begun, down, up); len(due) > 0 {
		return due
	}
	return ended
}

// countAlreadyReplaced counts the replicas that an interrupted run has replaced.
func (ps *planState) countAlreadyReplaced() int {
	return len(slices.DeleteFunc(ps.inScope(everyPool).desiredReplicas(), func(id regions.ReplicaID) bool {
		earlier := replacementOf(ps, id).recorded
		return earlier == nil || !earlier.Ended
	}))
}

// refuseOutdatedPVCTemplates refuses while a new PVC would be the same as the old one.
func refuseOutdatedPVCTemplates(ps *planState, b *planBuilder, _ []replacement) {
	for _, p := range ps.everyPool() {
		if p.isRead && p.cluster.isUnavailable() {
			b.addNote("the read replicas in " + p.cluster.name + " are left out, because that cluster is unavailable")
		} else if p.want > 0 && (p.pvcTemplatesDiffer() || FindStatefulSet(p.cluster.state, p.name) == nil) {
			hint := "recreate the StatefulSet first: quorate apply"
			if p.pvcTemplatesDiffer() { // a missing StatefulSet gets the topology's volumes anyway
				hint += " --new-volumes-only"
			}
			b.addRefusal(Refusal{
				Code: "former-volumes", Cluster: p.cluster.name, Hint: hint,
				Message: fmt.Sprintf("%s: StatefulSet %s is missing, or its volumeClaimTemplates do not match the topology",
					p.cluster.name, p.name),
			})
		}
	}
}

// refuseWithoutReplicationCheck refuses several replacements without a health check: all data could be lost while every replica stays
// ready.
func refuseWithoutReplicationCheck(ps *planState, b *planBuilder, due []replacement) {
	if len(due) > 1 && ps.Profile.Hooks.HealthCheck == nil {
		b.addRefusal(Refusal{
			Code: "no-gate", Message: "cannot replace all replicas in one run: quorate has no replication check for this database",
			Hint: "replace the replicas one at a time, and verify replication after each: quorate replace " + due[0].id().String(),
		})
	}
}

// refuseUnsafeReplacements runs the checks of every replacement up front. Only the first replica may be down.
func refuseUnsafeReplacements(ps *planState, b *planBuilder, due []replacement) {
	for i, r := range due {
		checks := []func(*planBuilder){r.refuseStaticMembership, r.withPVPermission(r.refuseIfPodCannotStart)}
		if i == 0 {
			checks = r.safetyChecks()
		}
		if !passesAllChecks(b, checks) {
			return
		}
	}
	if len(due) == 0 {
		return
	}
	// A replica that is down is replaced without a health check, although another replica may still be re-replicating.
	early := due[0].recorded == nil && ps.countAlreadyReplaced() > 0
	others := slices.DeleteFunc(ps.desiredReplicas(), func(id regions.ReplicaID) bool {
		return !b.members.Down[id] || !early && (len(due) < 2 || id == due[0].id())
	})
	if len(others) > 0 {
		b.addRefusal(Refusal{
			Code: "replicas-down", Cluster: others[0].Cluster, Hint: "recover these replicas first; see `quorate status`",
			Message: "replacing all volumes requires a fully healthy database, but these replicas are down: " + joinIDs(others),
		})
	}
}

// refuseUnusableNewVolumes refuses if the StorageClass of the new volumes does not exist, or they are too small for a replica's data.
func refuseUnusableNewVolumes(ps *planState, b *planBuilder, due []replacement) {
	for _, s := range ps.clusters {
		refuseUnknownStorageClass(ps, b, s)
	}
	for _, r := range due {
		if used, size := r.usedBytes(), r.newVolumeBytes(); size > 0 && used > size {
			b.addRefusal(Refusal{
				Code: "no-room", Cluster: r.id().Cluster, Hint: "set a larger volume size in the topology",
				Message: fmt.Sprintf("cannot replace %s: it has %s of data, but its new volume would hold only %s", r.id(),
					formatGigabytes(used), formatGigabytes(size)),
			})
			return
		}
	}
}

// usedBytes returns the replica's data size according to the database, or 0 if it was not queried.
func (r replacement) usedBytes() (bytes int64) {
	host := r.planState.currentHostname(r.id())
	for _, disk := range r.Headroom.Disks {
		if disk.Host == host {
			bytes += disk.Used
		}
	}
	return bytes
}

func (r replacement) newVolumeBytes() (bytes int64) {
	for _, v := range r.pool.desiredPVCTemplates() {
		bytes += regions.QuantityBytes(v.Size)
	}
	return bytes
}
