package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// BuildRelease builds the plan that releases the partitions in the given clusters, so that their controllers roll out changes by
// themselves. With undo, it pins them again. The clusters must be in the topology. A release that would restart a pod immediately is
// refused.
func BuildRelease(in Input, clusters []string, undo bool) *Plan {
	change := releasePartition
	if undo {
		change = repinPartition
	}
	return runPlanningPasses(newPlanState(in), releaseRequest{clusters, undo}, []planningPass{
		checkPreconditions(effectReleasesPartition), ensureMemberListsFirst, func(ps *planState, b *planBuilder) {
			for _, p := range ps.everyPool() {
				if !p.cluster.isUnavailable() && slices.Contains(clusters, p.cluster.name) {
					change(ps, b, p)
				}
			}
		},
	})
}

// releasePartition sets a partition to 0. The replica count keeps its field manager, because an unowned field reverts to its default of one
// replica.
func releasePartition(ps *planState, b *planBuilder, p *pool) {
	s := p.cluster
	name := s.name
	switch {
	case p.live == nil || !ps.stage.IsInstalled():
		b.addRefusal(Refusal{
			Code: "not-installed", Cluster: name,
			Message: fmt.Sprintf("%s: cannot release the rolling-update partition, because StatefulSet %s is not installed yet", name,
				p.name),
			Hint: "finish the installation first: quorate apply",
		})
		return
	case p.isPartitionReleased():
		b.addNote(fmt.Sprintf("%s: the rolling-update partition of StatefulSet %s is already released", name, p.name))
		return
	case p.hasVolumeAtRisk():
		ids := s.replicasWithVolumeAtRisk()
		b.addRefusal(Refusal{
			Code: codeVolumeAtRisk, Cluster: name, Hint: ps.volumeAtRiskHint(s, ids),
			Message: "cannot release the rolling-update partition, because Kubernetes could then restart pods whose volumes are at " +
				"risk: " + s.describeVolumesAtRisk(ids),
		})
		return
	case p.poolPendingUpdateReason() != "":
		b.addRefusal(Refusal{
			Code: "update-pending", Cluster: name,
			Message: fmt.Sprintf("%s: cannot release the rolling-update partition, because %s. Kubernetes would restart pods "+
				"immediately, even if other replicas are down", name, p.poolPendingUpdateReason()),
			Hint: "finish the update first: quorate apply",
		})
		return
	}
	b.chainStep(Step{
		ID: name + "/release/" + p.name, Kind: KindPartition, Cluster: name, Region: s.region,
		Summary: fmt.Sprintf("Release the partition of StatefulSet %s/%s (%d → 0)", name, p.name, p.live.Partition),
		Why:     "Kubernetes then restarts pods automatically when the pod template changes",
		Payload: Payload{Pool: p.name, Partition: new(int), Release: true},
	})
}

// poolPendingUpdateReason explains why lowering the partition would restart pods immediately, or returns "".
func (p *pool) poolPendingUpdateReason() string {
	s := p.cluster
	if p.live.ObservedGeneration < p.live.Generation {
		return fmt.Sprintf("the controller has not processed the latest change to StatefulSet %s yet", p.name)
	}
	return PendingUpdateReason(s.state, *p.live)
}

// PendingUpdateReason explains which replica of a StatefulSet does not run its latest template, or returns "" if all do.
func PendingUpdateReason(state regions.ClusterState, sts regions.StatefulSetState) string {
	if sts.CurrentRevision != sts.UpdateRevision {
		return fmt.Sprintf("an update of StatefulSet %s is in progress", sts.Name)
	}
	for ordinal := range sts.Replicas {
		id := regions.ReplicaID{Cluster: state.Cluster, Pool: sts.Name, Ordinal: ordinal}
		if pod := FindPod(state, id); pod != nil && pod.Revision != sts.UpdateRevision {
			return fmt.Sprintf("pod %s does not run the latest pod template", id.Pod())
		}
	}
	return ""
}

func repinPartition(_ *planState, b *planBuilder, p *pool) {
	if p.live == nil {
		return
	}
	s, partition := p.cluster, p.live.Replicas
	if slices.Contains(p.live.PartitionManagers, RolloutManager) && p.live.Partition >= partition {
		b.addNote(fmt.Sprintf("%s: the rolling-update partition of StatefulSet %s is already pinned", s.name, p.name))
		return
	}
	b.chainStep(Step{
		ID: s.name + "/hold/" + p.name, Kind: KindPartition, Cluster: s.name, Region: s.region,
		Summary: fmt.Sprintf("Pin the partition of StatefulSet %s/%s again (%d → %d)", s.name, p.name, p.live.Partition, partition),
		Why:     "prevents pod template changes from restarting pods automatically",
		Payload: Payload{Pool: p.name, Partition: &partition, Undo: true},
	})
}

// IsPartitionReleased reports whether the state ConfigMap lists the partition as released, and it has not been pinned since.
func IsPartitionReleased(state regions.ClusterState, sts regions.StatefulSetState) bool {
	return slices.Contains(state.Stored.Database.Released, sts.Name) && !slices.Contains(sts.PartitionManagers, RolloutManager)
}

// hasStaleReleasedPartition reports whether the state ConfigMap lists a partition as released that is pinned again.
func hasStaleReleasedPartition(state regions.ClusterState) bool {
	return slices.ContainsFunc(state.Stored.Database.Released, func(pool string) bool {
		sts := FindStatefulSet(state, pool)
		return sts != nil && !IsPartitionReleased(state, *sts)
	})
}
