package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// NeedsPrecheck reports whether the plan for an apply may remove a member, discard a volume or delete a StatefulSet.
func NeedsPrecheck(in Input) bool {
	ps := newPlanState(in).withMembershipChanges()
	return len(ps.replicasToRemove())+len(ps.removedClusters) > 0 || in.RestartToExpand || in.DiscardVolume != regions.ReplicaID{} ||
		slices.ContainsFunc(ps.everyPool(), (*pool).pvcTemplatesDiffer)
}

// WritesToPrecheck returns, by cluster, the writes that must pass admission before a destructive plan starts. The caller dry-runs them,
// stores the results in Input.Prechecks and builds the plan again. It is empty for other plans.
func WritesToPrecheck(in Input, plan *Plan) map[string][]regions.PlannedWrite {
	if !plan.HasStep(Traits.isDestructive) {
		return nil
	}
	ps, out := newPlanState(in), map[string][]regions.PlannedWrite{}
	for _, s := range ps.clusters {
		// A cluster in which PVCs are only created has no writes to try, but its quotas are needed.
		if writes := ps.plannedWrites(plan, s); !s.isUnavailable() && (len(writes) > 0 || len(ps.plannedStorageChanges(plan, s)) > 0) {
			out[s.name] = writes
		}
	}
	return out
}

// isDestructive reports whether the step removes a member, discards a volume or deletes a StatefulSet.
func (t Traits) isDestructive() bool {
	return t.ChangesMemberCount && t.Replicas == EffectChangesMembership || t.RetainsVolumes || t.Orphans || t.Destroys
}

// plannedWrites returns the writes of a plan in one cluster that admission may deny, other than those of the overlay.
func (ps *planState) plannedWrites(plan *Plan, s *targetCluster) []regions.PlannedWrite {
	var out []regions.PlannedWrite
	for _, step := range plan.Steps {
		t, payload := step.Traits(), step.Payload
		for _, volume := range payload.Discards { // one step may discard volumes in several clusters
			if volume.Replica.Cluster == s.name {
				out = append(out, volumeDeletionWrites(s, volume)...)
			}
		}
		if step.Cluster != s.name {
			continue
		}
		if t.DeletesObjects {
			for _, ref := range payload.Objects {
				out = append(out, plannedWrite(regions.WriteDelete, ref))
			}
		}
		if t.Orphans {
			sts := s.objectRef("apps/v1", "StatefulSet", payload.Pool)
			create := plannedWrite(regions.WriteCreate, sts)
			create.Body = s.desiredStatefulSet(payload.Pool)
			out = append(out, plannedWrite(regions.WriteDelete, sts), create)
		}
		if t.Removes && t.Replicas == EffectStops {
			scale := plannedWrite(regions.WriteScale, s.objectRef("apps/v1", "StatefulSet", payload.Pool))
			scale.Replicas = *payload.Replicas
			out = append(out, scale)
		}
		if t.Replicas == EffectRestarts && (t.RetainsVolumes || t.Orphans || payload.DiscardVolume) {
			out = append(out, plannedWrite(regions.WriteDelete, s.objectRef("v1", "Pod", payload.Targets[0].Pod())))
		}
		out = append(out, ps.volumeWrites(s, step)...)
	}
	return out
}

// volumeWrites returns the writes with which a step retains volumes, and those with which the controller then recreates the replica.
func (ps *planState) volumeWrites(s *targetCluster, step Step) []regions.PlannedWrite {
	out := pvRetentionWrites(s, ps.pvcsRetainedBy(step))
	if ps.SkipControllerChecks {
		return out
	}
	for _, pvc := range ps.pvcsCreatedBy(step) {
		create := plannedWrite(regions.WriteCreate, RefOf(pvc))
		create.Body = pvc
		out = append(out, create)
	}
	if !step.Traits().RetainsVolumes || !step.Payload.Replaces {
		return out
	}
	// A pod that cannot be created matters only if data is at stake: otherwise the replica is down either way.
	id := step.Payload.Targets[0]
	sts := FindStatefulSet(s.state, id.Pool)
	if sts != nil && id != ps.DeclaredLost && slices.ContainsFunc(ps.pvcsRetainedBy(step), MayHoldIntactData) {
		pod := plannedWrite(regions.WriteReplacementPod, s.objectRef("v1", "Pod", id.Pod()))
		pod.Body, pod.OwnerUID = s.desiredStatefulSet(id.Pool), sts.UID
		out = append(out, pod)
	}
	return out
}

