package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// BuildRelease builds the plan that releases the partitions in the given clusters, so that their controllers roll out changes by
// themselves. With undo, it pins them again. The clusters must be in the topology. A release that would restart a pod immediately is
// refused.
func BuildRelease(in Input, clusters []string, takeBack bool) *Plan {
	change := handBack
	if takeBack {
		change = holdAgain
	}
	return write(newPicture(in), []operation{listClusters, refuseWrongClusters, refuseMoving, listsFirst, func(pic *picture, d *draft) {
		for _, p := range pic.pools() {
			if !p.site.away() && slices.Contains(clusters, p.site.name) {
				change(pic, d, p)
			}
		}
	}})
}

// handBack sets a partition to 0. The replica count keeps its field manager, because an unowned field reverts to its default of one
// replica.
func handBack(pic *picture, d *draft, p *pool) {
	s := p.site
	name := s.name
	switch {
	case p.live == nil || !pic.initialised:
		d.refuse(Refusal{
			Code: "not-installed", Cluster: name,
			Message: fmt.Sprintf("%s: cannot release the rolling-update partition, because StatefulSet %s is not installed yet", name,
				p.name),
			Hint: "finish the installation first: quorate apply",
		})
		return
	case p.released():
		d.note(fmt.Sprintf("%s: the rolling-update partition of StatefulSet %s is already released", name, p.name))
		return
	case p.atRisk():
		ids := s.atRisk()
		d.refuse(Refusal{
			Code: codeDiskGoes, Cluster: name, Hint: pic.volumeAtRiskHint(s, ids),
			Message: "cannot release the rolling-update partition, because Kubernetes could then restart pods whose volumes are at " +
				"risk: " + s.goingText(ids),
		})
		return
	case p.poolPendingUpdateReason() != "":
		d.refuse(Refusal{
			Code: "update-pending", Cluster: name,
			Message: fmt.Sprintf("%s: cannot release the rolling-update partition, because %s. Kubernetes would restart pods "+
				"immediately, even if other replicas are down", name, p.poolPendingUpdateReason()),
			Hint: "finish the update first: quorate apply",
		})
		return
	}
	d.link(Step{
		ID: name + "/release/" + p.name, Kind: KindPartition, Cluster: name, Region: s.region,
		Summary: fmt.Sprintf("Release the partition of StatefulSet %s/%s (%d → 0)", name, p.name, p.live.Partition),
		Why:     "Kubernetes then restarts pods automatically when the pod template changes",
		Payload: Payload{Pool: p.name, Partition: new(int), Release: true},
	})
}

// poolPendingUpdateReason explains why lowering the partition would restart pods immediately, or returns "".
func (p *pool) poolPendingUpdateReason() string {
	s := p.site
	if p.live.ObservedGeneration < p.live.Generation {
		return fmt.Sprintf("the controller has not processed the latest change to StatefulSet %s yet", p.name)
	}
	return Pending(s.state, *p.live)
}

// Pending explains which replica of a StatefulSet does not run its latest template, or returns "" if all do.
func Pending(state regions.ClusterState, set regions.StatefulSetState) string {
	if set.CurrentRevision != set.UpdateRevision {
		return fmt.Sprintf("an update of StatefulSet %s is in progress", set.Name)
	}
	for ordinal := range set.Replicas {
		id := regions.ReplicaID{Cluster: state.Cluster, Pool: set.Name, Ordinal: ordinal}
		if pod := FindPod(state, id); pod != nil && pod.Revision != set.UpdateRevision {
			return fmt.Sprintf("pod %s does not run the latest pod template", id.Pod())
		}
	}
	return ""
}

func holdAgain(_ *picture, d *draft, p *pool) {
	if p.live == nil {
		return
	}
	s, held := p.site, p.live.Replicas
	if slices.Contains(p.live.PartitionManagers, RolloutManager) && p.live.Partition >= held {
		d.note(fmt.Sprintf("%s: the rolling-update partition of StatefulSet %s is already pinned", s.name, p.name))
		return
	}
	d.link(Step{
		ID: s.name + "/hold/" + p.name, Kind: KindPartition, Cluster: s.name, Region: s.region,
		Summary: fmt.Sprintf("Pin the partition of StatefulSet %s/%s again (%d → %d)", s.name, p.name, p.live.Partition, held),
		Why:     "prevents pod template changes from restarting pods automatically",
		Payload: Payload{Pool: p.name, Partition: &held, TakeBack: true},
	})
}

// Released reports whether the state ConfigMap lists the partition as released, and it has not been pinned since.
func Released(state regions.ClusterState, set regions.StatefulSetState) bool {
	return slices.Contains(state.Record.Database.Released, set.Name) && !slices.Contains(set.PartitionManagers, RolloutManager)
}

// staleReleases reports whether the state ConfigMap lists a partition as released that is pinned again.
func staleReleases(state regions.ClusterState) bool {
	return slices.ContainsFunc(state.Record.Database.Released, func(pool string) bool {
		set := FindSet(state, pool)
		return set != nil && !Released(state, *set)
	})
}
