package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// VolumeToDelete is a volume that a step deletes, under the current name of its PVC.
type VolumeToDelete struct {
	regions.RetainedVolumeRef
	// HasReplicaName is set if the PVC still has a replica's name. It is then deleted even without permissions on PVs.
	HasReplicaName bool `json:"left,omitempty"`
}

// BuildDeleteRetainedPVCs builds the plan that deletes retained PVCs, and never one that a replica uses. Each name is <pvc> or
// <cluster>/<pvc>.
func BuildDeleteRetainedPVCs(in Input, names []string) *Plan {
	return runPlanningPasses(newPlanState(in), deleteVolumesRequest{names}, []planningPass{func(ps *planState, b *planBuilder) {
		b.plan.Discards = true
		var volumes []regions.RetainedVolume
		var unknown []string
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			found, known := b.findRetainedPVCs(ps, name)
			if volumes = append(volumes, found...); !known {
				unknown = append(unknown, name)
			}
		}
		resuming := slices.ContainsFunc(volumes, ps.deletionStarted)
		for _, name := range unknown {
			if resuming { // a run that was killed near its end has already unlisted some of its PVCs
				b.addNote("retained PVC " + texts.SafeValue(name) + " was not found; it may already be deleted")
				continue
			}
			b.addRefusal(Refusal{
				Code: "no-such-disk", Message: "no retained PVC is named " + texts.SafeValue(name),
				Hint: "list retained PVCs with `quorate volumes`; if an earlier command deleted this PVC, there is nothing to do",
			})
		}
		if len(b.plan.Refusals) == 0 && len(volumes) > 0 {
			b.deleteRetainedPVCs(ps, "discard", volumes)
			b.ensureLockNamespaces(ps)
		}
	}})
}

// findRetainedPVCs returns the retained PVCs that a name matches, or refuses the plan. It returns false if the name is unknown.
func (b *planBuilder) findRetainedPVCs(ps *planState, name string) (found []regions.RetainedVolume, known bool) {
	cluster, pvc, qualified := strings.Cut(name, "/")
	if !qualified {
		pvc = name
	}
	var used []regions.ReplicaID
	for _, s := range ps.clusters {
		if qualified && s.name != cluster {
			continue
		}
		if s.isUnavailable() {
			b.refusePVCInUnavailableCluster(s, name, qualified)
			return nil, true
		}
		if id, mounted := regions.ReplicaUsingPVC(s.state, pvc); mounted {
			used = append(used, id)
			continue
		}
		if at := slices.IndexFunc(s.state.Retained, func(k regions.RetainedVolume) bool { return k.PVC == pvc && !k.Unbound }); at >= 0 {
			used = append(used, s.state.Retained[at].Replica)
		}
		found = append(found, slices.DeleteFunc(regions.UnusedVolumes(s.state),
			func(k regions.RetainedVolume) bool { return k.PVC != pvc })...)
	}
	switch {
	case len(found) == 0 && len(used) > 0:
		b.addRefusal(Refusal{
			Code: "disk-in-use", Cluster: used[0].Cluster,
			Message: fmt.Sprintf("PVC %s is in use by %s", texts.SafeValue(name), joinIDs(used)),
			Hint: "only retained PVCs can be deleted; a PVC is retained when its replica is removed (`quorate scale`) or replaced " +
				"(`quorate replace`)",
		})
	case slices.ContainsFunc(found, func(k regions.RetainedVolume) bool { return k.Name() != found[0].Name() }):
		b.addRefusal(Refusal{
			Code: "ambiguous-disk", Message: "more than one cluster has a retained PVC named " + texts.SafeValue(name),
			Hint: "include the cluster name, for example " + texts.SafeValue(found[0].Name()),
		})
	}
	return found, len(found)+len(used) > 0
}

func (b *planBuilder) refusePVCInUnavailableCluster(s *targetCluster, name string, qualified bool) {
	hint := b.plan.availabilityHint()
	if !qualified {
		hint = "include the cluster name (CLUSTER/" + texts.SafeValue(name) + "). Alternatively, " + hint
	}
	b.addRefusal(Refusal{
		Code: "silent-cluster", Cluster: s.name, Hint: hint,
		Message: fmt.Sprintf("cannot check whether PVC %s is in cluster %s: %s", texts.SafeValue(name), s.name,
			b.plan.describeUnavailable()),
	})
}