// pvRetentionWrites returns the writes that move the PVs of these PVCs to retained PVCs.
func pvRetentionWrites(s *targetCluster, pvcs []regions.PVCState) []regions.PlannedWrite {
	var out []regions.PlannedWrite
	for _, pvc := range pvcs {
		if !pvc.Terminating {
			out = append(out, plannedWrite(regions.WriteDelete, s.pvcRef(pvc.Name)))
		}
		if hasVolume(pvc) {
			retained := plannedWrite(regions.WriteRetainedPVC, s.pvcRef(regions.RetainedVolumeRef{
				PVC: pvc.Name,
				UID: pvc.UID,
			}.RetainedPVCName()))
			retained.Volume = pvc.Volume
			out = append(out, reclaimPolicyWrite(pvc.Volume, regions.ReclaimRetain), retained)
		}
	}
	return out
}

// volumeDeletionWrites returns the writes that delete a volume: a retained PV first gets its original reclaim policy back.
func volumeDeletionWrites(s *targetCluster, volume VolumeToDelete) []regions.PlannedWrite {
	out := []regions.PlannedWrite{plannedWrite(regions.WriteDelete, s.pvcRef(volume.PVC))}
	for _, retained := range slices.Concat(s.state.RetainedPVCs, s.state.Retained) {
		if retained.Volume == volume.Volume && retained.Reclaim != "" && retained.Reclaim != regions.ReclaimRetain {
			return append(out, reclaimPolicyWrite(volume.Volume, retained.Reclaim))
		}
	}
	return out
}

func reclaimPolicyWrite(volume, policy string) regions.PlannedWrite {
	write := plannedWrite(regions.WriteReclaimPolicy, regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolume", Name: volume})
	write.ReclaimPolicy = policy
	return write
}

func hasVolume(pvc regions.PVCState) bool { return pvc.Volume != "" && !pvc.IsLost() }

func replicaPVCs(state regions.ClusterState, id regions.ReplicaID) []regions.PVCState {
	return slices.DeleteFunc(slices.Clone(state.PVCs), func(c regions.PVCState) bool { return !regions.IsPVCOfReplica(state, c, id) })
}

// pvcsRetainedBy returns the PVCs that a step deletes while it retains their PVs.
func (ps *planState) pvcsRetainedBy(step Step) []regions.PVCState {
	if !step.Traits().RetainsVolumes || step.Payload.KeepPVCNames {
		return nil
	}
	id := step.Payload.Targets[0]
	if step.Payload.Replaces {
		return replacementOf(ps, id).pvcsToDiscard()
	}
	return replicaPVCs(ps.findCluster(id.Cluster).state, id)
}

// pvcsCreatedBy returns the PVCs that the StatefulSet controller creates for the replica that a step replaces.
func (ps *planState) pvcsCreatedBy(step Step) []map[string]any {
	if !step.Traits().RetainsVolumes || !step.Payload.Replaces {
		return nil
	}
	r := replacementOf(ps, step.Payload.Targets[0])
	s, discarded := r.pool.cluster, r.pvcsToDiscard()
	spec, _ := regions.WithVolumeTemplates(s.desiredStatefulSet(r.pool.name), r.pool.livePVCTemplates())["spec"].(map[string]any)
	templates, _ := spec["volumeClaimTemplates"].([]any)
	selector, _ := spec["selector"].(map[string]any)
	var out []map[string]any
	for _, item := range templates {
		template, _ := item.(map[string]any)
		name := fieldText(template, "metadata.name") + "-" + r.id().Pod()
		named := func(c regions.PVCState) bool { return c.Name == name }
		if slices.ContainsFunc(s.state.PVCs, named) && !slices.ContainsFunc(discarded, named) {
			continue // the new PVC exists already
		}
		given, _ := template["metadata"].(map[string]any)
		labels := map[string]any{}
		for _, source := range []any{given["labels"], selector["matchLabels"]} {
			more, _ := source.(map[string]any)
			maps.Copy(labels, more)
		}
		out = append(out, map[string]any{
			"apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": template["spec"],
			"metadata": map[string]any{
				"name": name, "namespace": s.spec.Namespace, "labels": labels, "annotations": given["annotations"],
			},
		})
	}
	return out
}

func plannedWrite(action regions.WriteAction, object regions.ObjectRef) regions.PlannedWrite {
	return regions.PlannedWrite{WriteKey: regions.WriteKey{Action: action, Object: object}}
}

func (s *targetCluster) objectRef(apiVersion, kind, name string) regions.ObjectRef {
	return regions.ObjectRef{APIVersion: apiVersion, Kind: kind, Namespace: s.spec.Namespace, Name: name}
}

func (s *targetCluster) pvcRef(name string) regions.ObjectRef {
	return s.objectRef("v1", "PersistentVolumeClaim", name)
}
