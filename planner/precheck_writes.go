package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// NeedsPrecheck reports whether the plan for an apply may remove a member, discard a volume or delete a StatefulSet.
func NeedsPrecheck(in Input) bool {
	pic := newPicture(in).withMoves()
	return len(pic.departing())+len(pic.leavers) > 0 || in.RestartToGrow || in.LoseDisk != regions.ReplicaID{} ||
		slices.ContainsFunc(pic.pools(), (*pool).otherVolumes)
}

// WritesToPrecheck returns, by cluster, the writes that must pass admission before a destructive plan starts. The caller dry-runs them,
// stores the results in Input.Prechecks and builds the plan again. It is empty for other plans.
func WritesToPrecheck(in Input, plan *Plan) map[string][]regions.PlannedWrite {
	if !plan.Has(Traits.destructive) {
		return nil
	}
	pic, out := newPicture(in), map[string][]regions.PlannedWrite{}
	for _, s := range pic.sites {
		// A cluster in which PVCs are only created has no writes to try, but its quotas are needed.
		if writes := pic.plannedWrites(plan, s); !s.away() && (len(writes) > 0 || len(pic.plannedStorageChanges(plan, s)) > 0) {
			out[s.name] = writes
		}
	}
	return out
}

// destructive reports whether the step removes a member, discards a volume or deletes a StatefulSet.
func (t Traits) destructive() bool {
	return t.Counts && t.Replicas == Regroups || t.KeepsDisks || t.Orphans || t.Destroys
}