// deletionStarted reports whether an earlier run started to delete the volume.
func (ps *planState) deletionStarted(volume regions.RetainedVolume) bool {
	return slices.ContainsFunc(ps.availableStates(), func(s regions.ClusterState) bool {
		return s.Cluster == volume.Replica.Cluster &&
			slices.ContainsFunc(s.Stored.Discarded, func(g regions.RetainedVolumeRef) bool { return g.UID == volume.UID })
	})
}

// deleteRetainedPVCs adds the deletion step, lists the PVCs among the plan's changes, and returns the step's ID.
func (b *planBuilder) deleteRetainedPVCs(ps *planState, id string, volumes []regions.RetainedVolume, needs ...string) string {
	step := Step{ID: id, Kind: KindDeleteRetainedPVCs, Why: "each PV is reclaimed according to its original reclaim policy"}
	var clusters []*targetCluster
	for _, s := range ps.clusters {
		for _, volume := range volumes {
			target := VolumeToDelete{RetainedVolumeRef: volume.Ref(), HasReplicaName: volume.HasReplicaName}
			if volume.Replica.Cluster != s.name || slices.Contains(step.Payload.Discards, target) {
				continue
			}
			step.Payload.Discards, clusters = append(step.Payload.Discards, target), append(clusters, s)
			b.plan.Objects = append(b.plan.Objects, ObjectChange{
				Cluster: s.name, Action: ActionDelete, Note: describeRetainedPVC(volume),
				Object: regions.ObjectRef{
					APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: s.spec.Namespace, Name: volume.PVC,
				},
			})
			if volume.Reclaim == regions.ReclaimRetain {
				b.addNote(fmt.Sprintf("%s: PV %s and its underlying disk are not deleted, because its original reclaim policy is Retain",
					s.name, texts.SafeValue(volume.Volume)))
			}
		}
	}
	if clusters = slices.Compact(clusters); len(clusters) == 1 {
		step.Cluster, step.Region = clusters[0].name, clusters[0].region
	}
	step.Summary = "Delete " + texts.Count(len(step.Payload.Discards), "retained PVC")
	return b.addStep(step, needs...)
}

// describeRetainedPVC formats the previous replica, the retention time and the size, as far as they are known.
func describeRetainedPVC(volume regions.RetainedVolume) string {
	text := "previously used by " + texts.SafeValue(volume.Replica.String())
	if !volume.Since.IsZero() {
		text += ", retained since " + formatTimestamp(volume.Since)
	}
	if volume.Size != "" {
		text += ", " + texts.SafeValue(volume.Size)
	}
	return text
}

// ModifiesRetainedVolumes reports whether the plan deletes PVCs in a cluster, to retain their PVs or to discard retained ones, and
// whether it also modifies PVs.
func (p *Plan) ModifiesRetainedVolumes(state regions.ClusterState) (pvcs, volumes bool) {
	for _, s := range p.Steps {
		for _, volume := range s.Payload.Discards {
			if volume.Replica.Cluster == state.Cluster {
				pvcs, volumes = true, volumes || !volume.HasReplicaName
			}
		}
		if s.Payload.isCleanUp() && s.Cluster == state.Cluster && len(state.PVCs) > 0 {
			return true, true
		}
		if !s.Traits().RetainsVolumes || s.Cluster != state.Cluster || s.Payload.KeepPVCNames {
			continue
		}
		released := regions.VolumesToRetain(state, s.Payload.Targets[0], time.Time{})
		if change := state.Stored.MembershipChangeOf(s.Payload.Targets[0]); change != nil {
			released = append(released, change.Disks...)
		}
		pvcs = pvcs || len(released) > 0
		volumes = volumes || slices.ContainsFunc(released, func(volume regions.RetainedVolumeRef) bool { return volume.Volume != "" })
	}
	return pvcs, volumes
}