// plannedWrites returns the writes of a plan in one cluster that admission may deny, other than those of the overlay.
func (pic *picture) plannedWrites(plan *Plan, s *site) []regions.PlannedWrite {
	var out []regions.PlannedWrite
	for _, step := range plan.Steps {
		t, payload := step.Traits(), step.Payload
		for _, disk := range payload.Discards { // one step may discard volumes in several clusters
			if disk.Replica.Cluster == s.name {
				out = append(out, discardWrites(s, disk)...)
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
			set := s.objectRef("apps/v1", "StatefulSet", payload.Pool)
			create := plannedWrite(regions.WriteCreate, set)
			create.Body = s.desiredSet(payload.Pool)
			out = append(out, plannedWrite(regions.WriteDelete, set), create)
		}
		if t.Removes && t.Replicas == Ends {
			scale := plannedWrite(regions.WriteScale, s.objectRef("apps/v1", "StatefulSet", payload.Pool))
			scale.Replicas = *payload.Replicas
			out = append(out, scale)
		}
		if t.Replicas == Restarts && (t.KeepsDisks || t.Orphans || payload.LoseDisk) {
			out = append(out, plannedWrite(regions.WriteDelete, s.objectRef("v1", "Pod", payload.Targets[0].Pod())))
		}
		out = append(out, pic.volumeWrites(s, step)...)
	}
	return out
}

// volumeWrites returns the writes with which a step retains volumes, and those with which the controller then recreates the replica.
func (pic *picture) volumeWrites(s *site, step Step) []regions.PlannedWrite {
	out := retainWrites(s, pic.pvcsRetainedBy(step))
	if pic.SkipControllerChecks {
		return out
	}
	for _, claim := range pic.pvcsCreatedBy(step) {
		create := plannedWrite(regions.WriteCreate, RefOf(claim))
		create.Body = claim
		out = append(out, create)
	}
	if !step.Traits().KeepsDisks || !step.Payload.Replaces {
		return out
	}
	// A pod that cannot be created matters only if data is at stake: otherwise the replica is down either way.
	id := step.Payload.Targets[0]
	set := FindSet(s.state, id.Pool)
	if set != nil && id != pic.DeclaredLost && slices.ContainsFunc(pic.pvcsRetainedBy(step), MayBeIntact) {
		pod := plannedWrite(regions.WriteReplacementPod, s.objectRef("v1", "Pod", id.Pod()))
		pod.Body, pod.OwnerUID = s.desiredSet(id.Pool), set.UID
		out = append(out, pod)
	}
	return out
}

// retainWrites returns the writes that move the PVs of these PVCs to retained PVCs.
func retainWrites(s *site, claims []regions.ClaimState) []regions.PlannedWrite {
	var out []regions.PlannedWrite
	for _, claim := range claims {
		if !claim.Terminating {
			out = append(out, plannedWrite(regions.WriteDelete, s.claimRef(claim.Name)))
		}
		if hasVolume(claim) {
			retained := plannedWrite(regions.WriteRetainedPVC, s.claimRef(regions.GivenUp{Claim: claim.Name, UID: claim.UID}.KeptName()))
			retained.Volume = claim.Volume
			out = append(out, reclaimPolicyWrite(claim.Volume, regions.Retain), retained)
		}
	}
	return out
}

// discardWrites returns the writes that delete a volume: a retained PV first gets its original reclaim policy back.
func discardWrites(s *site, disk Discard) []regions.PlannedWrite {
	out := []regions.PlannedWrite{plannedWrite(regions.WriteDelete, s.claimRef(disk.Claim))}
	for _, retained := range slices.Concat(s.state.Kept, s.state.Retained) {
		if retained.Volume == disk.Volume && retained.Reclaim != "" && retained.Reclaim != regions.Retain {
			return append(out, reclaimPolicyWrite(disk.Volume, retained.Reclaim))
		}
	}
	return out
}

func reclaimPolicyWrite(volume, policy string) regions.PlannedWrite {
	write := plannedWrite(regions.WriteReclaimPolicy, regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolume", Name: volume})
	write.ReclaimPolicy = policy
	return write
}

func hasVolume(claim regions.ClaimState) bool { return claim.Volume != "" && !claim.Lost() }

func claimsOf(state regions.ClusterState, id regions.ReplicaID) []regions.ClaimState {
	return slices.DeleteFunc(slices.Clone(state.Claims), func(c regions.ClaimState) bool { return !regions.ClaimOf(state, c, id) })
}

// pvcsRetainedBy returns the PVCs that a step deletes while it retains their PVs.
func (pic *picture) pvcsRetainedBy(step Step) []regions.ClaimState {
	if !step.Traits().KeepsDisks || step.Payload.LeaveClaims {
		return nil
	}
	id := step.Payload.Targets[0]
	if step.Payload.Replaces {
		return replacementOf(pic, id).claimsToDiscard()
	}
	return claimsOf(pic.findCluster(id.Cluster).state, id)
}

// pvcsCreatedBy returns the PVCs that the StatefulSet controller creates for the replica that a step replaces.
func (pic *picture) pvcsCreatedBy(step Step) []map[string]any {
	if !step.Traits().KeepsDisks || !step.Payload.Replaces {
		return nil
	}
	r := replacementOf(pic, step.Payload.Targets[0])
	s, discarded := r.pool.site, r.claimsToDiscard()
	spec, _ := regions.WithVolumes(s.desiredSet(r.pool.name), r.pool.liveVolumes())["spec"].(map[string]any)
	templates, _ := spec["volumeClaimTemplates"].([]any)
	selector, _ := spec["selector"].(map[string]any)
	var out []map[string]any
	for _, item := range templates {
		template, _ := item.(map[string]any)
		name := textAt(template, "metadata.name") + "-" + r.id().Pod()
		named := func(c regions.ClaimState) bool { return c.Name == name }
		if slices.ContainsFunc(s.state.Claims, named) && !slices.ContainsFunc(discarded, named) {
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
				"name": name, "namespace": s.cluster.Namespace, "labels": labels, "annotations": given["annotations"],
			},
		})
	}
	return out
}

func plannedWrite(action regions.WriteAction, object regions.ObjectRef) regions.PlannedWrite {
	return regions.PlannedWrite{WriteKey: regions.WriteKey{Action: action, Object: object}}
}

func (s *site) objectRef(apiVersion, kind, name string) regions.ObjectRef {
	return regions.ObjectRef{APIVersion: apiVersion, Kind: kind, Namespace: s.cluster.Namespace, Name: name}
}

func (s *site) claimRef(name string) regions.ObjectRef {
	return s.objectRef("v1", "PersistentVolumeClaim", name)
}
